/** The order in which the tabs of a browser hold its store. */
import { expect, test } from 'vitest';
import { type WaitingTab, yieldsStore } from '../../../src/features/tabs/store-order.ts';

const works = (version: number) => ({ version, hasHalted: false });
const halted = (version: number) => ({ version, hasHalted: true });

test.each([
  [works(1), works(2), true],
  [works(2), works(2), false],
  [works(2), works(1), false],
  [works(1), halted(2), false],
  [halted(2), works(1), true],
  [halted(1), halted(2), false],
  [halted(1), { ...works(2), wasYieldedTo: true }, false],
])('C27 the primary %j yields to %j: %s', (primary, tab, expected) => {
  const waiting: WaitingTab = { wasYieldedTo: false, ...tab };
  expect(yieldsStore(primary, waiting)).toBe(expected);
});
