/**
 * Simulations whose logs are mostly membership changes and are never compacted. Ordinary plans do not reach K16.
 *
 * @module-tag full
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { Progress } from '../../../src/core/progress.ts';
import { drawPlan, type Plan } from '../../../toolkit/simulation/plan.ts';
import { runPlan } from '../../../toolkit/simulation/run.ts';

const [from = 1, count = 4] = process.env.NEWCOMER_SEEDS?.split('+').map(Number) ?? [];

const options = {
  raft: { trailingEntries: 10_000, trailingBytes: 1e9, snapshotPartBytes: 50 },
  snapshots: { entries: 4, bytes: 1e9 },
  // The leader would rest between the rare commands, and L7 does not allow for the heartbeats that announce each rest.
  restAfterTicks: Infinity,
};

const changes = ['add', 'promote', 'demote', 'remove'] as const;
const failures = ['loss', 'duplicate', 'isolate-leader', 'crash-in-write', 'half-snapshot', 'leave'] as const;

function planOf(seed: number): Plan {
  const plan = drawPlan(seed, {
    members: 3,
    clients: 1,
    chaosMs: 30_000,
    faults: failures,
    options: { ...options, newcomersSkipLog: true },
  });
  const visits = changes.flatMap(
    (kind, i) => drawPlan(changes.length * seed + i, { chaosMs: plan.chaosMs, faults: [kind] }).faults,
  );
  const faults = [...plan.faults, ...visits];
  return { ...plan, kinds: [...plan.kinds, ...changes], faults, thinkMs: 1500, persistsState: seed % 2 === 0 };
}

test('K16 all invariants hold while newcomers receive snapshots under faults', { timeout: 600_000 }, () => {
  const transfers = vi.spyOn(Progress.prototype, 'becomeSnapshot');
  onTestFinished(() => transfers.mockRestore());
  for (let seed = from; seed < from + count; seed++) {
    expect.soft(runPlan(planOf(seed)).violation, `seed ${seed}`).toBeNull();
  }
  expect(transfers.mock.calls.length).toBeGreaterThanOrEqual(count);
});
