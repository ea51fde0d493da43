/**
 * A Jepsen-style nemesis: injects seeded random faults into a cluster during membership changes and leadership
 * transfers.
 */
import {
  validateFunction,
  milliseconds,
  object,
  validator,
  type Validator,
  type Validators,
  integerInRange,
} from '../../src/arguments.ts';
import { seededRandom } from '../../src/core/random.ts';
import { quietWaitsMs } from './busy-agreement.ts';
import { aPace, type Pace, realTime, type RegisterCluster } from './cluster-clients.ts';
import { aCluster } from './cluster-arguments.ts';
import { type ClusterFault, clusterFaults, describeMissedFaults, recover, sceneOf } from './faults.ts';
import { leaderChanges } from './leader-changes.ts';
import { addFaults } from './played-faults.ts';
import { type ClusterActivity, clusterActivities } from './scenarios.ts';

/** Options of `playNemesis` and `runChaos`. */
export interface NemesisOptions {
  /** The random seed; the same seed selects the same faults. Default: a new seed, which is passed to `print`. */
  readonly seed?: number;
  /** How long to start new faults, in milliseconds. The last fault and the recovery from it can take longer. */
  readonly durationMs: number;
  /** The faults to choose from. Default: all of `clusterFaults`, interleaved with targeted leader changes. */
  readonly faults?: readonly ClusterFault[];
  /** The time source. Default: real time. */
  readonly pace?: Pace;
  /** Receives a line with the seed, and one with any faults that could not matter. For example `console.log`. */
  readonly print: (line: string) => void;
}

export const nemesisValidators: Validators<NemesisOptions> = {
  seed: integerInRange(0),
  durationMs: milliseconds,
  faults: validator('an array of names from clusterFaults', (given) =>
    (given as readonly string[]).every((one) => one in clusterFaults),
  ),
  pace: aPace,
  print: validateFunction,
};

export const readNemesisOptions: Validator = object<NemesisOptions>(nemesisValidators, 'durationMs', 'print');

/** The range of the random part of a fault's duration, in milliseconds. Each fault lasts 500 ms plus that part. */
const longestPauseMs = 5_000;

/** The activities that run during a fault. None adds members, because the number of tabs is limited. */
const activities: readonly ClusterActivity[] = ['writing', 'changing members', 'transferring leadership'];

/** The number of random faults between two series of `leaderChanges`. */
const randomFaultsInARow = 2;
const cycleLength = leaderChanges.length + randomFaultsInARow;

/** A shorter run may end within its first cycle of leader changes and random faults. */
const fullCycleMs = 20_000;

/**
 * Injects a random sequence of faults, one at a time, like a Jepsen nemesis. During a fault it may also demote and
 * promote a member, or transfer leadership. After each fault it undoes the fault, reopens all members, and waits until
 * they converge. Without `faults`, random faults alternate with leader changes that expose stale reads and make members
 * resend commands. A run of at least 20 s starts with the leader changes; in a shorter one, the seed chooses the start.
 * @returns the faults that were injected, in order
 */
export async function playNemesis(cluster: RegisterCluster, options: NemesisOptions): Promise<readonly ClusterFault[]> {
  aCluster(cluster, 'cluster');
  const workload: Workload = { quietWaitMs: () => quietWaitsMs.clients, hasFailed: () => false, played: [] };
  try {
    return await injectFaults(cluster, options, workload);
  } catch (error) {
    addFaults(error, workload.played);
    throw error;
  }
}

/** What the nemesis needs to know about the work that runs beside it. */
export interface Workload {
  /** See `WaitOptions.quietWaitMs`. */
  readonly quietWaitMs: () => number;
  /** Once it returns true, no further fault starts. */
  readonly hasFailed: () => boolean;
  /** Starts empty. The nemesis appends each fault as it begins, so that a run that fails midway can name them. */
  readonly played: ClusterFault[];
}

/** The loop of `playNemesis`. */
export async function injectFaults(
  cluster: RegisterCluster,
  options: NemesisOptions,
  workload: Workload,
): Promise<readonly ClusterFault[]> {
  const {
    seed = Date.now() % 1_000_000,
    durationMs,
    faults: chosen,
    pace = realTime,
    print,
  } = readNemesisOptions(options);
  print(`nemesis: seed ${seed}`);
  const faults = chosen ?? (Object.keys(clusterFaults) as ClusterFault[]);
  const random = seededRandom(seed, 0, 0);
  const { played } = workload;
  // Drawing the start from `random` would change the faults of a run with `faults`.
  const start = durationMs < fullCycleMs ? seededRandom(seed, 0, 1).below(cycleLength) : 0;
  const end = pace.now() + durationMs;
  const restore = (): Promise<void> => recover(cluster, workload.quietWaitMs);
  while (pace.now() < end && !workload.hasFailed()) {
    const scene = await sceneOf(cluster, random);
    const change = leaderChanges[(start + played.length) % cycleLength];
    if (chosen === undefined && change !== undefined && scene.others.some(({ isAwake }) => isAwake)) {
      played.push(change.fault);
      await change.play(scene, pace, restore);
      continue;
    }
    const fault = faults[random.below(faults.length)];
    const activity = activities[random.below(activities.length)];
    if (fault === undefined || activity === undefined) break;
    played.push(fault);
    // The activity may fail because of the fault.
    const active = clusterActivities[activity](scene).catch(() => undefined);
    await clusterFaults[fault](scene);
    await pace.pause(500 + random.below(longestPauseMs));
    // Restore before the next fault: overlapping faults would often leave no quorum, and so nothing to observe.
    await restore();
    await active;
  }
  for (const sentence of describeMissedFaults(cluster, played)) print(`nemesis: ${sentence}`);
  return played;
}
