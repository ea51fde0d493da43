/** The scenarios for clusters, in virtual time. Real tabs run the same ones. */
import { expect, test } from 'vitest';
import { keyValueModel } from '../../../toolkit/linearizability/key-value-model.ts';
import { checkLinearizable } from '../../../toolkit/linearizability/linearizability.ts';
import { registers } from '../../../toolkit/simulation/clients/register-machine.ts';
import type { Pace, RegisterCluster } from '../../../toolkit/testing/cluster-clients.ts';
import { runChaos } from '../../../toolkit/testing/chaos.ts';
import { runScenario, scenarios } from '../../../toolkit/testing/scenarios.ts';
import { openCluster } from '../../../toolkit/testing/virtual/virtual-cluster.ts';

/** Logs are so short that a new member gets a snapshot. */
const shortLogs = { snapshots: { entries: 5, bytes: 1_000_000 }, raft: { trailingEntries: 5 } };

async function open(
  seed: number,
  members: number,
): Promise<{ readonly cluster: RegisterCluster; readonly pace: Pace }> {
  const cluster = await openCluster({ machine: registers, members, seed, settings: shortLogs });
  const pace: Pace = { now: () => cluster.now(), pause: (milliseconds) => cluster.advance(milliseconds) };
  return { cluster, pace };
}

test.each(scenarios.map((scenario) => [`${scenario.fault} while ${scenario.activity}`, scenario] as const))(
  '%s: the group heals, and its history is linearizable',
  async (_, scenario) => {
    const { cluster, pace } = await open(1, 3);
    const report = await runScenario(cluster, scenario, { pace });
    expect(report.operations).toBeGreaterThan(10);
  },
);

test('random faults are drawn from a seed, which is printed, and leave a healthy group with a linearizable history', async () => {
  const { cluster, pace } = await open(2, 5);
  const printed: string[] = [];
  const options = { seed: 5, durationMs: 60_000, pace, print: (line: string) => printed.push(line) };
  const { faults, operations, history } = await runChaos(cluster, options);
  expect(printed).toEqual(['nemesis: seed 5']);
  expect(new Set(faults).size).toBeGreaterThan(3);
  expect(operations).toBeGreaterThan(100);
  expect(checkLinearizable(keyValueModel, history).verdict).toBe('linearizable');
  expect(cluster.members.every(({ isOpen }) => isOpen)).toBe(true);
});

test('a run without a fault or an answer proves nothing, and fails', async () => {
  const { cluster, pace } = await open(3, 3);
  const run = runChaos(cluster, { seed: 5, durationMs: 0, pace, print: () => undefined });
  await expect(run).rejects.toThrow('seed 5 proves nothing: 0 faults');
});
