/**
 * Runs one seed: bootstraps a group, runs clients, injects and heals faults, and applies all checkers. Two runs of the
 * same seed produce exactly the same events.
 */
import type { TraceEvent } from '../../src/core/trace.ts';
import type { NodeId } from '../../src/core/types.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { Availability } from './checkers/availability.ts';
import type { EarlyCommitCounts, ProbeCounts } from './checkers/probes.ts';
import { ResendChecker } from './checkers/resend-checker.ts';
import { checkSlowRelays } from './checkers/slow-relays.ts';
import { checkSlowTransfer } from './checkers/slow-transfer.ts';
import { type Violation, violationOf } from './checkers/violation.ts';
import { padded, PaddedScript } from './clients/padded-script.ts';
import {
  type RegisterCommand,
  registers,
  type Registers,
  accessControlledRegisters,
} from './clients/register-machine.ts';
import { RegisterScript } from './clients/register-script.ts';
import { type Script, Workload } from './clients/workload.ts';
import { SimGroup } from './cluster/sim-group.ts';
import type { AnyGroup } from './faults/fault-context.ts';
import { isAccessControlFault } from './faults/fault-kinds.ts';
import { Faults, type FaultCounts } from './faults/faults.ts';
import { heal, type WorkloadClients } from './faults/healing.ts';
import { Operator } from './faults/operator.ts';
import { Visitors } from './faults/visitors.ts';
import type { Operation } from '../linearizability/history.ts';
import { keyValueModel, type KeyValueInput, type KeyValueOutput } from '../linearizability/key-value-model.ts';
import { checkLinearizable } from '../linearizability/linearizability.ts';
import { MinimumDurability } from './minimum-durability.ts';
import type { Mutant } from './mutants/mutant.ts';
import type { Plan } from './plan.ts';
import type { RunRecorder } from './report/run-recorder.ts';

/** The application that a run simulates: a machine, and the operations of its clients. */
export interface Application<State, Command, Result> {
  readonly machine: MachineDefinition<State, Command, Result>;
  /** Returns a digest of a state. Two digests must be equal only if the states are equal. */
  readonly digest: (state: State) => string;
  /** Formats a command as text, which must start with the operation id passed to `Script.next`. */
  readonly describe: (command: Command) => string;
  readonly script: Script<State, Command, Result>;
  /** The application's own invariant: returns what is wrong with a state, or null. */
  readonly invariant?: (state: State) => string | null;
  /** A final check after a run without a violation: returns an invariant and a message, or null. */
  readonly verdict?: () => Pick<Violation, 'invariant' | 'message'> | null;
  /**
   * Called before the run begins, to schedule events of the application.
   * @internal
   */
  readonly prepare?: (group: SimGroup<State, Command, Result>) => void;
  /**
   * Returns a command of about `bytes` bytes with an operation id of its own, for the last checks on slow links.
   * @internal
   */
  readonly largeCommand?: (bytes: number) => Command;
}

export interface RunOptions {
  readonly mutant?: Mutant | null;
  /** Receives all trace events of all members, including `Decision` events, with their virtual time in milliseconds. */
  readonly listener?: (event: TraceEvent, at: number) => void;
  /** Receives human-readable notes about the run, with their virtual time in milliseconds. */
  readonly narrator?: (at: number, text: string) => void;
  /** Records the run as a trace, for visualization. */
  readonly recorder?: RunRecorder;
  /** The minimum number of events before the faults are healed, even after the plan has ended. Default: 0. */
  readonly minSteps?: number;
}

/** The result and statistics of one simulated run. */
export interface RunReport {
  readonly seed: number;
  /** The hash of all events. */
  readonly hash: string;
  /** Number of events. */
  readonly steps: number;
  readonly simulatedMs: number;
  readonly faults: FaultCounts;
  readonly leaderChanges: number;
  readonly commits: number;
  readonly crashes: number;
  readonly membershipChanges: number;
  /** Coverage counters: how often each situation of interest occurred. */
  readonly probes: ProbeCounts;
  /** Coverage counters of a run with commit offers. @internal */
  readonly earlyCommits?: EarlyCommitCounts;
  readonly messages: number;
  readonly operations: number;
  readonly acknowledged: number;
  /** The invariant violation found; null if all invariants held. */
  readonly violation: Violation | null;
  /**
   * Whether the run was too uneventful to test anything: it found no violation, and had no acknowledged operation or
   * fewer than two elected leaders.
   */
  readonly isVacuous: boolean;
}

/** The report of a run of the `registers` machine, including the clients' operation history. */
export interface RegisterReport extends RunReport {
  readonly history: readonly Operation<KeyValueInput, KeyValueOutput>[];
}

/** Runs a plan with the register machine. */
export function runPlan(plan: Plan, options: RunOptions = {}): RegisterReport {
  const operations = new RegisterScript(plan.keys);
  const { history } = operations;
  const script = plan.paddingBytes === undefined ? operations : new PaddedScript(operations, plan.paddingBytes);
  // The clients' operations have positive ids.
  let nextId = 0;
  const largeCommand = (bytes: number): RegisterCommand =>
    padded({ id: nextId--, key: 'large', input: { operation: 'put', value: 0 } }, bytes);
  const describe = ({ id }: RegisterCommand): string => String(id);
  const verdict = (): ReturnType<typeof checkHistory> => checkHistory(history);
  const machine = plan.kinds.some(isAccessControlFault) ? accessControlledRegisters : registers;
  const application = { machine, digest: ({ digest }: Registers) => digest, describe, script, verdict, largeCommand };
  return { ...runApplication(plan, application, options), history };
}

/** Checks a finished run's history for linearizability (S16). Returns the violation, or null. */
export function checkHistory(history: RegisterReport['history']): Pick<Violation, 'invariant' | 'message'> | null {
  const verdict = checkLinearizable(keyValueModel, history);
  if (verdict.verdict === 'gave-up') {
    return { invariant: 'S16', message: `the history of ${verdict.partition} could not be checked` };
  }
  if (verdict.verdict !== 'violated') return null;
  const { operation, partition } = verdict;
  const message = `key ${partition} is not linearizable: no order of its operations explains ${JSON.stringify(operation)}`;
  return { invariant: 'S16', message };
}

/** Runs a plan with any machine and any clients. */
export function runApplication<State, Command, Result>(
  plan: Plan,
  application: Application<State, Command, Result>,
  { mutant = null, minSteps = 0, listener, narrator, recorder }: RunOptions = {},
): RunReport {
  let workload: Workload<State, Command, Result> | null = null;
  const { machine, digest, describe, script, invariant } = application;
  const group: SimGroup<State, Command, Result> = new SimGroup<State, Command, Result>({
    ...plan,
    machine,
    digest,
    describe,
    newEffect: (effect) => workload?.effect(effect),
    mutant,
    ...(invariant && { invariant }),
    ...(listener && { listener: (event) => listener(event, group.queue.now) }),
    ...(narrator && { narrator }),
    ...recorder?.hooks(() => group as unknown as AnyGroup),
  });
  const anyGroup = group as unknown as AnyGroup;
  if (group.network.slowLinks !== null) {
    group.network.slowLinks.watcher = new ResendChecker(
      (invariant, message) => group.fail(invariant, message),
      (id) => group.process(id)?.raft?.contact?.term,
    );
  }
  const operator = new Operator(anyGroup, {
    forgetsIncarnation: mutant?.forgetsIncarnation === true,
    hasAutopilot: (plan.options.autopilot ?? null) !== null,
    hasMinVoters: plan.options.autopilot?.minVoters !== undefined,
    learners: plan.learners,
  });
  const faults = new Faults(anyGroup, operator);
  let violation: Violation | null = null;
  try {
    workload = new Workload(group, plan, script);
    faults.schedule(plan.faults);
    if (plan.minimumDurability === true) {
      const minimum = new MinimumDurability(anyGroup, plan);
      workload.onWritten = (index) => minimum.acknowledged(index);
    }
    application.prepare?.(group);
    if (plan.presenceChanges === undefined) group.pass(plan.chaosMs);
    else passWith(plan.presenceChanges, anyGroup, plan.chaosMs);
    while (group.steps < minSteps) group.pass(1_000);
    heal({ group: anyGroup, operator, plan }, workload, faults, digest);
    if (application.largeCommand) {
      checkSlowTransfer({ group: anyGroup, operator, plan }, application.largeCommand);
      checkSlowRelays({ group: anyGroup, operator, plan }, application.largeCommand);
    }
    const wrong = application.verdict?.() ?? null;
    if (wrong !== null) group.fail(wrong.invariant, wrong.message);
  } catch (error) {
    violation = violationOf(error, group.queue.now, group.steps);
  }
  return report(plan, anyGroup, operator, faults, workload, violation);
}

/** Simulates users joining and leaving for `milliseconds`, while checking availability (L9). */
function passWith(changes: NonNullable<Plan['presenceChanges']>, group: AnyGroup, milliseconds: number): void {
  const visitors = new Visitors(group, changes);
  const availability = new Availability((invariant, message) => group.fail(invariant, message));
  const { queue, watcher } = group;
  const end = queue.now + milliseconds;
  while (queue.now < end) {
    const { electionMs } = group;
    group.pass(electionMs);
    const { configuration, committed } = watcher.invariants;
    const isHere = (id: NodeId): boolean => visitors.isHere(id);
    const isCommandWaiting = group.processes.some(({ id, pendingCommands }) => pendingCommands > 0 && isHere(id));
    availability.sample({ now: queue.now, electionMs, configuration, committed, isHere, isCommandWaiting });
  }
  visitors.gather();
}

function report(
  { seed, offers }: Plan,
  group: AnyGroup,
  operator: Operator,
  faults: Faults,
  clients: WorkloadClients | null,
  violation: Violation | null,
): RunReport {
  const { watcher, processes } = group;
  const { leaderChanges, committed: commits } = watcher.invariants;
  const acknowledged = clients?.acknowledged ?? 0;
  return {
    seed,
    hash: watcher.hash.digest,
    steps: group.steps,
    simulatedMs: group.queue.now,
    faults: faults.counts,
    leaderChanges,
    commits,
    crashes: processes.reduce((sum, { crashes }) => sum + crashes, 0),
    membershipChanges: operator.membershipChanges,
    probes: watcher.probes,
    ...(offers && { earlyCommits: watcher.invariants.earlyCommits.counts }),
    messages: group.network.sent,
    operations: clients?.operations ?? 0,
    acknowledged,
    violation,
    isVacuous: violation === null && (acknowledged === 0 || leaderChanges < 2),
  };
}
