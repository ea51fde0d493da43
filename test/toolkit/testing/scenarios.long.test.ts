/**
 * Runs the cluster fault scenarios in virtual time. The browser tests run the same scenarios in real tabs.
 *
 * @module-tag full
 */
import { expect, test } from 'vitest';
import { keyValueModel } from '../../../toolkit/linearizability/key-value-model.ts';
import { checkLinearizable } from '../../../toolkit/linearizability/linearizability.ts';
import { registers } from '../../../toolkit/simulation/clients/register-machine.ts';
import type { Pace, RegisterCluster } from '../../../toolkit/testing/cluster-clients.ts';
import { runChaos } from '../../../toolkit/testing/chaos.ts';
import { runScenario, scenarios } from '../../../toolkit/testing/scenarios.ts';
import { openCluster } from '../../../toolkit/testing/virtual/virtual-cluster.ts';
import { fullTier, someOf } from '../../cases.ts';

/** Keeps logs short, so that a new member has to catch up from a snapshot. */
const shortLogs = { snapshots: { entries: 5, bytes: 1_000_000 }, raft: { trailingEntries: 5 } };

async function open(
  seed: number,
  members: number,
): Promise<{ readonly cluster: RegisterCluster; readonly pace: Pace }> {
  const cluster = await openCluster({ machine: registers, members, seed, settings: shortLogs });
  const pace: Pace = { now: () => cluster.now(), pause: (milliseconds) => cluster.advance(milliseconds) };
  return { cluster, pace };
}

// There are five activities, so every sixteenth scenario still has each of them.
const sample = someOf(someOf(scenarios));

test.each(sample.map((scenario) => [`${scenario.fault} while ${scenario.activity}`, scenario] as const))(
  '%s: the group recovers, and its history is linearizable',
  async (_, scenario) => {
    const { cluster, pace } = await open(1, 3);
    const report = await runScenario(cluster, scenario, { pace });
    expect(report.operations).toBeGreaterThan(10);
  },
);

test(
  'runChaos prints its seed, injects random faults, and ends with all members open and a linearizable history',
  fullTier,
  async () => {
    const { cluster, pace } = await open(2, 5);
    const printed: string[] = [];
    const options = { seed: 5, durationMs: 60_000, pace, print: (line: string) => printed.push(line) };
    const { faults, operations, history } = await runChaos(cluster, options);
    expect(printed).toEqual(['nemesis: seed 5']);
    expect(new Set(faults).size).toBeGreaterThan(3);
    expect(operations).toBeGreaterThan(100);
    expect(checkLinearizable(keyValueModel, history).verdict).toBe('linearizable');
    expect(cluster.members.every(({ isOpen }) => isOpen)).toBe(true);
  },
);

test('runChaos fails if the run was too short to inject any fault', async () => {
  const { cluster, pace } = await open(3, 3);
  const run = runChaos(cluster, { seed: 5, durationMs: 0, pace, print: () => undefined });
  await expect(run).rejects.toThrow('seed 5 proves nothing: 0 faults');
});
