/** Upgrades under faults: a reducer only receives commands of its own version. */
import { expect, test, vi } from 'vitest';
import { VersionGuard } from '../../../src/member/version-guard.ts';
import { drawPlan } from '../../../toolkit/simulation/plan.ts';
import { runWithUpgrades } from '../../../toolkit/simulation/upgrades.ts';

const seeds = Array.from({ length: 30 }, (_, i) => i + 1);
const violationOf = (seed: number): string | undefined =>
  runWithUpgrades(drawPlan(seed, { people: false })).violation?.message;

test.each(seeds)('seed %i keeps every invariant while two upgrades are deployed', (seed) => {
  expect(violationOf(seed)).toBeUndefined();
});

test('the simulation catches a leader that appends commands of the old version after an upgrade entry', () => {
  const guard = vi.spyOn(VersionGuard.prototype, 'accepts').mockReturnValue(true);
  const isCaught = seeds.some((seed) => violationOf(seed)?.includes('received a command of version') === true);
  guard.mockRestore();
  expect(isCaught).toBe(true);
});
