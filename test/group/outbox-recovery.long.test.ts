/**
 * Commands that survive the tab that proposed them: each takes effect once, in order, wherever the tab was interrupted.
 */
import { describe, expect, test, vi } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import type { Group } from '../../src/group/group.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { defaultSessionLimits } from '../../src/machine/apply/sessions.ts';
import { defaultMemberOptions } from '../../src/member/member-options.ts';
import { Groups, hasEnded, turns } from './groups.ts';

type Words = readonly string[];

const list = defineMachine({
  name: 'list',
  initial: [] as Words,
  apply(state, add: string) {
    if (add === 'bad') throw new Error('as asked');
    return { state: add === 'filler' ? state : [...state, add], result: state.length + 1 };
  },
});

type Tab = Group<Words, string, number>;

const groups = (names = ['a', 'b', 'c'], options = {}): Groups<Words, string, number> =>
  new Groups(list, names, options, true);

/** Proposes without a timeout, and returns the promise of the outcome. */
function propose(tab: Tab, command: string, expiresInMs?: number): Promise<number> {
  const proposed = tab.propose(command, { timeoutMs: Infinity, ...(expiresInMs !== undefined && { expiresInMs }) });
  proposed.catch(() => undefined);
  return proposed.settled;
}

const commands = (tab: Tab): string[] => tab.pending.map(({ command }) => command);

const kept = (tab: Tab): boolean => tab.pending.every(({ isPersisted }) => isPersisted);

/** Creates a group with a leader, and isolates one follower's tab. */
async function offline(options = {}): Promise<{ world: Groups<Words, string, number>; name: string; tab: Tab }> {
  const world = groups(['a', 'b', 'c'], options);
  const [name = ''] = world.gather().followers;
  world.isolate(name);
  const tab = world.group(name);
  await world.until(() => tab.status().member.leader === null, 'no leader');
  return { world, name, tab };
}

/** Returns the outcome of the first command that was restored from the outbox. */
function firstOf({ restored: [first] }: Tab): Promise<number> {
  if (first === undefined) throw new Error('nothing is there');
  return first.settled;
}

/** Makes outbox writes fail with `QUOTA_EXCEEDED` until `mockRestore` is called. */
function fillOutbox(world: Groups<Words, string, number>, name: string): { mockRestore(): void } {
  return vi.spyOn(world.process(name).storage, 'keep').mockImplementation((_change, done) => {
    world.clock.after(2, () => {
      done(new RaftError('QUOTA_EXCEEDED', 'there is no room'));
    });
  });
}

/** Reloads the tab: writes in progress are lost. */
function reload(world: Groups<Words, string, number>, name: string): Tab {
  world.close(name);
  return world.reopen(name);
}

describe('a command proposed offline', () => {
  test('survives a reload, shows optimistically, and is applied exactly once and in order after reconnecting', async () => {
    const { world, name, tab } = await offline();
    for (const word of ['x', 'y', 'z']) void propose(tab, word);
    expect(tab.pending.map(({ isPersisted }) => isPersisted)).toEqual([false, false, false]);
    await world.until(() => kept(tab), 'it to be kept');
    const again = reload(world, name);
    expect(again.pending).toMatchObject([
      { command: 'x', phase: 'waiting', isPersisted: true },
      { command: 'y', phase: 'waiting', isPersisted: true },
      { command: 'z', phase: 'waiting', isPersisted: true },
    ]);
    expect(again.restored).toEqual(again.pending);
    await world.until(() => again.optimistic.length === 3, 'its own state');
    const later = propose(again, 'later');
    expect(again.optimistic).toEqual(['x', 'y', 'z', 'later']);
    expect(again.state).toEqual([]);

    world.heal();
    expect(await world.value(later)).toBe(4);
    expect(await Promise.all(again.restored.map(({ settled }) => settled))).toEqual([1, 2, 3]);
    expect(again.pending).toEqual([]);
    await world.until(() => ['a', 'b', 'c'].every((each) => world.group(each).state.length === 4), 'all to have it');
    world.clock.pass(5000);
    for (const each of ['a', 'b', 'c']) expect(world.group(each).state).toEqual(['x', 'y', 'z', 'later']);
    // The outbox is empty after another reload.
    expect(reload(world, name).restored).toEqual([]);
  });

  test('survives several reloads, with further commands in between', async () => {
    const { world, name } = await offline();
    for (const word of ['p', 'q', 'r']) {
      const tab = world.group(name);
      void propose(tab, word);
      await world.until(() => kept(tab), 'it to be kept');
      reload(world, name);
    }
    expect(commands(world.group(name))).toEqual(['p', 'q', 'r']);
    world.heal();
    await world.until(() => world.group(name).state.length === 3, 'its effect');
    expect(world.group(name).state).toEqual(['p', 'q', 'r']);
  });

  test('stays in the outbox after its call has timed out', async () => {
    const { world, tab } = await offline();
    const call = tab.propose('x', { timeoutMs: 1000 });
    const error = await world.error(call);
    expect(error).toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
    expect(String(error)).toContain('is in the outbox and may be sent later');
    expect(commands(tab)).toEqual(['x']);
    world.heal();
    expect(await world.value(call.settled)).toBe(1);
  });

  test('has an unknown outcome when the group closes, and is delivered after reopening', async () => {
    const { world, name, tab } = await offline();
    const settled = propose(tab, 'x');
    await world.until(() => kept(tab), 'it to be kept');
    tab.close();
    const error = await world.error(settled);
    expect(error).toMatchObject({ code: 'CLOSED', outcome: 'unknown' });
    expect(String(error)).toContain('will be sent when this tab reopens the group');
    world.heal();
    const again = world.reopen(name);
    expect(await world.value(firstOf(again))).toBe(1);
  });

  test('is refused beyond the limits, and without space on disk, and no other command is lost', async () => {
    const proposals = { ...defaultMemberOptions.proposals, maxPending: 3 };
    const { world, name, tab } = await offline({ proposals });
    void propose(tab, 'x');
    await world.until(() => kept(tab), 'it to be kept');
    const full = fillOutbox(world, name);
    const y = propose(tab, 'y');
    const z = propose(tab, 'z');
    expect(await world.error(propose(tab, 'more'))).toMatchObject({ code: 'BUSY', outcome: 'not-done' });
    expect(await world.error(y)).toMatchObject({ code: 'QUOTA_EXCEEDED', outcome: 'not-done' });
    expect(await world.error(z)).toMatchObject({ code: 'QUOTA_EXCEEDED', outcome: 'not-done' });
    expect([tab.status().stopped, commands(tab)]).toEqual([null, ['x']]);
    // Nothing is sent until its sequence number can be persisted. Sending resumes once there is space.
    world.heal();
    world.clock.pass(5000);
    expect(tab.pending).toMatchObject([{ phase: 'waiting' }]);
    full.mockRestore();
    await world.until(() => tab.state.length === 1, 'its effect');
    expect(await world.value(propose(tab, 'after'))).toBe(2);
  });
});

describe('a tab that is interrupted', () => {
  /** Creates a group in which a follower's command is committed, but the follower does not learn the outcome. */
  async function unanswered() {
    const world = groups();
    const { followers } = world.gather();
    const [name = '', other = ''] = followers;
    const lost = ({ kind, to }: { kind: string; to: string }) => to === name && kind === 'AppendEntries';
    world.loses = lost;
    void propose(world.group(name), 'x');
    await world.until(() => world.group(other).state.length === 1, 'the effect elsewhere');
    expect(world.group(name).pending).toMatchObject([{ phase: 'sent' }]);
    return { world, name };
  }

  test('after assigning a sequence number but before sending, sends the command after the reload', async () => {
    const world = groups();
    const [name = ''] = world.gather().followers;
    world.refuses = ({ kind }) => kind === 'Propose';
    void propose(world.group(name), 'x');
    await world.until(() => world.group(name).pending[0]?.phase === 'sent', 'its sequence number');
    world.clock.pass(500);
    world.refuses = () => false;
    const again = reload(world, name);
    expect(again.pending).toMatchObject([{ command: 'x', phase: 'sent' }]);
    expect(await world.value(firstOf(again))).toBe(1);
  });

  test('between sending and the outcome, gets the result after the reload without a duplicate', async () => {
    const { world, name } = await unanswered();
    world.loses = () => false;
    const again = reload(world, name);
    expect(again.pending).toMatchObject([{ command: 'x', phase: 'sent' }]);
    expect(await world.value(firstOf(again))).toBe(1);
    expect(await world.value(propose(again, 'y'))).toBe(2);
    world.clock.pass(5000);
    for (const each of ['a', 'b', 'c']) expect(world.group(each).state).toEqual(['x', 'y']);
  });

  test('after the outcome but before the outbox is cleared, does not apply the command again', async () => {
    const raft = { electionTicks: 20, trailingEntries: 3 };
    const world = groups(['a', 'b', 'c'], { snapshots: { entries: 10, bytes: 1e9 }, raft });
    const [name = ''] = world.gather().followers;
    const tab = world.group(name);
    expect(await world.value(propose(tab, 'before'))).toBe(1);
    const once = propose(tab, 'once');
    await world.until(() => tab.pending[0]?.phase === 'sent' && tab.pending[0].isPersisted, 'its sequence number');
    fillOutbox(world, name);
    expect(await world.value(once)).toBe(2);
    world.clock.pass(1000);
    // The outcome is no longer in any log.
    const [other = ''] = world.followers().filter((each) => each !== name);
    for (let i = 0; i < 30; i++) await world.value(propose(world.group(other), 'filler'));
    await world.until(() => (world.process(name).disk.state?.start.index ?? 0) > 10, 'a log that begins later');
    const again = reload(world, name);
    expect(again.restored).toMatchObject([{ command: 'once', phase: 'sent' }]);
    expect(await world.value(firstOf(again))).toBe(2);
    await world.until(() => world.group(name).pending.length === 0, 'nothing to be pending');
    expect(again.state).toEqual(['before', 'once']);
    expect(await world.value(propose(again, 'after'))).toBe(3);
  });

  test('with two completed commands still in the outbox, gets both results after log compaction', async () => {
    const raft = { electionTicks: 20, trailingEntries: 3 };
    const world = groups(['a', 'b', 'c'], { snapshots: { entries: 10, bytes: 1e9 }, raft });
    const { followers } = world.gather();
    const [name = '', other = ''] = followers;
    const tab = world.group(name);
    const isPlaced = (): boolean => tab.pending.every(({ phase, isPersisted }) => phase === 'sent' && isPersisted);
    const lost = ({ kind, to }: { kind: string; to: string }) => to === name && kind === 'AppendEntries';
    world.loses = lost;
    const first = propose(tab, 'first');
    await world.until(() => world.group(other).state.length === 1, 'the effect elsewhere');
    world.refuses = ({ kind }) => kind === 'Propose';
    void propose(tab, 'second');
    await world.until(isPlaced, 'its sequence number');
    world.clock.pass(500);
    fillOutbox(world, name);
    world.loses = () => false;
    expect(await world.value(first)).toBe(1);
    world.refuses = () => false;
    await world.until(() => tab.state.length === 2, 'the effect of the second');
    // The outcomes are no longer in any log.
    for (let i = 0; i < 30; i++) await world.value(propose(world.group(other), 'filler'));
    await world.until(() => (world.process(name).disk.state?.start.index ?? 0) > 10, 'a log that begins later');
    const again = reload(world, name);
    expect(commands(again)).toEqual(['first', 'second']);
    await world.until(() => again.pending.length === 0, 'both outcomes');
    expect(await Promise.all(again.restored.map(({ settled }) => settled))).toEqual([1, 2]);
    expect(again.state).toEqual(['first', 'second']);
  });

  test('with a command that the machine rejects, gets the rejection after the reload', async () => {
    const { world, name, tab } = await offline();
    void propose(tab, 'bad');
    await world.until(() => kept(tab), 'it to be kept');
    world.heal();
    const again = reload(world, name);
    const [restored] = again.restored;
    await world.until(() => again.pending.length === 0, 'the outcome');
    await expect(restored?.settled).rejects.toMatchObject({ code: 'REJECTED', outcome: 'not-done' });
  });

  test('at any moment, has every persisted command applied exactly once and in order', async () => {
    for (let moment = 0; moment <= 60; moment++) {
      const world = groups();
      const { followers } = world.gather();
      const [name = ''] = followers;
      world.networkDelay = () => 4;
      // Slow writes, so that a crash can hit every step.
      world.diskDelay = () => 3;
      const told = new Map<string, string>();
      const words = ['1', '2', '3', '4', '5', '6'];
      for (const word of words) {
        propose(world.group(name), word).then(
          () => told.set(word, 'done'),
          (error: unknown) => told.set(word, error instanceof RaftError ? error.outcome : 'broken'),
        );
        if (word === '3') world.clock.pass(7);
      }
      world.clock.pass(moment);
      const safe = world.group(name).pending.filter(({ isPersisted }) => isPersisted);
      await turns();
      const done = [...told].filter(([, outcome]) => outcome === 'done').map(([word]) => word);
      const again = reload(world, name);
      void propose(again, 'last');
      await world.until(() => again.pending.length === 0, `all outcomes after a crash at ${moment} ms`);
      const { state } = again;
      expect([...state].sort(), `a crash at ${moment} ms`).toEqual([...new Set(state)].sort());
      expect([...state.slice(0, -1)].sort(), `a crash at ${moment} ms`).toEqual(state.slice(0, -1));
      expect(state.at(-1)).toBe('last');
      for (const word of [...done, ...safe.map(({ command }) => command)]) expect(state).toContain(word);
      for (const [word, outcome] of told) if (outcome === 'not-done') expect(state).not.toContain(word);
      world.clock.pass(3000);
      for (const each of ['a', 'b', 'c']) expect(world.group(each).state).toEqual(state);
    }
  });
});

describe('a command that is withdrawn', () => {
  test('is never applied once its call has rejected as not-done, even after a crash', async () => {
    for (const crashAfterMs of [0, 1, 2, 3, 10]) {
      const { world, name, tab } = await offline();
      void propose(tab, 'before');
      const controller = new AbortController();
      const call = tab.propose('unwanted', { signal: controller.signal });
      void propose(tab, 'after');
      await world.until(() => kept(tab), 'it to be kept');
      controller.abort();
      expect(commands(tab)).toEqual(['before', 'after']);
      // The call stays pending while the store still has the command.
      expect(await hasEnded(call)).toBe(false);
      world.clock.pass(crashAfterMs);
      await turns();
      const outcome = (await hasEnded(call)) ? await world.error(call) : null;
      const again = reload(world, name);
      world.heal();
      await world.until(() => again.pending.length === 0, 'the outcomes');
      if (outcome === null) expect(again.state).toEqual(['before', 'unwanted', 'after']);
      else {
        expect(outcome).toMatchObject({ code: 'ABORTED', outcome: 'not-done' });
        expect(again.state).toEqual(['before', 'after']);
      }
      // Check that the crash times cover both cases.
      expect(outcome !== null).toBe(crashAfterMs >= 2);
    }
  });

  test('before it was written to the store ends at once', async () => {
    const { tab } = await offline();
    const controller = new AbortController();
    const call = tab.propose('unwanted', { signal: controller.signal });
    controller.abort();
    expect(await hasEnded(call)).toBe(true);
    await expect(call).rejects.toMatchObject({ code: 'ABORTED', outcome: 'not-done' });
  });
});

describe('a command that expires', () => {
  test('before it is sent fails as not-done, and the commands around it are applied', async () => {
    const { world, name, tab } = await offline();
    void propose(tab, 'x');
    const short = propose(tab, 'short', 2000);
    void propose(tab, 'y', 1_000_000);
    expect(await world.error(short)).toMatchObject({ code: 'EXPIRED', outcome: 'not-done' });
    const again = reload(world, name);
    expect(commands(again)).toEqual(['x', 'y']);
    world.heal();
    await world.until(() => again.pending.length === 0, 'the outcomes');
    expect(again.state).toEqual(['x', 'y']);
  });

  test('expires on time when the wall clock is set back by a year, with or without a reload', async () => {
    for (const isReloaded of [false, true]) {
      const { world, name, tab } = await offline();
      const short = propose(tab, 'short', 2000);
      await world.until(() => kept(tab), 'it to be kept');
      world.clock.wallOffset -= 365 * 86_400_000;
      const again = isReloaded ? reload(world, name) : tab;
      world.clock.pass(1900);
      expect(again.pending).toHaveLength(1);
      world.clock.pass(200);
      expect(again.pending).toEqual([]);
      if (!isReloaded) expect(await world.error(short)).toMatchObject({ code: 'EXPIRED', outcome: 'not-done' });
    }
  });

  test('while the tab is closed is not sent when it returns', async () => {
    const { world, name, tab } = await offline();
    for (const word of ['x', 'short']) void propose(tab, word, word === 'short' ? 2000 : undefined);
    await world.until(() => kept(tab), 'it to be kept');
    world.close(name);
    world.heal();
    world.clock.pass(3000);
    const again = world.reopen(name);
    const [, short] = again.restored;
    await expect(world.value(short?.settled ?? Promise.resolve(0))).rejects.toMatchObject({
      code: 'EXPIRED',
      outcome: 'not-done',
    });
    await world.until(() => again.pending.length === 0, 'the outcomes');
    expect(again.state).toEqual(['x']);
  });

  test('after it was sent ends with its real outcome, however late', async () => {
    const world = groups();
    const { leader, followers } = world.gather();
    for (const each of followers) world.isolate(each);
    const sent = propose(world.group(leader), 'sent', 100);
    await world.until(() => world.group(leader).pending[0]?.phase === 'sent', 'it to be sent');
    world.clock.pass(10_000);
    const again = reload(world, leader);
    expect(await world.error(sent)).toMatchObject({ code: 'CLOSED', outcome: 'unknown' });
    expect(again.pending).toMatchObject([{ command: 'sent', phase: 'sent' }]);
    world.heal();
    expect(await world.value(firstOf(again))).toBe(1);
  });

  test('fails with EXPIRED also when the outbox is disabled', async () => {
    const world = new Groups(list);
    const { followers } = world.gather();
    const [name = ''] = followers;
    world.isolate(name);
    const tab = world.group(name);
    await world.until(() => tab.status().member.leader === null, 'no leader');
    expect(await world.error(propose(tab, 'x', 500))).toMatchObject({ code: 'EXPIRED', outcome: 'not-done' });
    expect(await world.error(propose(tab, 'x', -1))).toMatchObject({ code: 'INVALID_ARGUMENT' });
  });
});

describe('C3 a session that expired while its tab was offline', () => {
  /** Advances time and the log until all idle sessions have expired. */
  async function forgetEverybody(world: Groups<Words, string, number>): Promise<void> {
    const { silentEntries, silentMs } = defaultSessionLimits;
    const members = world;
    members.clock.sleep(silentMs + 1000);
    await world.until(() => members.leader !== null, 'a leader');
    const leader = members.leader ?? '';
    for (let done = 0; done <= silentEntries + 2000; done += 2000) {
      const fillers = Array.from({ length: 2000 }, () => members.propose(leader, 'filler'));
      members.clock.until(() => fillers.every(({ outcome }) => outcome?.kind === 'applied'), 'the log to grow');
    }
    await world.until(() => (members.process(leader).disk.state?.start.index ?? 0) > 10_000, 'a log that begins later');
  }

  const options = {
    snapshots: { entries: 4000, bytes: 1e9 },
    raft: { electionTicks: 20, trailingEntries: 3 },
  };

  test('is replaced for unsent commands, and commands that were already sent fail with an unknown outcome', async () => {
    for (const wasSent of [false, true]) {
      const world = groups(['a', 'b', 'c'], options);
      const { leader, followers } = world.gather();
      const [name = ''] = followers;
      expect(await world.value(propose(world.group(name), 'first'))).toBe(1);
      if (wasSent) {
        world.loses = ({ kind, to }) => to === name && kind === 'AppendEntries';
        void propose(world.group(name), 'x');
        await world.until(() => world.group(leader).state.length === 2, 'its effect');
        world.loses = () => false;
        world.close(name);
        world.isolate(name);
      } else {
        world.isolate(name);
        await world.until(() => world.group(name).status().member.leader === null, 'no leader');
        void propose(world.group(name), 'x');
        await world.until(() => kept(world.group(name)), 'it to be kept');
        world.close(name);
      }
      await forgetEverybody(world);
      world.heal();
      const again = world.reopen(name);
      const [x] = again.restored;
      void propose(again, 'y');
      await world.until(() => again.pending.length === 0, 'the outcomes');
      const unknown = { code: 'SESSION_FORGOTTEN', outcome: 'unknown' };
      if (wasSent) await expect(x?.settled).rejects.toMatchObject(unknown);
      else expect(await x?.settled).toBe(2);
      await world.until(() => world.group(leader).state.length === 3, 'all of it');
      expect(world.group(leader).state).toEqual(['first', 'x', 'y']);
      world.clock.pass(1000);
      expect(reload(world, name).restored).toEqual([]);
    }
  }, 60_000);
});

describe('an outbox that is turned off later', () => {
  test('still delivers its stored commands first, and does not persist new commands', async () => {
    const { world, name, tab } = await offline();
    for (const word of ['x', 'y']) void propose(tab, word);
    await world.until(() => kept(tab), 'it to be kept');
    world.keepsCommands = false;
    const again = reload(world, name);
    const unkept = propose(again, 'new');
    expect(again.pending.map(({ isPersisted }) => isPersisted)).toEqual([true, true, false]);
    const withdrawn = again.propose('unwanted', { timeoutMs: 100 });
    expect(await world.error(withdrawn)).toMatchObject({ code: 'TIMEOUT', outcome: 'not-done' });
    world.heal();
    expect(await world.value(unkept)).toBe(3);
    expect(again.state).toEqual(['x', 'y', 'new']);
    expect(await world.value(propose(again, 'newer'))).toBe(4);
    // Settled commands leave the outbox at the next tick.
    world.clock.pass(1000);
    expect(reload(world, name).restored).toEqual([]);
  });

  test('and then turned on again delivers every command exactly once', async () => {
    const world = groups();
    const [name = ''] = world.gather().followers;
    expect(await world.value(propose(world.group(name), 'kept'))).toBe(1);
    world.keepsCommands = false;
    expect(await world.value(propose(reload(world, name), 'not kept'))).toBe(2);
    world.keepsCommands = true;
    expect(await world.value(propose(reload(world, name), 'kept again'))).toBe(3);
    expect(world.group(name).state).toEqual(['kept', 'not kept', 'kept again']);
  });
});

test('a removed member does not send the commands in its outbox', async () => {
  const world = groups();
  const { leader, followers } = world.gather();
  const [name = ''] = followers;
  world.refuses = ({ kind, from }) => kind === 'Propose' && from === name;
  void propose(world.group(name), 'x');
  await world.until(() => world.group(name).pending[0]?.phase === 'sent', 'its sequence number');
  let isDone = false;
  world.member(leader).requestChange({ kind: 'remove', id: world.process(name).id }, null, () => {
    isDone = true;
  });
  await world.until(() => isDone && world.member(name).exclusion === 'removed', 'its removal');
  world.refuses = () => false;
  const sentBefore = world.sent.length;
  world.clock.pass(10_000);
  const later = world.sent.slice(sentBefore).filter(({ from }) => from === name);
  expect(later.filter(({ kind }) => kind === 'Propose')).toEqual([]);
  expect(world.group(leader).state).toEqual([]);
});

describe('a group that is upgraded', () => {
  const newer = defineMachine({
    name: 'list',
    version: 2,
    migrateCommand: (command) => command,
    revertCommand: (command: string) => command,
    previous: list,
    initial: [] as Words,
    apply: (state, add: string) => ({ state: [...state, `${add} 2`], result: state.length + 1 }),
  });

  test('applies the outbox commands of an older machine version once the tab loads the newer version', async () => {
    const { world, name, tab } = await offline();
    const settled = propose(tab, 'x');
    await world.until(() => kept(tab), 'it to be kept');
    for (const each of ['a', 'b', 'c']) world.code.set(each, newer);
    const others = ['a', 'b', 'c'].filter((each) => each !== name);
    for (const each of others) reload(world, each);
    await world.until(() => others.some((each) => world.group(each).status().member.role === 'leader'), 'a leader');
    let isMoved = false;
    world.member(others[0] ?? '').proposeUpgrade(() => {
      isMoved = true;
    });
    await world.until(() => isMoved, 'the new version');
    world.heal();
    await world.until(() => (tab.status().member.halted ?? null) !== null, 'older code to notice');
    // The command is not lost, and is not sent by code that could never learn its outcome.
    world.clock.pass(3000);
    expect(commands(tab)).toEqual(['x']);
    expect(await hasEnded(settled)).toBe(false);
    const again = reload(world, name);
    expect(await world.value(firstOf(again))).toBe(1);
    expect(again.state).toEqual(['x 2']);
  });
});
