/** When `BusyAgreement` accepts members that never stop committing. */
import { expect, test } from 'vitest';
import type { GroupStatus } from '../../../src/group/status.ts';
import { BusyAgreement } from '../../../toolkit/testing/busy-agreement.ts';

type View = readonly [applied: number, state: string, halted?: object];

/** Returns a function that shows the views of all members to one agreement, a second after its last call. */
function observer(quietWaitMs = 0): (...views: readonly View[]) => Promise<boolean> {
  let now = 0;
  let current: readonly View[] = [];
  const agreement = new BusyAgreement({
    members: [0, 1].map((i) => ({ i, name: `member ${i}`, read: () => Promise.resolve() })),
    viewOf: ({ i }) => {
      const [applied, state] = current[i] ?? expect.unreachable();
      return Promise.resolve({ applied, state });
    },
    now: () => now,
    quietWaitMs: () => quietWaitMs,
  });
  return (...views) => {
    now += 1000;
    current = views;
    const members = views.map(([applied, , halted = null]) => ({ applied, commit: applied, halted }));
    return agreement.holds(members.map((member) => ({ member }) as unknown as GroupStatus));
  };
}

test('accepts members only after further commits, and after the wait for a quiet instant', async () => {
  const idle = observer();
  expect([await idle([1, 'a'], [1, 'a']), await idle([1, 'a'], [1, 'a'])]).toEqual([false, false]);
  const busy = observer(2000);
  const results = [];
  for (const index of [1, 2, 3]) results.push(await busy([index, 'a'], [index, 'a']));
  expect(results).toEqual([false, false, true]);
});

test('does not accept a member that stays behind the first commit index', async () => {
  const holds = observer();
  for (const index of [5, 6, 7]) expect(await holds([index, 'a'], [4, 'a'])).toBe(false);
});

test('does not accept a member that has halted after catching up', async () => {
  const holds = observer();
  await holds([1, 'a'], [1, 'a']);
  expect(await holds([2, 'b'], [2, 'b', { code: 'DIVERGED' }])).toBe(false);
});

test('remembers a difference at an index that members reach at different times, until they are equal', async () => {
  const holds = observer(2000);
  await holds([1, 'a'], [1, 'a']);
  await holds([3, 'c'], [2, 'b']);
  expect(await holds([4, 'd'], [3, 'wrong'])).toBe(false);
  expect(await holds([6, 'f'], [5, 'e'])).toBe(false);
  expect(await holds([7, 'g'], [6, 'f'])).toBe(true);
});
