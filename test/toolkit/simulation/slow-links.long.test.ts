/** Simulation runs with limited bandwidth and large commands (`npm run simulate -- --slow-links`). */
import { expect, test } from 'vitest';
import { mutantNamed } from '../../../toolkit/simulation/mutants/all.ts';
import { drawPlan } from '../../../toolkit/simulation/plan.ts';
import { runPlan } from '../../../toolkit/simulation/run.ts';

test('slow links change neither the faults nor the options of a seed', () => {
  const { network: _network, ...plan } = drawPlan(3);
  expect(drawPlan(3, { slowLinks: true })).toMatchObject(plan);
  expect(drawPlan(3).network.bandwidth).toBeUndefined();
});

test('invariant L10 catches entries resent on a link that is still delivering them', { timeout: 120_000 }, () => {
  const plan = drawPlan(1, { slowLinks: true, faults: [] });
  expect(runPlan(plan, { mutant: mutantNamed('slow-entries-resent') }).violation?.invariant).toBe('L10');
  expect(runPlan(plan).violation).toBeNull();
});
