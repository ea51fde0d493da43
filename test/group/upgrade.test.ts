/** `group.upgrade` in virtual time: a group switches to a newer machine version. */
import { describe, expect, test } from 'vitest';
import type { NodeId } from '../../src/core/types.ts';
import { RaftError } from '../../src/errors.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { Groups, hasEnded } from './groups.ts';

type Words = readonly string[];

const older = defineMachine({
  name: 'words',
  initial: [] as Words,
  apply: (state, word: string) => ({ state: [...state, word], result: state.length + 1 }),
});

/** Version 2, which converts words to upper case. Without `revertCommand` it cannot propose to a version 1 group. */
const alone = defineMachine({
  name: 'words',
  version: 2,
  initial: [] as Words,
  apply: (state, word: string, { version }) => ({
    state: [...state, version < 2 ? word : word.toUpperCase()],
    result: state.length + 1,
  }),
});

/** Version 2, which runs as version 1 until the upgrade. Its migration throws if the state contains `stuck`. */
const together = defineMachine({
  name: 'words',
  version: 2,
  initial: [] as Words,
  apply: (state, word: string) => ({ state: [...state, word.toUpperCase()], result: state.length + 1 }),
  migrate: (state) => {
    if (state.includes('stuck')) throw new Error('this cannot be migrated');
    return state;
  },
  migrateCommand: (command) => command,
  revertCommand: (command) => command,
  previous: older,
});

/** Creates a version 1 group in which all members except those in `behind` have loaded newer code. */
async function updated({
  behind = [] as readonly string[],
  keepsCommands = false,
  code = alone,
  settings = {},
} = {}): Promise<Groups<Words, string, number>> {
  const groups = new Groups<Words, string, number>(older, ['a', 'b', 'c'], settings, keepsCommands);
  await groups.value(groups.group('a').propose('old'));
  for (const name of ['a', 'b', 'c'].filter((one) => !behind.includes(one))) {
    groups.close(name);
    groups.code.set(name, code);
    groups.reopen(name);
  }
  groups.gather();
  await groups.until(() => ['a', 'b', 'c'].every((name) => groups.group(name).state.length === 1), 'all to be there');
  return groups;
}

describe('an upgrade to a newer machine version', () => {
  test('can be requested by a follower, and enables commands of the new version', async () => {
    const groups = await updated();
    const [name = ''] = groups.followers();
    const group = groups.group(name);
    expect(await groups.error(group.propose('new'))).toMatchObject({
      code: 'VERSION_NOT_IN_FORCE',
      outcome: 'not-done',
    });
    const move = group.upgrade();
    await groups.value(move);
    await groups.value(move.settled);
    expect(await groups.value(group.propose('new'))).toBe(2);
    expect(group.state).toEqual(['old', 'NEW']);
  });

  test('succeeds again if the group is already upgraded', async () => {
    const groups = await updated();
    await groups.value(groups.group('a').upgrade());
    await groups.value(groups.group('b').upgrade());
    await groups.value(groups.group('c').propose('new'));
    await groups.until(() => groups.group('a').state.length === 2, 'a to follow');
    expect(groups.group('a').state).toEqual(['old', 'NEW']);
  });

  test('does not appear in pending, in the optimistic state or in commands()', async () => {
    const groups = await updated();
    const { leader } = groups.gather();
    const group = groups.group(leader);
    for (const name of groups.followers()) groups.isolate(name);
    const from = group.waitFor(0);
    const begin = (await groups.value(from)) + 1;
    const move = group.upgrade({ timeoutMs: Infinity });
    groups.clock.settle();
    expect(group.status().member.pending).toBe(1);
    expect(group.pending).toEqual([]);
    expect(group.optimistic).toEqual(['old']);
    groups.heal();
    await groups.value(move);
    await groups.value(group.propose('new'));
    const first = await groups.value(group.commands({ from: begin }).next());
    expect(first.value).toMatchObject({ command: 'new', version: 2 });
  });

  test('fails as not-done if the state cannot be migrated, and the group continues', async () => {
    const groups = await updated({ code: together });
    await groups.value(groups.group('c').propose('stuck'));
    const error = await groups.error(groups.group('a').upgrade());
    expect(error).toMatchObject({ code: 'REJECTED', outcome: 'not-done' });
    expect(String(error)).toContain('this cannot be migrated');
    expect(await groups.value(groups.group('c').propose('still'))).toBe(3);
  });

  test('halts members with older code with UPGRADE_REQUIRED', async () => {
    const groups = await updated({ behind: ['c'] });
    await groups.value(groups.group('a').upgrade());
    await groups.until(() => groups.group('c').status().member.halted?.code === 'UPGRADE_REQUIRED', 'c to notice');
    const told = { code: 'UPGRADE_REQUIRED', outcome: 'not-done' };
    expect(await groups.error(groups.group('c').upgrade())).toMatchObject(told);
    expect(await groups.error(groups.group('c').propose('x'))).toMatchObject(told);
  });
});

describe('one tab with newer code among voters with older code', () => {
  /** Creates a group in which only `c` has newer code. */
  const withOneNewer = (): Promise<Groups<Words, string, number>> => updated({ behind: ['a', 'b'], code: together });

  async function reload(groups: Groups<Words, string, number>, name: string): Promise<void> {
    groups.close(name);
    groups.code.set(name, together);
    groups.reopen(name);
    groups.gather();
    await groups.until(() => groups.group(name).state.length > 0, `${name} to be there`);
  }

  test('fails to upgrade with UPGRADE_TOO_EARLY, which names the voters that lack the version', async () => {
    const groups = await withOneNewer();
    const { leader } = groups.gather();
    const lastIndex = (): number | undefined => groups.group(leader).status().member.lastIndex;
    const before = lastIndex();
    const call = groups.group('c').upgrade();
    const error = await groups.error(call);
    expect(error).toMatchObject({ code: 'UPGRADE_TOO_EARLY', outcome: 'not-done', settled: null });
    expect(String(error)).toContain('version 2 until a majority of the voters runs it: a has version 1, b has');
    expect(await groups.error(call.settled)).toBe(error);
    expect(lastIndex()).toBe(before);
    for (const [i, name] of ['a', 'b', 'c'].entries()) {
      expect(await groups.value(groups.group(name).propose(name))).toBe(i + 2);
    }
  });

  test('completes a waiting upgrade as soon as a majority has the version', async () => {
    const groups = await withOneNewer();
    const call = groups.group('c').upgrade({ timeoutMs: Infinity });
    groups.clock.pass(60_000);
    expect(await hasEnded(call)).toBe(false);
    expect(await groups.value(groups.group('c').propose('waits for nothing'))).toBe(2);
    await reload(groups, 'b');
    await groups.value(call);
    expect(await groups.value(groups.group('b').propose('new'))).toBe(3);
    expect(groups.group('b').state).toEqual(['old', 'waits for nothing', 'NEW']);
    await groups.until(() => groups.group('a').status().member.halted?.code === 'UPGRADE_REQUIRED', 'a to notice');
  });

  test('cancels a waiting upgrade as not-done by an abort or by closing the group', async () => {
    const groups = await withOneNewer();
    const controller = new AbortController();
    const call = groups.group('c').upgrade({ signal: controller.signal });
    controller.abort();
    expect(await groups.error(call)).toMatchObject({ code: 'ABORTED', outcome: 'not-done' });
    const other = groups.group('c').upgrade({ timeoutMs: Infinity });
    groups.close('c');
    expect(await groups.error(other)).toMatchObject({ code: 'CLOSED', outcome: 'not-done' });
    groups.reopen('c');
    for (const name of ['a', 'b']) await reload(groups, name);
    groups.clock.pass(5000);
    expect(groups.group('a').status().member.halted).toBeNull();
    expect(await groups.value(groups.group('a').propose('as before'))).toBe(2);
    expect(groups.group('a').state).toEqual(['old', 'as before']);
  });

  /** Member c has an outdated report of the leader, from before b restarted with older code. */
  async function withOutdatedReport(settings = {}): Promise<Groups<Words, string, number>> {
    const groups = await updated({ behind: ['a'], code: together, settings });
    groups.member(groups.gather().leader).transferLeadership('a' as NodeId);
    groups.clock.until(() => groups.elect() === 'a', 'a to lead');
    groups.clock.pass(1000);
    // The leader's reports on the voters are lost from now on.
    groups.loses = ({ kind, to }) => kind === 'Report' && to === 'c';
    groups.close('b');
    groups.code.set('b', older);
    groups.reopen('b');
    groups.gather();
    return groups;
  }

  test('has its upgrade refused by the leader if a voter has just restarted with older code', async () => {
    const groups = await withOutdatedReport();
    const error = await groups.error(groups.group('c').upgrade());
    expect(error).toMatchObject({ code: 'UPGRADE_TOO_EARLY', outcome: 'not-done' });
    expect(String(error)).toContain('a majority supports only version 1');
  });

  test('repeats an upgrade that the leader has refused, until a majority has the version', async () => {
    const groups = await withOutdatedReport();
    const call = groups.group('c').upgrade({ timeoutMs: Infinity });
    groups.clock.pass(5000);
    expect(await hasEnded(call)).toBe(false);
    await reload(groups, 'b');
    await groups.value(call);
    expect(groups.member('c').machineVersion).toBe(2);
  });

  test('also repeats an upgrade whose refusal it finds only in a snapshot', async () => {
    const raft = { electionTicks: 20, trailingEntries: 0 };
    const groups = await withOutdatedReport({ snapshots: { entries: 5, bytes: 1e9 }, raft });
    const { lastIndex } = groups.member('a').status();
    const call = groups.group('c').upgrade({ timeoutMs: Infinity });
    await groups.until(() => groups.member('a').status().lastIndex > lastIndex, 'the leader to append the upgrade');
    groups.isolate('c');
    for (let i = 0; i < 20; i++) await groups.value(groups.group('a').propose('more'));
    groups.heal();
    await groups.until(() => groups.group('c').state.length === 21, 'c to catch up');
    expect(groups.group('c').metrics().counters.snapshotsInstalled).toBe(1);
    await reload(groups, 'b');
    await groups.value(call);
    expect(groups.member('c').machineVersion).toBe(2);
  });

  test('gets a timeout, and not UPGRADE_TOO_EARLY, if there is no leader', async () => {
    const groups = await withOneNewer();
    for (const name of ['a', 'b']) groups.close(name);
    groups.clock.pass(5000);
    expect(await groups.error(groups.group('c').upgrade())).toMatchObject({ code: 'TIMEOUT', outcome: 'not-done' });
  });
});

describe('C1 a call of upgrade', () => {
  test('that times out before it was sent is certainly not done', async () => {
    const groups = await updated();
    const [name = ''] = groups.followers();
    groups.refuses = ({ kind }) => kind === 'Propose';
    const call = groups.group(name).upgrade({ timeoutMs: 1000 });
    expect(await groups.error(call)).toMatchObject({ code: 'TIMEOUT', outcome: 'not-done', settled: null });
    groups.refuses = () => false;
    groups.clock.pass(5000);
    expect(await groups.error(groups.group(name).propose('x'))).toMatchObject({ code: 'VERSION_NOT_IN_FORCE' });
  });

  test('that is aborted after it was sent is unknown; `settled` ends with the outcome', async () => {
    const groups = await updated();
    const { leader, followers } = groups.gather();
    for (const name of followers) groups.isolate(name);
    const controller = new AbortController();
    const call = groups.group(leader).upgrade({ signal: controller.signal });
    groups.clock.settle();
    controller.abort();
    const error = await groups.error(call);
    expect(error).toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
    if (!(error instanceof RaftError)) throw new Error('no RaftError');
    groups.heal();
    expect(await groups.value(error.settled ?? Promise.reject(new Error('no handle')))).toBeUndefined();
    expect(await groups.value(groups.group(leader).propose('x'))).toBe(2);
  });

  test('with invalid options is refused', async () => {
    const groups = await updated();
    const call = groups.group('a').upgrade({ timeoutMs: Number.NaN });
    expect(await groups.error(call)).toMatchObject({ code: 'INVALID_ARGUMENT', outcome: 'not-done' });
  });

  test('is persisted in the outbox while offline, applied after a reload, and not listed as a command', async () => {
    const groups = await updated({ keepsCommands: true });
    const [name = ''] = groups.followers();
    groups.isolate(name);
    const call = groups.group(name).upgrade({ timeoutMs: 500 });
    expect(await groups.error(call)).toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
    groups.close(name);
    const again = groups.reopen(name);
    expect(again.restored).toEqual([]);
    expect(again.pending).toEqual([]);
    groups.heal();
    await groups.until(() => again.status().member.pending === 0, 'the outbox to be empty');
    expect(await groups.value(again.propose('new'))).toBe(2);
    expect(again.state).toEqual(['old', 'NEW']);
  });
});
