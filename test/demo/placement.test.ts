import { expect, test } from 'vitest';
import { place, type Placement, type PlacementFacts, returnAfterMs } from '../../demo/live/placement.ts';

const three = ['A', 'B', 'C'];
const spread: Placement = { holders: { A: 1, B: 3, C: 2 }, returns: {} };

const placed = (before: Placement, tabs: number[], facts: Partial<PlacementFacts> = {}): Placement =>
  place(before, { tabs, members: three, voters: three, leader: 'A', now: 0, ...facts });

test.each(three)('gives each of three tabs one voter, and leaves the leader %s in its tab', (leader) => {
  let placement: Placement = { holders: {}, returns: {} };
  for (const tabs of [[1], [1, 2], [1, 2, 3]]) placement = placed(placement, tabs, { leader });
  expect(new Set(Object.values(placement.holders))).toEqual(new Set([1, 2, 3]));
  expect(placement.holders[leader]).toBe(1);
  expect(placed(placement, [1, 2, 3], { leader })).toEqual(placement);
});

test('restarts the member of a closed tab after a delay, or at once in a new tab', () => {
  const waiting = placed(spread, [2, 3]);
  expect(placed(waiting, [2, 3], { now: returnAfterMs - 1 })).toEqual({ ...spread, returns: { A: returnAfterMs } });
  expect(placed(waiting, [2, 3], { now: returnAfterMs })).toEqual({ holders: { A: 2, B: 3, C: 2 }, returns: {} });
  expect(placed(waiting, [2, 3, 4])).toEqual({ holders: { A: 4, B: 3, C: 2 }, returns: {} });
});

test('spreads the voters again when a learner has taken a vote', () => {
  const before = { holders: { ...spread.holders, D: 1 }, returns: {} };
  const { holders } = placed(before, [1, 2, 3], { members: [...three, 'D'], voters: ['A', 'B', 'D'] });
  expect(holders).toEqual({ A: 1, B: 3, C: 2, D: 2 });
});

test('gives a fourth tab a learner, which it adds if there is none', () => {
  const expected = { ...spread.holders, D: 4 };
  expect(placed(spread, [1, 2, 3, 4]).holders).toEqual(expected);
  expect(placed({ holders: { ...spread.holders, D: 1 }, returns: {} }, [1, 2, 3, 4]).holders).toEqual(expected);
});
