/** `group.history` in a virtual cluster: which states are kept, and who can read them. */
import { expect, test, vi } from 'vitest';
import { defineMachine, developmentMode } from '../../../src/index.ts';
import { judgeCall } from '../../calls/hostile.ts';
import { dayMs, keep, notes, openNotes, rules, statesOf } from './notes.ts';

const shout = (state: string[]): string[] => state.map((note) => note.toUpperCase());
const second = defineMachine({ ...rules, version: 2, previous: notes, migrate: shout });
const released = defineMachine({ ...rules, version: 1001, fingerprint: '1111111111' });
const next = defineMachine({
  ...rules,
  version: 1002,
  fingerprint: '2222222222',
  previous: released,
  revertCommand: (edit) => edit,
  migrate: shout,
});

test.each([
  ['without', notes, []],
  ['with', defineMachine({ ...rules, may: 'editor' }), ['']],
])('K18 keeps a state at each pause, and none of a replay, %s access control', async (_, machine, atSetup) => {
  const { cluster, a } = await openNotes({ machine });
  for (const edit of ['a', 'b']) await a.propose(edit);
  await cluster.advance(2100);
  for (const edit of ['c', 'd']) await a.propose(edit);
  await a.reload();
  await cluster.advance(100);
  await a.propose('e');
  await a.reload();
  await a.read();
  expect((await statesOf(a.group)).map(String)).toEqual([...atSetup, 'a,b', 'a,b,c,d', 'a,b,c,d,e']);
});

test('K18 keeps a state each minute in a group that never pauses', async () => {
  const { cluster, a } = await openNotes();
  for (let i = 0; i < 40; i++) {
    await a.propose('a');
    await cluster.advance(1800);
  }
  expect(await a.group.history.list()).toHaveLength(2);
});

test('K18 a browser that was away keeps what it had and what was lost, and a newcomer has no past', async () => {
  const { cluster, a, b } = await openNotes({ members: 3 });
  await b.propose('a');
  await b.close();
  for (const edit of ['b', []]) await a.propose(edit);
  await b.reopen();
  const newcomer = await cluster.join();
  await cluster.untilConverged();
  expect(await statesOf(b.group)).toEqual([['a'], ['a', 'b'], []]);
  expect(await statesOf(newcomer.group)).toEqual([[]]);
});

test('K18 keeps work that is destroyed and replaced without a pause, before a reload', async () => {
  const { cluster, a } = await openNotes();
  await Promise.all(['a', 'b', [], 'x', 'y', 'z'].map((edit) => a.propose(edit)));
  await cluster.advance(100);
  await a.reload();
  expect(await statesOf(a.group)).toEqual([['a', 'b'], [], ['x', 'y', 'z']]);
  expect((await a.group.history.list()).map(({ isBeforeLoss }) => isBeforeLoss)).toEqual([false, false, true]);
});

test.each([
  ['versions', notes, second],
  ['releases', released, next],
])('keeps the last state before an upgrade between %s, which a halted page can read', async (_, old, machine) => {
  const { cluster, a } = await openNotes({ machine: old });
  await keep(a, 'a');
  await a.reload({ machine });
  await cluster.wait(Promise.all([a.group.propose('b'), a.group.upgrade()]));
  expect((await statesOf(a.group, 'readRaw')).map(String)).toEqual(['a', 'a,b', 'A,B']);
  expect((await statesOf(a.group)).map(String)).toEqual(['A', 'A,B', 'A,B']);
  await a.reload();
  await a.group.history.list();

  await a.reload({ machine: old });
  const { history } = a.group;
  expect(a.group.status().member.halted?.code).toBe('UPGRADE_REQUIRED');
  const entries = await history.list();
  expect(entries.map(({ version }) => version)).toEqual([machine.version, old.version, old.version]);
  const [after = expect.fail(), before = expect.fail()] = entries;
  expect(await history.read(before)).toEqual(['a', 'b']);
  expect(await history.readRaw(after)).toEqual(['A', 'B']);
  await expect(history.read(after)).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' });
});

test('a page that closed at an upgrade finds the state before it in its log', async () => {
  const { cluster, a } = await openNotes();
  await keep(a, 'a');
  await a.reload({ machine: second });
  await a.propose('b');
  await cluster.wait(a.group.upgrade().then(() => a.close()));
  await a.reopen();
  expect((await statesOf(a.group, 'readRaw')).map(String)).toEqual(['a', 'a,b', 'A,B']);
});

test('`readRaw` returns a state whose migration fails', async () => {
  const { a } = await openNotes();
  await keep(a, 'a');
  await a.reload({ machine: defineMachine({ ...rules, version: 2, previous: notes, migrate: () => expect.fail() }) });
  await expect(statesOf(a.group)).rejects.toMatchObject({ code: 'MIGRATION_FAILED' });
  expect(await statesOf(a.group, 'readRaw')).toEqual([['a']]);
});

test('reads states in development mode', async () => {
  vi.stubEnv('NODE_ENV', 'development');
  const { a } = await openNotes({ machine: developmentMode(defineMachine({ ...rules, name: 'edited notes' })) });
  for (const edit of ['a', []]) await a.propose(edit);
  expect(await statesOf(a.group)).toEqual([['a'], []]);
  expect(await statesOf(a.group, 'readRaw')).toEqual([['a'], []]);
});

test('a secondary tab reads the history, and continues it after a takeover', async () => {
  const { cluster, a, b } = await openNotes({ members: 2, tabs: 2 });
  await b.propose('a');
  expect(await statesOf(b.group)).toEqual([['a']]);
  await cluster.advance(2100);
  expect(await statesOf(a.group)).toEqual([['a']]);
  await b.propose('b');
  await a.close();
  await b.propose([]);
  expect(await statesOf(b.group)).toEqual([['a'], ['a', 'b'], []]);
});

test('a frozen tab that takes over does not add its outdated state', async () => {
  const { cluster, a, b } = await openNotes({ members: 2, tabs: 2 });
  await b.propose('a');
  const frozen = await b.leaveForAWhile();
  await cluster.advance(100);
  await keep(a, 'b');
  await a.close();
  await frozen.undo();
  await b.propose('c');
  expect((await statesOf(b.group)).map(String)).toEqual(['a,b', 'a,b,c']);
});

test.each(['a', 'b'] as const)('`clear` in tab %s also discards the states that are not stored yet', async (tab) => {
  const pages = await openNotes({ members: 2, tabs: 2 });
  const { a } = pages;
  // After this first loss, the next one waits for a pause.
  await keep(a, 'a', [], 'secret');
  const [entry = expect.fail()] = await a.group.history.list();
  for (const edit of ['another', ['x']]) await a.propose(edit);
  await pages[tab].group.history.clear();
  expect(await statesOf(a.group)).toEqual([['x']]);
  await expect(a.group.history.read(entry)).rejects.toMatchObject({ code: 'COMPACTED' });
});

test('K19 a state is deleted 30 days after its replacement, and a clock that goes back keeps the order', async () => {
  const { a } = await openNotes();
  await keep(a, 'a');
  await a.jumpClock(100 * dayMs);
  await keep(a, []);
  await a.jumpClock(29 * dayMs);
  expect(await statesOf(a.group)).toEqual([['a'], []]);
  await a.jumpClock(2 * dayMs);
  expect(await statesOf(a.group)).toEqual([[]]);
  await a.jumpClock(-200 * dayMs);
  await keep(a, 'b');
  expect(await statesOf(a.group)).toEqual([[], ['b']]);
});

test('K20 `fillStorage` deletes the history at the next command', async () => {
  const { cluster, a } = await openNotes();
  await keep(a, 'a', 'b');
  const full = await a.fillStorage();
  a.group.propose('c').catch(() => undefined);
  await cluster.advance(50);
  await full.undo();
  await a.reload();
  expect(await statesOf(a.group)).toHaveLength(1);
});

test.each(['list', 'read', 'readRaw', 'clear'] as const)('`%s` refuses bad calls with a RaftError', async (call) => {
  const { a } = await openNotes();
  await keep(a, 'a');
  const { history } = a.group;
  await judgeCall(history, call, { right: await history.list(), isAsync: true }, 20);
  await a.close();
  await expect(history[call]({ at: 1 })).rejects.toMatchObject({ code: 'CLOSED' });
  const without = await openNotes({ history: false });
  await expect(without.a.group.history[call]({ at: 1 })).rejects.toMatchObject({ code: 'NOT_SUPPORTED' });
});

test('K21 lists no state from before an erasure, even before its deletion', async () => {
  const { a } = await openNotes();
  await keep(a, 'secret');
  // Only a backend can erase.
  vi.spyOn(a.group.control.replica().member.components.machine, 'erasedAt', 'get').mockReturnValue(9);
  expect(await a.group.history.list()).toEqual([]);
});
