/** Tests undo and redo in the visualizer, and that abandoned branches of a run are kept. */
import type { NodeId } from 'flotilla';
import { expect, it } from 'vitest';
import { acted, branchesOf, doneAgain, nothingDone, type Played, takenBack } from '../../demo/lab/history.ts';
import { defaultClusterSetup } from '../../toolkit/simulation/cluster-actions.ts';
import type { ClusterRun } from '../../toolkit/simulation/simulated-cluster.ts';

/** A run in which these members crash, each a second after the one before. */
const after = (...members: readonly string[]): Played => {
  const actions = members.map((member, i) => [1000 * (i + 1), { kind: 'crash', member: member as NodeId }] as const);
  const run: ClusterRun = { setup: defaultClusterSetup, actions };
  return { run, end: 1000 * (members.length + 1), time: 1000 * (members.length + 1) };
};
const named = (history: Parameters<typeof branchesOf>[0], now: Played): readonly string[] =>
  branchesOf(history, now).map(({ at, text }) => `${at} ${text}`);

it('actions can be undone and redone', () => {
  const begin = after();
  const one = after('n1');
  const two = after('n1', 'n2');
  const history = acted(acted(nothingDone, begin), one);
  const [shown, back] = takenBack(history, two) ?? [];
  expect(shown).toBe(one);
  const [earlier, further] = takenBack(back ?? nothingDone, one) ?? [];
  expect(earlier).toBe(begin);
  expect(takenBack(further ?? nothingDone, begin)).toBeNull();
  const [again, forward] = doneAgain(further ?? nothingDone, begin) ?? [];
  expect(again).toBe(one);
  expect(doneAgain(forward ?? nothingDone, one)?.[0]).toBe(two);
});

it('appending actions to a run creates no branch', () => {
  expect(named(acted(acted(nothingDone, after()), after('n1')), after('n1', 'n2'))).toEqual([]);
});

it('an abandoned branch is labelled with its first diverging action', () => {
  // Rewinds to 2 s and crashes n3 instead of n2, then rewinds again and crashes n4.
  const first = acted(nothingDone, after('n1', 'n2'));
  expect(named(first, after('n1', 'n3'))).toEqual(['2000 B crashes']);
  const second = acted(first, after('n1', 'n3'));
  expect(named(second, after('n1', 'n4'))).toEqual(['2000 B crashes', '2000 C crashes']);
  // After returning to the first run, the other two are listed as branches.
  expect(named(acted(second, after('n1', 'n4')), after('n1', 'n2'))).toEqual(['2000 C crashes', '2000 D crashes']);
});

it('a run that continued without further actions is also kept as a branch', () => {
  const quietSetup = { ...after('n1'), end: 9000 };
  expect(named(acted(nothingDone, quietSetup), after('n1', 'n2'))).toEqual(['2000 no actions']);
});

it('an undone action is kept as a branch when a different action follows', () => {
  const [, back] = takenBack(acted(nothingDone, after('n1')), after('n1', 'n2')) ?? [];
  expect(named(acted(back ?? nothingDone, after('n1')), after('n1', 'n3'))).toEqual(['2000 B crashes']);
});

it('the history keeps at most 100 undo steps and 12 branches', () => {
  let history = nothingDone;
  for (let i = 0; i < 300; i++) history = acted(history, after('n1', `n${i}`));
  expect(history.past.length).toBeLessThanOrEqual(100);
  expect(history.left.length).toBeLessThanOrEqual(12);
});
