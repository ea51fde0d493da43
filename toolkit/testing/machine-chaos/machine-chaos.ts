/** `runChaos` with an application's machine: runs its commands under random faults, and records the history. */
import { callOptions, validateFunction, type Validators } from '../../../src/arguments.ts';
import { type MachineDefinition, validateMachine } from '../../../src/machine/machine.ts';
import { quietWaitsMs } from '../busy-agreement.ts';
import type { Cluster } from '../cluster.ts';
import { aCluster } from '../cluster-arguments.ts';
import { type Pace, realTime, type RegisterCluster } from '../cluster-clients.ts';
import { withEvidenceOf } from '../evidence.ts';
import type { ClusterFault } from '../faults.ts';
import { injectFaults, type NemesisOptions, nemesisValidators, type Workload } from '../nemesis.ts';
import { checkPageErrors } from '../page-errors.ts';
import { faultsOfHistory, withFaults } from '../played-faults.ts';
import type { Actors } from './actors.ts';
import { checkInvariant } from './invariant.ts';
import { LogRecorder } from './log-recorder.ts';
import { type CommandSource, MachineClients } from './machine-clients.ts';
import type { MachineHistory } from './machine-history.ts';
import { type AnyCall, hasAnswer } from './placement.ts';
import { asReducer } from './replay.ts';

/** Options of `runChaos` for an application's machine. */
export interface MachineChaosOptions<State, Command, Result> extends Omit<NemesisOptions, 'pace' | 'print'> {
  /** The machine that the members run, from `defineMachine`. Its reducer is the model. */
  readonly machine: MachineDefinition<State, Command, Result>;
  /** Returns the next command that a client proposes. The reducer may reject it. */
  readonly command: (source: CommandSource<State>) => NoInfer<Command>;
  /**
   * A rule that every state must satisfy, such as "at most one winner". It returns a boolean, or uses assertions, and
   * must be synchronous. If it returns false or throws, `runChaos` fails with the seed, the command and the state.
   */
  readonly invariant?: (state: NoInfer<State>) => unknown;
  /** The time source. Default: virtual time in memory, and otherwise real time. */
  readonly pace?: Pace;
  /** Receives a line with the seed before the first fault. Default: `console.log`. */
  readonly print?: (line: string) => void;
}

/** The result of `runChaos` for an application's machine. */
export interface MachineChaosReport<State, Command, Result> {
  /** The faults that were injected, in order. */
  readonly faults: readonly ClusterFault[];
  /** The number of calls that ended with a result, a rejection or a state. */
  readonly operations: number;
  /** Check it with `expect(history).toBeLinearizable()` or `checkMachineHistory`. */
  readonly history: MachineHistory<State, Command, Result>;
}

export const machineChaosValidators: Validators<MachineChaosOptions<unknown, unknown, unknown>> = {
  ...nemesisValidators,
  machine: validateMachine,
  command: validateFunction,
  invariant: validateFunction,
};

const readOptions = callOptions(machineChaosValidators, 'machine', 'command', 'durationMs');

type AnyOptions = MachineChaosOptions<unknown, unknown, unknown>;
type AnyReport = MachineChaosReport<unknown, unknown, unknown>;

/** What differs between the runs with and without `act`. */
interface Variant<Report> {
  readonly actors: Actors | null;
  /** Makes the last checks, and returns the result of `runChaos`. */
  conclude(report: AnyReport): Report;
}

export async function runMachineChaos(
  cluster: Cluster<unknown, unknown, unknown>,
  given: AnyOptions,
): Promise<AnyReport> {
  aCluster(cluster, 'cluster');
  return runWorkload(cluster, readOptions(given), () => ({ actors: null, conclude: (report) => report }));
}

/**
 * Runs the clients and the nemesis, and checks the invariant.
 * @param begin called once the log is being recorded
 */
export async function runWorkload<Report>(
  cluster: Cluster<unknown, unknown, unknown>,
  given: Omit<AnyOptions, 'command'> & Partial<Pick<AnyOptions, 'command'>>,
  begin: (run: Required<Pick<AnyOptions, 'seed' | 'pace' | 'print'>>) => Variant<Report>,
): Promise<Report> {
  const {
    machine,
    command,
    invariant,
    seed = Date.now() % 1_000_000,
    pace = paceOf(cluster),
    // oxlint-disable-next-line no-console -- a test that times out reports nothing else
    print = console.log,
    ...options
  } = given;
  asReducer(machine);
  const recorder = await LogRecorder.open(cluster, machine);
  const clients = new MachineClients({ cluster, machine, command, recorder, seed, pace });
  const variant = begin({ seed, pace, print });
  const { actors } = variant;
  const workload: Workload = {
    quietWaitMs: () => quietWaitsMs[actors !== null || clients.isApplicationWriting ? 'application' : 'clients'],
    hasFailed: () => actors !== null && actors.failure !== null,
    played: [],
  };
  try {
    // The nemesis proposes no commands, so the type of the machine does not matter to it.
    const faults = await injectFaults(cluster as RegisterCluster, { ...options, seed, pace, print }, workload);
    await actors?.finish();
    await clients.stop();
    await cluster.untilConverged({ quietWaitMs: () => quietWaitsMs.application });
    await clients.readEverywhere();
    const { calls } = clients;
    if (faults.length === 0) throw new Error('the run proves nothing, because no fault was injected');
    checkDeterministic(calls);
    if (command !== undefined) checkSomeApplied(calls);
    const history = { machine, seed, start: recorder.start, log: recorder.log, calls };
    if (invariant !== undefined) checkInvariant(history, invariant);
    checkPageErrors(cluster, print);
    const report = variant.conclude({ faults, operations: calls.filter(hasAnswer).length, history });
    // Only now, or a check within `conclude` would name the faults a second time.
    faultsOfHistory.set(history, faults);
    return report;
  } catch (cause) {
    // Do not await the clients: a fault that is still active may block their last calls.
    clients.stop().catch(() => undefined);
    actors?.abandon();
    const reasons = [cause instanceof Error ? cause.message : String(cause)];
    if (actors?.failure && actors.failure !== cause) reasons.push(`Before that, ${actors.failure.message}`);
    const message = withFaults(`runChaos failed (seed ${seed}): ${reasons.join('\n\n')}`, workload.played);
    throw withEvidenceOf(cause, new Error(message, { cause }));
  }
}

/** Returns the virtual time of an in-memory cluster, or else real time. */
function paceOf(cluster: object): Pace {
  if (!('advance' in cluster)) return realTime;
  const virtual = cluster as { now(): number; advance(milliseconds: number): Promise<void> };
  return { now: () => virtual.now(), pause: (milliseconds) => virtual.advance(milliseconds) };
}

function checkSomeApplied(calls: readonly AnyCall[]): void {
  const outcomes = calls.filter(({ kind }) => kind === 'propose').map(({ outcome }) => outcome);
  const failures = outcomes.filter((outcome) => outcome.kind !== 'done');
  if (failures.length < outcomes.length) return;
  const examples = [...new Set(failures.map(({ message }) => `\n  ${message}`))].slice(0, 5).join('');
  throw new Error(`the run proves nothing, because none of ${outcomes.length} commands was applied${examples}`);
}

/** A member that has found a difference sends no more commands, so the rest of the history would pass unchecked. */
function checkDeterministic(calls: readonly AnyCall[]): void {
  for (const { outcome } of calls) {
    if (outcome.kind === 'not-done' && outcome.message.startsWith('NOT_DETERMINISTIC'))
      throw new Error(outcome.message);
  }
}
