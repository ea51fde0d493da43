import { expect, test } from 'vitest';
import { sessionId } from '../../../src/machine/log/log-command.ts';
import { Losses, type Resumption } from '../model/losses.ts';
import { Report } from '../report.ts';

/** Ann's writes 1 and 2 are acknowledged, and a recovery keeps only the first. */
function recovered(changes: Partial<Resumption> = {}): { readonly losses: Losses; readonly report: Report } {
  const report = new Report(() => 0);
  const losses = new Losses('board', report);
  for (const id of [1, 2]) losses.acknowledge({ id, author: 'Ann', recoveries: [], entry: null });
  losses.resume({
    recovery: 'first',
    kept: new Set([1]),
    reachable: new Map(),
    excuse: 'no reachable disk',
    ...changes,
  });
  return { losses, report };
}

test('excuses and counts a write that no reachable disk had', () => {
  const { losses, report } = recovered({ reachable: new Map([['Bo', new Set([1])]]) });
  losses.checkSettled([1]);
  expect(report.violation).toBeNull();
  expect(report.counts).toEqual({ 'write exempted: no reachable disk': 1 });
});

test('does not excuse a write that a reachable disk had, even at a later recovery', () => {
  const { losses, report } = recovered({ reachable: new Map([['Bo', new Set([1, 2])]]) });
  losses.resume({ recovery: 'second', kept: new Set([1]), reachable: new Map(), excuse: 'deliberate rollback' });
  losses.checkSettled([1]);
  expect(report.violation?.message).toMatch(/write 2 .* Bo had it on disk/);
});

test('does not excuse a write that vanishes after the recovery has kept it', () => {
  const { losses, report } = recovered();
  losses.checkSettled([]);
  expect(report.violation?.message).toMatch(/write 1 .* no recovery explains it/);
});

test('withdraws the excuse of a write that has survived', () => {
  const { losses, report } = recovered();
  losses.checkSettled([1, 2]);
  losses.checkSettled([1]);
  expect(report.violation?.message).toContain('write 2');
});

test('excuses a later write only if the abandoned generation has acknowledged it', () => {
  const { losses, report } = recovered();
  losses.acknowledge({ id: 3, author: 'Bo', recoveries: [], entry: null });
  losses.acknowledge({ id: 4, author: 'Ann', recoveries: ['first'], entry: null });
  losses.checkSettled([1]);
  expect(report.violation?.message).toContain('write 4');
});

test('accepts only a report that lists the write and goes to its author', () => {
  const { losses } = recovered();
  const states = (): boolean[] => losses.droppedOf('Ann', [1]).map((write) => losses.isReported(write));
  losses.reported('Ann', []);
  losses.reported('Ann', [1]);
  losses.reported('Bo', [2]);
  expect(states()).toEqual([false]);
  losses.reported('Ann', [2]);
  expect(states()).toEqual([true]);
});

test("requires the id of a lost write in the server's log", () => {
  const { losses } = recovered();
  losses.acknowledge({ id: 3, author: 'Bo', recoveries: [], entry: { session: sessionId('a', 1), sequence: 5 } });
  losses.expectInLog([3]);
  expect(losses.unlogged([1], ['the group was recovered', 'lost: a@1#4 a@1#6-9 b@1#5'])).toEqual([3]);
  expect(losses.unlogged([1], ['lost: a@1#5'])).toEqual([]);
  expect(losses.unlogged([1], ['lost: a@1#2-7'])).toEqual([]);
});

test.each([
  { unrepeatable: [2, 3], isExcused: true },
  { unrepeatable: [1, 2], isExcused: false },
  { unrepeatable: [3], isExcused: false },
])('excuses a fork only if neither side can run again: $unrepeatable', ({ unrepeatable, isExcused }) => {
  const reachable = new Map([['Bo', new Set([1, 2])]]);
  const { losses, report } = recovered({ kept: new Set([1, 3]), reachable, unrepeatable: new Set(unrepeatable) });
  losses.checkSettled([1, 3]);
  expect(report.violation === null).toBe(isExcused);
});
