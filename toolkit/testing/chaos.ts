/** Chaos testing: injects random faults while clients read and write, and returns the clients' history for checking. */
import { anything, object } from '../../src/arguments.ts';
import { seededRandom } from '../../src/core/random.ts';
import type { KeyValueOperation } from '../linearizability/key-value-model.ts';
import { registers } from '../simulation/clients/register-machine.ts';
import { quietWaitsMs } from './busy-agreement.ts';
import type { Cluster, ClusterMember } from './cluster.ts';
import { startClients } from './cluster-clients.ts';
import type { RegisterCluster } from './cluster-clients.ts';
import type { ClusterFault } from './faults.ts';
import { type ActionChaosOptions, type ActionChaosReport, runActionChaos } from './machine-chaos/action-chaos.ts';
import { type MachineChaosOptions, type MachineChaosReport, runMachineChaos } from './machine-chaos/machine-chaos.ts';
import { type NemesisOptions, playNemesis, readNemesisOptions } from './nemesis.ts';
import { checkPageErrors } from './page-errors.ts';
import { addFaults } from './played-faults.ts';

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
 * Runs a chaos test with your machine: injects random faults while clients read and propose the commands that `command`
 * makes, and returns their history.
 * @throws RaftError INVALID_ARGUMENT if `machine` is not a reducer, or the group or a member runs another version
 * @throws Error with the seed, if a state violates `invariant`, if the members do not converge, or if no fault was
 *   injected or no command was applied
 */
export function runChaos<State, Command, Result>(
  cluster: Cluster<State, Command, Result>,
  options: MachineChaosOptions<State, Command, Result>,
): Promise<MachineChaosReport<State, Command, Result>>;
/**
 * Runs a chaos test through your application: injects random faults while `act` works in every member's page, and then
 * checks the recorded history against the reducer and `invariant`.
 * @throws RaftError INVALID_ARGUMENT if `machine` is not a reducer, or the group or a member runs another version
 * @throws Error with the seed, if an action fails, a state violates `invariant`, the members do not converge, the
 *   history is not linearizable, or the actions committed no command
 */
export function runChaos<State, Command, Result, Member extends ClusterMember<State, Command, Result>>(
  cluster: Cluster<State, Command, Result, Member>,
  options: ActionChaosOptions<State, Command, Result, Member>,
): Promise<ActionChaosReport<State, Command, Result>>;
/**
 * Runs a chaos test with the `registers` machine: injects random faults while clients read and write, and returns the
 * clients' history.
 * @throws Error if the members do not converge afterwards, or if no fault was injected or no operation completed, since
 *   such a run proves nothing
 */
export function runChaos(cluster: RegisterCluster, given: NemesisOptions): Promise<ChaosReport>;
export async function runChaos(
  cluster: Cluster<unknown, unknown, unknown>,
  given:
    | NemesisOptions
    | MachineChaosOptions<unknown, unknown, unknown>
    | ActionChaosOptions<unknown, unknown, unknown>,
): Promise<ChaosReport | MachineChaosReport<unknown, unknown, unknown>> {
  const { machine, command, invariant, act } = readWorkload(given) as Workload;
  if (act !== undefined) return runActionChaos(cluster, given as ActionChaosOptions<unknown, unknown, unknown>);
  // A released test may pass the options of its cluster here too, with `machine: registers`.
  const isBuiltIn =
    command === undefined && invariant === undefined && (machine === undefined || machine?.name === registers.name);
  return isBuiltIn
    ? runRegisterChaos(cluster as RegisterCluster, given as NemesisOptions)
    : runMachineChaos(cluster, given as MachineChaosOptions<unknown, unknown, unknown>);
}

/** The options that tell the forms of `runChaos` apart. */
interface Workload {
  readonly machine?: { readonly name?: unknown } | null;
  readonly command?: unknown;
  readonly invariant?: unknown;
  readonly act?: unknown;
}

const readWorkload = object<Workload>({ machine: anything, command: anything, invariant: anything, act: anything });

async function runRegisterChaos(cluster: RegisterCluster, given: NemesisOptions): Promise<ChaosReport> {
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
  try {
    await clients.stop();
    await cluster.untilConverged({ quietWaitMs: () => quietWaitsMs.application });
    const { history, done: operations } = clients;
    if (faults.length === 0 || operations === 0) {
      throw new Error(
        `seed ${seed} proves nothing: ${faults.length} faults injected, ${operations} operations completed`,
      );
    }
    checkPageErrors(cluster, options.print);
    return { faults, operations, history };
  } catch (error) {
    addFaults(error, faults);
    throw error;
  }
}
