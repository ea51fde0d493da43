/**
 * Tests each kind of fault in isolation, at one seed that injects it. `npm run simulate` covers the kinds in
 * combination.
 *
 * @module-tag full
 */
import { expect, test } from 'vitest';
import { allFaultKinds, type FaultKind, rolesOf } from '../../../toolkit/simulation/faults/fault-kinds.ts';
import { drawPlan } from '../../../toolkit/simulation/plan.ts';
import { runPlan, type RunReport } from '../../../toolkit/simulation/run.ts';
import { firstSeeds } from '../../pinned-seeds.ts';

/** For each kind of fault that needs earlier faults to have an effect, the kinds that it needs. */
const companions: Partial<Record<FaultKind, readonly FaultKind[]>> = {
  promote: ['add'],
  replace: ['add'],
  demote: ['add', 'promote'],
  remove: ['add', 'promote'],
  'remove-leader': ['add', 'promote'],
  'removed-returns': ['add', 'promote', 'remove'],
};

/** The seed of each kind of fault that seed 1 does not inject. If one is stale, its test names a replacement. */
const seeds: Partial<Record<FaultKind, number>> = {
  eviction: 2,
  'corrupt-store': 2,
  'stores-disagree': 2,
  remove: 4,
  'remove-leader': 4,
  promote: 6,
  demote: 4,
  replace: 6,
  'removed-returns': 11,
};

function runWith(kind: FaultKind, seed: number): RunReport {
  const faults = [kind, ...(companions[kind] ?? [])];
  const chaosMs = kind === 'removed-returns' ? 60_000 : 10_000;
  return runPlan(drawPlan(seed, { chaosMs, clients: 1, members: 3, faults }));
}

/** Fails the test of a kind that its seed does not inject, and names a seed that does. */
function failAsStale(kind: FaultKind): never {
  const seed = firstSeeds(50).find((candidate) => runWith(kind, candidate).faults.has(kind));
  if (seed === undefined) throw new Error(`${kind} never happened in 50 seeds`);
  throw new Error(`${kind} did not happen at its seed. Set its entry in \`seeds\` to ${seed}.`);
}

test.each(allFaultKinds)(
  'the simulator injects %s faults, and no invariant is violated',
  { timeout: 60_000 },
  (kind) => {
    const report = runWith(kind, seeds[kind] ?? 1);
    expect(report.violation).toBeNull();
    const roles = report.faults.get(kind) ?? failAsStale(kind);
    for (const role of roles.keys()) expect(rolesOf(kind)).toContain(role);
  },
);
