/** Minimum durability under faults: no command is acknowledged on too few disks (S25), and the group stays live. */
import { expect, test } from 'vitest';
import { drawPlan } from '../../../toolkit/simulation/plan.ts';
import { runPlan } from '../../../toolkit/simulation/run.ts';
import { cases } from '../../cases.ts';
import { firstSeeds } from '../../pinned-seeds.ts';

test.each(firstSeeds(cases(16)))('D15 seed %i keeps every invariant with a minimum', (seed) => {
  expect(runPlan(drawPlan(seed, { minimumDurability: true })).violation).toBeNull();
});
