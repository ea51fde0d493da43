/**
 * Tests groups in real tabs under injected faults (rule C1: every call ends as committed, not committed or unknown).
 * `npm run soak` runs every combination of fault and activity, and random faults.
 */
import { expect, test } from '../toolkit/playwright/index.ts';
import { runChaos } from '../toolkit/testing/chaos.ts';
import { type ClusterFault, clusterFaults } from '../toolkit/testing/faults.ts';
import { runScenario, type Scenario } from '../toolkit/testing/scenarios.ts';

/** Takes a snapshot every few entries, so that a member that was offline has to catch up from a snapshot. */
const snapshotEntries = 5;

const chosen: readonly Scenario[] = [
  { fault: 'leader is not heard', activity: 'changing members' },
  { fault: 'all killed at once', activity: 'writing' },
  { fault: 'leader isolated', activity: 'transferring a snapshot' },
];

test('C1 a group recovers from three consecutive faults, and its history is linearizable @long', async ({
  cluster,
}) => {
  const group = await cluster({ snapshotEntries });
  for (const scenario of chosen) {
    await test.step(`${scenario.fault} while ${scenario.activity}`, () =>
      runScenario(group, scenario, { faultMs: 3_000 }));
  }
});

test('C1 a history under random faults is linearizable @long', async ({ cluster }) => {
  const group = await cluster({ snapshotEntries, outbox: true });
  const print = (seed: string): boolean => process.stdout.write(`${seed}\n`);
  // The default starts with targeted leader changes, which can take up all of so short a run.
  const faults = Object.keys(clusterFaults) as ClusterFault[];
  const { history } = await runChaos(group, { durationMs: 10_000, faults, print });
  expect(history).toBeLinearizable();
});

test('a group elects a leader and commits while signaling is down, and a member rejoins once signaling is back @long', async ({
  cluster,
}) => {
  const group = await cluster();
  const down = await group.signaling.down();
  const leader = await group.untilLeader();
  await leader.close();
  const [one] = group.members.filter(({ isOpen }) => isOpen);
  const append = { id: 1, key: 'list', input: { operation: 'append', value: 1 } } as const;
  expect(await one?.propose(append)).toEqual([1]);
  const back = leader.reopen();
  await down.undo();
  await back;
  await expect(group).toAgree();
  expect((await leader.state()).values.list).toEqual([1]);
});
