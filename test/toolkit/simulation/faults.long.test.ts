/**
 * Each kind of fault alone. `npm test` has them together: its 100 simulated seeds fail as well when a kind breaks an
 * invariant, or never happens.
 */
import { expect, test } from 'vitest';
import { allFaultKinds, type FaultKind, rolesOf } from '../../../toolkit/simulation/faults/fault-kinds.ts';
import { drawPlan } from '../../../toolkit/simulation/plan.ts';
import { runPlan } from '../../../toolkit/simulation/run.ts';

/** Kinds of faults that hit nothing unless others came before. */
const companions: Partial<Record<FaultKind, readonly FaultKind[]>> = {
  promote: ['add'],
  replace: ['add'],
  demote: ['add', 'promote'],
  remove: ['add', 'promote'],
  'remove-leader': ['add', 'promote'],
  'removed-returns': ['add', 'promote', 'remove'],
};

/** Seeds whose runs soon have the fault, where the first ones do not. */
const seeds: Partial<Record<FaultKind, number>> = { promote: 6, demote: 4, replace: 6, 'removed-returns': 11 };

test.each(allFaultKinds)('faults of the kind %s happen, and break no invariant', { timeout: 60_000 }, (kind) => {
  const kinds = [kind, ...(companions[kind] ?? [])];
  const first = seeds[kind] ?? 1;
  for (let seed = first; seed < first + 40; seed++) {
    const isLong = kind === 'removed-returns';
    const report = runPlan(
      drawPlan(seed, { chaosMs: isLong ? 60_000 : 10_000, clients: 1, members: 3, faults: kinds }),
    );
    expect(report.violation).toBeNull();
    const roles = report.faults.get(kind);
    if (roles === undefined) continue;
    for (const role of roles.keys()) expect(rolesOf(kind)).toContain(role);
    return;
  }
  expect.unreachable(`${kind} never happened`);
});
