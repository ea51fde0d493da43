/**
 * Tests each kind of fault in isolation. `npm test` covers them in combination: its 100 seeds also fail if a kind
 * violates an invariant or never occurs.
 */
import { expect, test } from 'vitest';
import { allFaultKinds, type FaultKind, rolesOf } from '../../../toolkit/simulation/faults/fault-kinds.ts';
import { drawPlan } from '../../../toolkit/simulation/plan.ts';
import { runPlan } from '../../../toolkit/simulation/run.ts';

/** For each kind of fault that needs earlier faults to have an effect, the kinds that it needs. */
const companions: Partial<Record<FaultKind, readonly FaultKind[]>> = {
  promote: ['add'],
  replace: ['add'],
  demote: ['add', 'promote'],
  remove: ['add', 'promote'],
  'remove-leader': ['add', 'promote'],
  'removed-returns': ['add', 'promote', 'remove'],
};

/** The first seed to try, for kinds of faults that seed 1 and its successors rarely produce. */
const seeds: Partial<Record<FaultKind, number>> = { promote: 6, demote: 4, replace: 6, 'removed-returns': 11 };

test.each(allFaultKinds)(
  'the simulator injects %s faults, and no invariant is violated',
  { timeout: 60_000 },
  (kind) => {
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
  },
);
