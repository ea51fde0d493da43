/** A stored command is in one outbox or one kept row, whenever its tab crashes. These tests play the tracker's part. */
import { afterEach, describe, expect, test, vi } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import { type Failure, failureSourceOf } from '../../src/host/failure-source.ts';
import { forgetUnused } from '../../src/host/forget-unused.ts';
import { MemberOutbox } from '../../src/host/member-outbox.ts';
import { lossesInMemory } from '../../src/host/signing-out.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { decodeCommand } from '../../src/machine/log/entries.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { hasKeptChanges } from '../../src/storage/kept-table-of.ts';
import { loadFrom, resultOf } from '../../src/storage/storage.ts';
import { TestBrowser } from '../host/browser.ts';
import { hostId, keys, signalingUrl, Tabs } from '../host/tabs.ts';
import { group as someGroup } from '../storage/fixtures.ts';
import { KeptDatabase } from './kept-database.ts';

const rules = {
  name: 'list',
  initial: [] as string[],
  apply(state: string[], item: string) {
    if (item.startsWith('bad')) throw new Error('no room');
    return { state: [...state, item], result: state.length };
  },
};
const machine = defineMachine(rules);
const options = { outbox: true, autopilot: false };

afterEach(() => vi.restoreAllMocks());

const failWith = (code: 'STORAGE_FAILED' | 'QUOTA_EXCEEDED') => (): never => {
  throw new RaftError(code, 'the commit has failed');
};

/** A browser whose commands wait while the group's only voter is away. */
async function setUp({ isShared = true, wasTracked = true } = {}) {
  const tabs = new Tabs();
  let voter = tabs.open(0);
  const invite = decodeInvite((await tabs.opened(voter.create(machine, signalingUrl, options))).invite);
  const id = invite.group;
  const browser = new TestBrowser(tabs, 1);
  const database = new KeptDatabase({ host: hostId(1), keys });
  let opened = 0;
  async function open(outbox = true) {
    const host = isShared ? browser.openOn(database, opened++) : tabs.hostOn(database, database.host, {});
    const group = await tabs.outcome(host.join(machine, invite, { ...options, outbox }));
    const source = failureSourceOf(host.internals().groups.get(id) ?? expect.fail());
    const send = (item: string, more = {}): Promise<unknown> =>
      group.propose(item, { timeoutMs: Infinity, ...more }).catch((error: unknown) => error);
    async function queue(...items: string[]): Promise<void> {
      for (const item of items) void send(item);
      await tabs.until(() => group.pending.every(({ isPersisted }) => isPersisted), 'the outbox');
    }
    function track(): Failure[] {
      const failures: Failure[] = [];
      source.track((failure) => failures.push(failure));
      return failures;
    }
    const retry = (): Promise<unknown> =>
      group.control.proposing
        .propose('again', { timeoutMs: Infinity }, { take: { group: id, take: 'row' } })
        .catch((error: unknown) => error);
    return { host, group, source, send, queue, track, retry };
  }
  const page = await open();
  await tabs.outcome(page.group.barrier());
  await tabs.pass(1000);
  if (wasTracked) await database.updateGroup(id, { keepsFailures: true });
  return {
    tabs,
    id,
    database,
    page,
    open,
    addRow: () => database.kept.write([{ group: id, put: { id: 'row', time: 0 } }]),
    /** Returns the command of each row, or else its id. */
    kept: async () => {
      const { rows } = await database.kept.read(id);
      return rows.map((row) => (row.payload ? decodeCommand(machine, row.payload)?.command : row.id));
    },
    drained: () => tabs.until(async () => (await database.waiting(id, id)) === 0, 'empty outboxes', 20),
    goOffline: async () => {
      voter.close();
      await tabs.pass(1000);
    },
    goOnline: async () => {
      voter = tabs.open(0);
      await tabs.opened(voter.join(machine, invite, options));
    },
  };
}

describe.each([true, false])('with a shared database: %s', (isShared) => {
  test.each(['beforeCommit', 'afterCommit'] as const)('a crash at %s of a refusal leaves one row', async (hook) => {
    const { tabs, database, page, open, kept, drained, goOffline, goOnline } = await setUp({ isShared });
    page.track();
    await goOffline();
    await page.queue('first', 'bad', 'last');
    database[hook] = failWith('STORAGE_FAILED');
    await goOnline();
    await tabs.until(() => page.group.status().stopped !== null, 'the crash');
    page.host.close();
    database[hook] = null;
    const { group } = await open();
    await drained();
    await tabs.outcome(group.barrier());
    expect([group.state, await kept()]).toEqual([['first', 'last'], ['bad']]);
  });

  test.each([
    ['beforeCommit', [], ['row']],
    ['afterCommit', ['again'], []],
  ] as const)('a crash at %s of a retry leaves it either kept or applied', async (hook, state, rows) => {
    const { tabs, database, page, open, kept, drained, addRow } = await setUp({ isShared });
    await addRow();
    database[hook] = failWith('STORAGE_FAILED');
    expect(page.source.canTake).toBe(true);
    expect(await tabs.outcome(page.retry())).toMatchObject({ code: 'STORAGE_FAILED' });
    page.host.close();
    database[hook] = null;
    const { group } = await open();
    await drained();
    await tabs.outcome(group.barrier());
    expect([group.state, await kept()]).toEqual([state, rows]);
  });
});

test('two tabs that retry one row without a lock send it once', async () => {
  const { tabs, page, open, kept, addRow } = await setUp();
  const second = await open();
  await tabs.outcome(second.group.barrier());
  await addRow();
  await tabs.outcome(Promise.all([page.retry(), second.retry()]));
  const { group } = await open();
  await tabs.outcome(group.barrier());
  expect([group.state, await kept()]).toEqual([['again'], []]);
});

test('a lone leader takes the row of a retry, and keeps the order of its commands', async () => {
  const { tabs, page, open, kept, addRow, goOffline } = await setUp();
  await addRow();
  await goOffline();
  await tabs.outcome(page.group.recover({ acceptDataLoss: true }));
  const { group, send, retry } = await open();
  expect(await kept()).toEqual(['row']);
  await tabs.outcome(Promise.all([send('first'), retry(), send('last')]));
  expect([group.state, await kept()]).toEqual([['first', 'again', 'last'], []]);
});

test('a take belongs only to its own command, and not to one that a listener proposes during the call', async () => {
  const { tabs, page } = await setUp();
  const calls: Promise<unknown>[] = [];
  const listener = vi.fn().mockImplementationOnce(() => calls.push(page.send('of a listener')));
  page.group.control.observables.optimistic.onLocalChange(listener);
  calls.unshift(page.retry());
  expect(page.group.control.replica().member.proposals).toMatchObject([{ take: { take: 'row' } }, { take: undefined }]);
  expect(await tabs.outcome(Promise.all(calls))).toEqual([0, 1]);
});

test('a full disk leaves the row of a retry, and a refused command in its outbox', async () => {
  const { tabs, id, database, page, kept, addRow } = await setUp();
  const failures = page.track();
  await addRow();
  database.beforeCommit = failWith('QUOTA_EXCEEDED');
  expect(await tabs.outcome(page.retry())).toMatchObject({ code: 'QUOTA_EXCEEDED', outcome: 'not-done' });
  await tabs.pass(500);
  await tabs.outcome(page.send('bad'));
  await tabs.pass(500);
  expect([await kept(), await database.waiting(id, id)]).toEqual([['row'], 1]);
  database.beforeCommit = null;
  expect(await tabs.outcome(Promise.all(failures.map(({ removed }) => removed)))).toEqual([true]);
  expect([page.group.state, await kept()]).toEqual([[], ['bad', 'row']]);
});

test('an expired command is kept, and an aborted one is not', async () => {
  const { tabs, page, kept, goOffline } = await setUp();
  page.track();
  await goOffline();
  const controller = new AbortController();
  const aborted = page.send('aborted', { signal: controller.signal });
  await tabs.outcome(page.send('late', { expiresInMs: 500 }));
  controller.abort();
  await tabs.outcome(aborted);
  expect(await kept()).toEqual(['late']);
});

test('without an outbox, the listener has to store the row', async () => {
  const { tabs, open } = await setUp();
  const { source, track, send } = await open(false);
  const failures = track();
  await tabs.outcome(send('bad'));
  expect([source.canTake, await failures[0]?.removed]).toEqual([false, false]);
});

test.each([true, false])("a closed tab's refusals are stored only if it was tracked (%s)", async (wasTracked) => {
  const { page, open, kept, drained, goOffline, goOnline } = await setUp({ wasTracked });
  const closing = await open();
  await goOffline();
  await closing.queue('bad 1', 'bad 2');
  closing.host.close();
  await goOnline();
  await drained();
  expect(await kept()).toEqual(wasTracked ? ['bad 1', 'bad 2'] : []);
  expect(await Promise.all(page.track().map(({ removed }) => removed))).toEqual([wasTracked, wasTracked]);
});

test('an outbox that moves to another store does not repeat a take that has committed', async () => {
  const database = new KeptDatabase({ host: hostId(1), keys });
  const outbox = new MemberOutbox();
  async function borrowStore(): Promise<void> {
    const storage = database.storage(someGroup);
    await loadFrom(storage);
    outbox.borrow(storage);
  }
  await borrowStore();
  database.afterCommit = failWith('STORAGE_FAILED');
  const add = [{ number: 1, time: 0, expires: null, payload: Uint8Array.of(1) }];
  const kept = [{ group: someGroup, take: 'row' }];
  const written = resultOf<null>((done) => outbox.keep({ add, remove: [], kept }, done));
  await outbox.release();
  await borrowStore();
  await written;
  expect(await database.waiting(someGroup, someGroup)).toBe(1);
});

test('a kept change counts as unsaved in memory, and keeps an unused group', async () => {
  const { tabs, id, database, page, addRow } = await setUp();
  page.source.unstored = 1;
  const target = { group: id, rooms: [], serverKey: null };
  expect(lossesInMemory(page.host, target)).toEqual([{ code: 'UNSENT_COMMANDS', group: id }]);
  page.group.close();
  await tabs.pass(1000);
  await addRow();
  const forget = () => tabs.outcome(forgetUnused(page.host, Number.MAX_SAFE_INTEGER, hasKeptChanges));
  expect(await forget()).toEqual([]);
  await database.kept.write([{ group: id, take: 'row' }]);
  expect(await forget()).toHaveLength(1);
});

test.each([
  ['nobody', 1],
  ['the application', 0],
  ['a tracker', 0],
])('restored refusals that %s observes cause %i warnings', async (observer, count) => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  const { tabs, page, open, drained, goOffline, goOnline } = await setUp({ wasTracked: false });
  await goOffline();
  await page.queue('bad 1', 'bad 2');
  page.host.close();
  const { group, track } = await open();
  await goOnline();
  await drained();
  if (observer === 'the application') await Promise.allSettled(group.restored.map(({ settled }) => settled));
  if (observer === 'a tracker') track();
  await tabs.pass(6000);
  expect(warn.mock.calls).toEqual(Array(count).fill([expect.stringMatching(/restored command.*trackSync/)]));
});

test.each([
  ['is never made', 1],
  ['is made', 0],
  ['awaits a voter', 0],
  ['is left to a tracker', 0],
])('an upgrade that %s causes %i warnings', async (situation, count) => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  const tabs = new Tabs();
  const old = tabs.open(0);
  const invite = decodeInvite((await tabs.opened(old.create(machine, signalingUrl, options))).invite);
  await tabs.outcome((await tabs.opened(old.join(machine, invite))).propose('first'));
  if (situation !== 'awaits a voter') old.close();
  const host = tabs.open(situation === 'awaits a voter' ? 1 : 0);
  const newer = defineMachine({ ...rules, version: 2, previous: machine, migrate: (state: string[]) => state });
  const group = await tabs.outcome(host.join(newer, invite, options));
  await tabs.until(() => group.versions.pendingUpgrade !== null, 'the pending upgrade');
  if (situation === 'is made') await tabs.outcome(group.upgrade());
  const source = failureSourceOf(host.internals().groups.get(group.id) ?? expect.fail());
  if (situation === 'is left to a tracker') source.track(() => undefined);
  for (const item of ['second', 'third']) {
    await tabs.pass(61_000);
    await tabs.outcome(group.propose(item).catch(() => undefined));
  }
  expect(warn.mock.calls).toEqual(Array(count).fill([expect.stringMatching(/group\.upgrade.*trackSync/)]));
});
