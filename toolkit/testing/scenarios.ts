/**
 * Test scenarios for any cluster. Each combines a fault with an activity, and starts and ends with a healthy group. A
 * scenario fails if the clients' history is not linearizable, or if no operation completes after the fault.
 */
import { milliseconds, object, oneOf, integerInRange } from '../../src/arguments.ts';
import { seededRandom } from '../../src/core/random.ts';
import { explainVerdict } from '../linearizability/explanation.ts';
import { keyValueModel } from '../linearizability/key-value-model.ts';
import { checkLinearizable } from '../linearizability/linearizability.ts';
import { aPace, type Pace, realTime, type RegisterCluster, startClients } from './cluster-clients.ts';
import { aCluster } from './cluster-arguments.ts';
import { withEvidence } from './evidence.ts';
import {
  type ClusterFault,
  clusterFaults,
  describeMissedFaults,
  first,
  restore,
  sceneOf,
  type Strike,
} from './faults.ts';

/** What the group is doing while a scenario's fault is active. */
export type ClusterActivity =
  | 'idle'
  | 'writing'
  | 'changing members'
  | 'transferring a snapshot'
  | 'transferring leadership';

/**
 * The activities that run during a fault, in addition to client writes. An activity's promise may stay pending until
 * the fault is undone.
 */
export const clusterActivities: Readonly<Record<ClusterActivity, Strike>> = {
  /** Does nothing; `runScenario` pauses the clients for this activity. */
  idle: () => Promise.resolve(),
  writing: () => Promise.resolve(),
  'changing members': async ({ leader, others }) => {
    await leader.demote(first(others));
    await leader.promote(first(others));
  },
  /** Adds a member. The cluster must compact its log early, so that the new member needs a snapshot. */
  'transferring a snapshot': ({ cluster }) => cluster.join(),
  'transferring leadership': ({ leader, others }) => leader.transferLeadership(first(others)),
};

/** A test scenario: one fault combined with one activity. */
export interface Scenario {
  /** The fault to inject. */
  readonly fault: ClusterFault;
  /** What the group does during the fault. */
  readonly activity: ClusterActivity;
}

/** Every combination of a built-in fault and an activity. Run one with `runScenario`. */
export const scenarios: readonly Scenario[] = (Object.keys(clusterFaults) as ClusterFault[]).flatMap((fault) =>
  (Object.keys(clusterActivities) as ClusterActivity[]).map((activity) => ({ fault, activity })),
);

/** The result of `runScenario`. */
export interface ScenarioReport extends Scenario {
  /** The number of client operations that completed. */
  readonly operations: number;
  /** The number of client operations whose outcome is unknown. */
  readonly unknown: number;
  /**
   * The longest time in which no operation completed, in milliseconds. Excludes time in which the clients were idle.
   */
  readonly longestPauseMs: number;
}

/** Options of `runScenario`. */
export interface ScenarioOptions {
  /** The random seed. Default: 1. */
  readonly seed?: number;
  /**
   * How long the fault stays active, in milliseconds. Default: 6,000, which exceeds the 5 s after which a link times
   * out.
   */
  readonly faultMs?: number;
  /** The time source. Default: real time. */
  readonly pace?: Pace;
}

const readScenario = object<Scenario>(
  { fault: oneOf(...Object.keys(clusterFaults)), activity: oneOf(...Object.keys(clusterActivities)) },
  'fault',
  'activity',
);
const readOptions = object<ScenarioOptions>({ seed: integerInRange(0), faultMs: milliseconds, pace: aPace });

/** How long clients run before and after the fault, in milliseconds. */
const calmMs = 1_000;

/**
 * Runs one scenario against a cluster with test clients, and checks the result.
 * @throws Error if the members do not converge afterwards, the history is not linearizable, no operation completes
 *   after the fault is undone, or the activity `transferring a snapshot` installs no snapshot
 */
export async function runScenario(
  cluster: RegisterCluster,
  scenario: Scenario,
  options: ScenarioOptions = {},
): Promise<ScenarioReport> {
  aCluster(cluster, 'cluster');
  const { fault, activity } = readScenario(scenario, 'scenario');
  const { seed = 1, faultMs = 6_000, pace = realTime } = readOptions(options);
  const random = seededRandom(seed, 0, 0);
  const scene = await sceneOf(cluster, random);
  // oxlint-disable-next-line no-console -- the scenario passes, so no error can report this
  for (const sentence of describeMissedFaults(cluster, [fault])) console.warn(`flotilla: ${sentence}`);

  let answeredAt = pace.now();
  let longestPauseMs = 0;
  const answered = (): void => {
    if (!clients.isIdle) longestPauseMs = Math.max(longestPauseMs, pace.now() - answeredAt);
    answeredAt = pace.now();
  };
  const clients = startClients(cluster, { random, pace, answered });
  await pace.pause(calmMs);
  clients.isIdle = activity === 'idle';
  // An activity may fail because of the fault. The scenario checks the resulting state, not the activity's outcome.
  const active = clusterActivities[activity](scene).catch(() => undefined);
  await clusterFaults[fault](scene);
  await pace.pause(faultMs);
  await restore(cluster);
  await active;
  const before = clients.done;
  if (clients.isIdle) answeredAt = pace.now();
  clients.isIdle = false;
  await pace.pause(calmMs);
  await clients.stop();
  await cluster.untilConverged();

  const found = checkLinearizable(keyValueModel, clients.history);
  if (found.verdict !== 'linearizable') {
    const error = new Error(`${fault} while ${activity}: ${explainVerdict(found)}`);
    throw withEvidence(error, 'history.txt', { ...found, history: clients.history });
  }
  if (clients.done === before) throw new Error(`${fault} while ${activity}: no operation completed afterwards`);
  if (activity === 'transferring a snapshot' && !(await hasInstalledSnapshot(cluster.members.at(-1)))) {
    throw new Error(`${fault} while ${activity}: the new member did not receive a snapshot`);
  }
  const { done: operations, history } = clients;
  return { fault, activity, operations, unknown: history.length - operations, longestPauseMs };
}

async function hasInstalledSnapshot(member: RegisterCluster['members'][number] | undefined): Promise<boolean> {
  return member !== undefined && (await member.metrics()).counters.snapshotsInstalled > 0;
}
