/** Chaos testing: injects random faults while clients read and write, and returns the clients' history for checking. */
import { seededRandom } from '../../src/core/random.ts';
import type { KeyValueOperation } from '../linearizability/key-value-model.ts';
import { startClients } from './cluster-clients.ts';
import type { RegisterCluster } from './cluster-clients.ts';
import type { ClusterFault } from './faults.ts';
import { type NemesisOptions, playNemesis, readNemesisOptions } from './nemesis.ts';

/** The result of `runChaos`. */
export interface ChaosReport {
  /** The faults that were injected, in order. */
  readonly faults: readonly ClusterFault[];
  /** The number of client operations that completed. */
  readonly operations: number;
  /**
   * The clients' operation history. Check it with `expect(history).toBeLinearizable()` or `flotilla/linearizability`.
   */
  readonly history: readonly KeyValueOperation[];
}

/**
 * Runs a chaos test: injects random faults while clients read and write, and returns the clients' history.
 * @throws Error if the members do not converge afterwards, or if no fault was injected or no operation completed, since
 *   such a run proves nothing
 */
export async function runChaos(cluster: RegisterCluster, given: NemesisOptions): Promise<ChaosReport> {
  const { seed = Date.now() % 1_000_000, ...options } = readNemesisOptions(given);
  const clients = startClients(cluster, {
    random: seededRandom(seed, 1, 0),
    ...(options.pace && { pace: options.pace }),
  });
  let faults: readonly ClusterFault[];
  try {
    faults = await playNemesis(cluster, { seed, ...options });
  } catch (error) {
    // Do not await the clients: a fault that is still active may block their last operations.
    clients.stop().catch(() => undefined);
    throw error;
  }
  await clients.stop();
  await cluster.untilConverged();
  const { history, done: operations } = clients;
  if (faults.length === 0 || operations === 0) {
    throw new Error(
      `seed ${seed} proves nothing: ${faults.length} faults injected, ${operations} operations completed`,
    );
  }
  return { faults, operations, history };
}
