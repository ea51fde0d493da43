/**
 * `checkMachine`, for tests of your own machines: applies the same commands in several ways and reports where the
 * results differ. Such a difference would make the members of a group diverge without an error.
 */
import { validator } from '../arguments.ts';
import { seededRandom } from '../core/random.ts';
import type { Entry, NodeId } from '../core/types.ts';
import { type HostId, memberId } from '../ids.ts';
import { ClonedTable } from '../machine/environment/cloned-table.ts';
import { dueContext } from '../machine/apply/schedule.ts';
import { duePayload, dueSession } from '../machine/log/disguises.ts';
import { encodeCommand, encodeLogCommand, maxElapsedMs, sessionId } from '../machine/log/log-command.ts';
import { validateMachine, type ApplyContext, type LogPosition, type MachineDefinition } from '../machine/machine.ts';
import { identityHint, letTimePass, nondeterminismHint } from '../nondeterminism.ts';
import { decodeAt } from '../machine/log/committed-command.ts';
import { NotPlain } from '../machine/data/plain-data.ts';
import { differenceOf } from '../machine/data/plain-difference.ts';
import type { ReducerMachine } from '../machine/define/reducer.ts';
import type { ReplicatedMachine } from '../machine/replicated-machine.ts';
import { provideMath } from '../machine/environment/math-code.ts';
import { portableMath } from '../machine/environment/portable-math.ts';
import { testSeal } from '../machine/environment/test-seal.ts';
import {
  checksumOf,
  differenceOfPoints,
  isRejected,
  members,
  newReplica,
  type Observation,
  outcomeOf,
  restoredFrom,
  type Step,
} from './checked-replica.ts';
import { findDateDependence } from './date-dependence.ts';
import { findEnvironmentDependences } from './environment-dependence.ts';
import { callFirst, FirstCalls } from './first-calls.ts';
import { runRules } from '../machine/environment/run-rules.ts';

/**
 * The kind of problem that `checkMachine` found.
 *
 * - `again`: replaying the same commands gave a different result or state. The machine probably reads a clock, random
 *   numbers or other data besides its arguments.
 * - `restored`: the machine behaved differently after being restored from a snapshot. A reducer probably compares
 *   objects of its state by identity, with `===` or `indexOf`.
 * - `in-place`: the machine mutated the state or command that it was given.
 * - `unwritable`: a command, state or result is not serializable plain data, or is too deep or too large. Also reported
 *   for a command that fails the machine's schema.
 * - `cloned-table`: the reducer copied a `Table` with `structuredClone` or a spread, which loses its entries.
 * - `due`: a scheduled command was rejected or is due again, or `due` threw.
 * - `zone`, `locale`: a member in another time zone or locale gets a different result or state. A group fixes both for
 *   a reducer, unless it has `utc: false`.
 */
export type DivergenceKind =
  | 'again'
  | 'restored'
  | 'in-place'
  | 'unwritable'
  | 'cloned-table'
  | 'due'
  | 'zone'
  | 'locale';

/** A problem found by `checkMachine`. In a group, it would make members diverge or commands fail. */
export interface Divergence {
  /** The kind of problem. */
  readonly kind: DivergenceKind;
  /** The zero-based index of the command that exposed the problem, or that the scheduled command followed. */
  readonly at: number;
  /** The command that exposed the problem. */
  readonly command: unknown;
  /**
   * The path of the value that differed, for example `state.items[2].name`, or `snapshot` if only the serialized states
   * differed. For `unwritable`, `cloned-table` and `due`, the error message.
   */
  readonly what: string;
}

/** The result of `checkMachine`. */
export interface MachineReport {
  /**
   * The number of commands that the machine rejected while the members took turns. Rejections are not failures, but
   * check that you expect them.
   */
  readonly rejected: number;
  /** The first problem of each kind; empty if the machine passes. */
  readonly divergences: readonly Divergence[];
}

const startTime = 1_700_000_000_000;
const stepMs = 1000;
/** A repeating timer never ends, so only this many scheduled commands follow each command. */
const maxDueInARow = 100;

/** The result of checking the commands with one assignment of authors. */
interface Pass extends MachineReport {
  /** The indexes of the commands that were applied. */
  readonly applied: readonly number[];
  /** The reason for each rejected command, by its index. */
  readonly reasons: ReadonlyMap<number, string>;
  readonly steps: readonly Step[];
}

const aHistory = validator('a non-empty array of commands', (given) => Array.isArray(given) && given.length > 0);

/**
 * Tests that a machine is deterministic, serializable and does not mutate its arguments. Applies the commands three
 * times (once restoring from a snapshot before every command) and compares results and states after each command. The
 * rules run as in a new group, with the log's clock and random numbers, and this computer's time zone and locale. The
 * system clock advances between runs, which exposes machines that still read it. Rules that use each member's own time
 * zone or locale also run in others.
 *
 * Commands come from three members, one second apart; with `may`, from an owner and two editors. The state is
 * serialized several times per command, so pass a few hundred commands at most. Scheduled commands are applied at their
 * times, also after the last command.
 *
 * The members take turns. If a machine with `may` rejects a command, the check is repeated, and each command then comes
 * from a member from whom the machine accepts it. A console warning lists the commands that were never applied.
 *
 * A console warning also reports a machine whose results differ only on another day, with another sorting algorithm,
 * or after it has changed a variable outside its state.
 * @throws RaftError INVALID_ARGUMENT if the machine is invalid or `commands` is empty
 */
export function checkMachine<State, Command, Result>(
  machine: MachineDefinition<State, Command, Result>,
  commands: readonly Command[],
): MachineReport {
  validateMachine(machine, 'machine');
  aHistory(commands, 'commands');
  provideMath(portableMath);
  return runRules({ seal: testSeal(machine) }, () => checkAll(machine, commands));
}

function checkAll<State, Command, Result>(
  machine: MachineDefinition<State, Command, Result>,
  commands: readonly Command[],
): MachineReport {
  const firstCalls = new FirstCalls();
  const inTurn = checkPass(machine, commands, 'in-turn', firstCalls);
  const passes = [inTurn];
  if (machine.hasPeople !== undefined && inTurn.reasons.size > 0)
    passes.push(checkPass(machine, commands, 'permitted', firstCalls));
  const divergences = passes
    .flatMap((pass) => pass.divergences)
    .filter(({ kind }, i, all) => all.findIndex((other) => other.kind === kind) === i);
  const nondeterminism = describeNondeterminism(divergences) ?? describeDateDependence(machine, passes);
  const identity = 'apply' in machine ? describeIdentityDependence(divergences) : null;
  // These checks come last, so that their runs cannot change the findings above.
  const variable = firstCalls.describeVariable();
  const histories = passes.map(({ steps }) => steps);
  const environment = (nondeterminism ?? variable) === null ? findEnvironmentDependences(machine, histories) : [];
  for (const { cause, at, what } of environment) {
    if (cause !== 'sort') divergences.push({ kind: cause, at, command: commands[at], what });
  }
  divergences.sort((a, b) => a.at - b.at);
  // A variable can make the machine reject valid commands.
  const warnings = [variable ?? describeUnapplied(commands, passes), nondeterminism, identity];
  for (const warning of [...warnings, ...environment.map((found) => found.warning)]) {
    // oxlint-disable-next-line no-console -- tests compare whole reports, so a report cannot have further fields
    if (warning !== null) console.warn(`flotilla: checkMachine: the machine ${machine.name} ${warning}`);
  }
  return { rejected: inTurn.rejected, divergences };
}

const maxListedCommands = 10;

/** Lists the rejected commands that no pass applied, at any position. Returns null if there are none. */
function describeUnapplied(commands: readonly unknown[], passes: readonly Pass[]): string | null {
  const applied = passes.flatMap((pass) => pass.applied);
  const lines = [...new Map(passes.flatMap(({ reasons }) => [...reasons]))]
    .filter(([at]) => !applied.some((other) => other === at || differenceOf(commands[at], commands[other]) === null))
    .map(([at, reason]) => `\n  commands[${at}]: ${reason}`);
  if (lines.length === 0) return null;
  const list = lines.slice(0, maxListedCommands).join('');
  return `never applied ${lines.length} of ${commands.length} commands, so their effects were not checked:${list}`;
}

function describeNondeterminism(divergences: readonly Divergence[]): string | null {
  const found = divergences.find(({ kind }) => kind === 'again');
  if (found === undefined) return null;
  return `is not deterministic: ${found.what} differs between two runs of commands[${found.at}]. ${nondeterminismHint}`;
}

/** A snapshot restores all of a reducer's state but the identity of its objects, which leaves few other causes. */
function describeIdentityDependence(divergences: readonly Divergence[]): string | null {
  const found = divergences.find(({ kind }) => kind === 'restored');
  if (found === undefined) return null;
  if (divergences.some(({ kind, at }) => kind === 'again' || (kind === 'in-place' && at <= found.at))) return null;
  const problem = `${found.what} differs if a snapshot is restored before commands[${found.at}]`;
  return `probably depends on object identity: ${problem}. ${identityHint}`;
}

/** This is no divergence, because tests that have always passed with such a machine would begin to fail. */
function describeDateDependence<State, Command, Result>(
  machine: MachineDefinition<State, Command, Result>,
  passes: readonly Pass[],
): string | null {
  for (const { steps } of passes) {
    const found = findDateDependence(() => differenceOfReplay(machine, steps), startTime);
    if (found === null) continue;
    return (
      `is not deterministic, because it reads today's date: ${found}. A member that applies the command later ` +
      'would diverge. Replace `Date.now()` and `new Date()` with `context.wallTime` or `context.time`'
    );
  }
  return null;
}

/** Applies the steps to a new replica, and describes the first one that ends differently. */
function differenceOfReplay<State, Command, Result>(
  machine: MachineDefinition<State, Command, Result>,
  steps: readonly Step[],
): string | null {
  let place = 'its creation';
  try {
    const replica = newReplica(machine);
    for (const { entry, at, point } of steps) {
      place = `commands[${at}]`;
      const outcome = outcomeOf(machine, replica, { ...entry, data: entry.data.slice() });
      const checksum = point.checksum === null ? null : checksumOf(replica.snapshot());
      const what = differenceOfPoints(point, { ...outcome, checksum });
      if (what !== null) return `${what} differs after ${place}`;
    }
    return null;
  } catch (cause) {
    return `${place} fails (${String(cause)})`;
  }
}

/** @param authors with `permitted`, a command that would be rejected comes from another member, if that helps */
function checkPass<State, Command, Result>(
  machine: MachineDefinition<State, Command, Result>,
  commands: readonly Command[],
  authors: 'in-turn' | 'permitted',
  firstCalls: FirstCalls,
): Pass {
  // Only reducers have a plain state, and can be called without a log.
  const reducer = machine as Partial<ReducerMachine<State, Command, Result>>;
  const found = new Map<DivergenceKind, Divergence>();
  const note = (kind: DivergenceKind, at: number, what: string | null): void => {
    if (what !== null && !found.has(kind)) found.set(kind, { kind, at, command: commands[at], what });
  };
  const attempt = <Value>(at: number, name: string, action: () => Value): Value | null => {
    try {
      return action();
    } catch (cause) {
      note('unwritable', at, `${name}: ${String(cause)}`);
      return null;
    }
  };
  const pointAfter = (replica: ReplicatedMachine<State, Command, Result>, entry: Entry, at: number): Observation => {
    // Pass a copy: a byte machine receives a view into the log, and the comparison below detects writes to it.
    const data = entry.data.slice();
    const outcome = outcomeOf(machine, replica, { ...entry, data });
    note('in-place', at, differenceOf(entry.data, data) === null ? null : 'command');
    return { ...outcome, checksum: attempt(at, 'state', () => checksumOf(replica.snapshot())) };
  };
  const history = new History(machine);
  const straight = newReplica(machine);
  let restored = newReplica(machine);
  const steps: Step[] = [];
  const run = (entry: Entry, at: number, command: Command | null, newContext: () => ApplyContext): Observation => {
    const context = newContext();
    const first = callFirst(reducer, straight.state, command, context, newContext);
    note('in-place', at, first?.mutated ?? null);
    const point = pointAfter(straight, entry, at);
    if (first !== null) firstCalls.add(at, first, point);
    if (isRejected(point.verdict) && point.verdict.cause instanceof NotPlain)
      note('unwritable', at, point.verdict.reason);
    if (isRejected(point.verdict) && point.verdict.cause instanceof ClonedTable)
      note('cloned-table', at, point.verdict.reason);
    if (straight.running.nextDue.kind === 'failed') note('due', at, straight.running.nextDue.error.message);
    restored = attempt(at, 'state', () => restoredFrom(machine, restored)) ?? restored;
    note('restored', at, differenceOfPoints(point, pointAfter(restored, entry, at)));
    steps.push({ entry, at, point });
    return point;
  };
  /** Tries the command as each member, on a copy. Prefers one that succeeds, and then one that reaches the reducer. */
  const permittedPosition = (payload: Uint8Array, at: number): LogPosition => {
    let permitted: LogPosition | undefined;
    for (const offset of members.keys()) {
      const position = positionOf(at, at + offset);
      const copy = attempt(at, 'state', () => restoredFrom(machine, straight));
      const effect = copy?.apply(history.peek(payload, position), 'device');
      if (effect?.kind !== 'effect' || !isRejected(effect.verdict)) return position;
      if (effect.verdict.isForbidden !== true) permitted ??= position;
    }
    return permitted ?? positionOf(at);
  };
  const applied: number[] = [];
  const reasons = new Map<number, string>();
  const { version } = machine;
  for (const [at, command] of commands.entries()) {
    const payload = attempt(at, 'command', () => encodeCommand(machine, command));
    if (payload === null) continue;
    const position = authors === 'permitted' ? permittedPosition(payload, at) : positionOf(at);
    const entry = history.append(payload, position);
    const author = straight.policy.authorIn(`${position.proposer}.`);
    const newContext = (): ApplyContext => ({ ...position, author, version, random: seededRandom(at) });
    const { verdict } = run(entry, at, straight.commands.commandOf(entry), newContext);
    if (isRejected(verdict)) reasons.set(at, verdict.reason);
    else if (verdict === null) reasons.set(at, 'the machine halted, for example because it ran out of stack');
    else applied.push(at);
    const until = at === commands.length - 1 ? Infinity : (straight.time ?? 0) + stepMs;
    for (let count = 0; count < maxDueInARow; count++) {
      const due = straight.running.nextDue;
      if (due.kind !== 'scheduled' || due.at > until) break;
      const time = Math.max(due.at, straight.time ?? 0);
      const dueEntry = history.dueEntry(at, time - (straight.time ?? 0), time);
      const newDueContext = (): ApplyContext =>
        dueContext(dueEntry, { time, wallTime: time, version }, author !== undefined);
      const dueCommand = attempt(at, 'due', () => decodeAt(machine, due.command, newDueContext()));
      run(dueEntry, at, dueCommand, newDueContext);
    }
  }

  letTimePass();
  const again = newReplica(machine);
  for (const { entry, at, point } of steps) note('again', at, differenceOfPoints(point, pointAfter(again, entry, at)));
  const rejected = steps.filter(({ point }) => isRejected(point.verdict)).length;
  return { rejected, divergences: [...found.values()], applied, reasons, steps };
}

/** Creates log entries for the commands, with one session for each member. */
class History {
  readonly #machine: MachineDefinition<unknown, unknown, unknown>;
  readonly #turns = new Map<NodeId, number>();
  #dueEntries = 0;
  /** The part of the current step that due entries have counted. */
  #countedMs = 0;

  constructor(machine: MachineDefinition<unknown, unknown, unknown>) {
    this.#machine = machine;
  }

  /** Returns the log entry for an encoded command, and advances its member's session. */
  append(payload: Uint8Array, position: LogPosition): Entry {
    const entry = this.peek(payload, position);
    this.#turns.set(position.proposer, (this.#turns.get(position.proposer) ?? 0) + 1);
    this.#countedMs = 0;
    return entry;
  }

  /** Returns the entry that `append` would return. */
  peek(payload: Uint8Array, { index, term, wallTime, proposer: member }: LogPosition): Entry {
    const sequence = (this.#turns.get(member) ?? 0) + 1;
    const hasAccessControl = this.#machine.hasPeople !== undefined;
    const session = sessionId(hasAccessControl ? `${member}.check` : `check by ${member}`, 0);
    const proposer = hasAccessControl ? memberId(member as string as HostId, '1') : member;
    const { version: versionLimit } = this.#machine;
    const stamp = { elapsedMs: stepMs - this.#countedMs, wallTime, versionLimit };
    const logCommand = { ...stamp, proposer, session, sequence, known: sequence - 1, payload };
    return { index: index + this.#dueEntries, term, kind: 'command', data: encodeLogCommand(logCommand) };
  }

  /** Returns a due entry that follows the command at index `at`, `waitMs` after the previous entry. */
  dueEntry(at: number, waitMs: number, wallTime: number): Entry {
    const { index, term, proposer } = positionOf(at);
    const stamp = { elapsedMs: Math.min(waitMs, maxElapsedMs), wallTime, versionLimit: this.#machine.version };
    const data = encodeLogCommand({
      ...stamp,
      proposer,
      session: dueSession,
      sequence: 1,
      known: 0,
      payload: duePayload,
    });
    this.#countedMs += stamp.elapsedMs;
    this.#dueEntries++;
    return { index: index + this.#dueEntries, term, kind: 'command', data };
  }
}

/** Returns the log index, times and proposer of the command at index `at`. `turn` selects the proposer. */
function positionOf(at: number, turn = at): LogPosition {
  const proposer = members[turn % members.length] ?? ('alice' as NodeId);
  const time = startTime + at * stepMs;
  // The members' wall clocks differ by an hour each.
  const wallTime = time + (turn % members.length) * 3_600_000;
  return { index: at + 1, term: 1, time, wallTime, proposer };
}
