/**
 * Computes what a recorded log should have done, with the application's reducer as the model. It calls the reducer
 * directly, so that a fault in the apply loop is not repeated here.
 */
import { invalid } from '../../../src/arguments.ts';
import type { Index } from '../../../src/core/types.ts';
import { standardAccessRules } from '../../../src/features/access-control/table/access-rules.ts';
import { readRejection, reasonOf, storedReason, decodeAt } from '../../../src/machine/log/committed-command.ts';
import {
  type ApplyContext,
  checkPermission,
  CommandContext,
  type Due,
  type MachineDefinition,
  type May,
} from '../../../src/machine/machine.ts';
import { canonical, canonicalInput } from '../../../src/machine/data/plain-data.ts';
import { differenceOf } from '../../../src/machine/data/plain-difference.ts';
import type { ReducerMachine } from '../../../src/machine/define/reducer.ts';
import type { ReleaseMachine } from '../../../src/machine/releases/release-machine.ts';
import { withShiftedDate } from '../../../src/nondeterminism.ts';
import type { LoggedCommand, MachineHistory } from './machine-history.ts';
import { runRules } from '../../../src/machine/environment/run-rules.ts';

/** The result of `defineMachine`, with the members that its public type omits. */
export interface Reducer extends ReducerMachine<unknown, unknown, unknown> {
  readonly may: May<unknown, unknown> | undefined;
  dueIn(state: unknown, version: number): Due<Uint8Array> | null;
}

/** The outcome that the reducer gives a command. */
export type Expected =
  | { readonly kind: 'done'; readonly value: unknown }
  /** Every report of the rejection must contain `text`. It is empty if the wording depends on the engine. */
  | { readonly kind: 'rejected'; readonly code: 'REJECTED' | 'NOT_ALLOWED'; readonly text: string };

/** A position in the log, with the state that the reducer has there. */
export interface Step {
  readonly index: Index;
  readonly state: unknown;
  /** The command that leads here; null at the start, and after a gap. */
  readonly applied: {
    readonly logged: LoggedCommand<unknown, unknown>;
    readonly expected: Expected;
    /** True for a scheduled command that `due` does not return at this state and time. */
    readonly isUnscheduled: boolean;
  } | null;
}

export interface Replay {
  readonly steps: readonly Step[];
  /** The fields of `ApplyContext` that the reducer has read. */
  readonly contextUsed: ReadonlySet<string | symbol>;
}

/** A stored rejection is truncated, and starts with a class name that a minifier may have changed. */
const comparedCharacters = 200;

/** @throws RaftError INVALID_ARGUMENT for any other kind of machine */
export function asReducer(machine: Pick<MachineDefinition<unknown, never, unknown>, 'name'>): Reducer {
  // The model of a machine with releases is the reducer of its newest one.
  const rules = 'head' in machine ? (machine as ReleaseMachine).head.rules : machine;
  if ('dueIn' in rules) return rules as Reducer;
  const kinds = 'not a byte machine, a persistent machine or one in development mode';
  throw invalid(`"${machine.name}" cannot be the model of a chaos test: pass the result of defineMachine, ${kinds}`);
}

export function replay({ machine, start, log }: MachineHistory<unknown, unknown, unknown>): Replay {
  const reducer = asReducer(machine);
  const contextUsed = new Set<string | symbol>();
  let state = canonicalInput(start.state);
  const steps: Step[] = [{ index: start.index, state, applied: null }];
  for (const logged of log) {
    if (logged.kind === 'gap') {
      state = canonicalInput(logged.state);
      steps.push({ index: logged.index, state, applied: null });
      continue;
    }
    const isUnscheduled = logged.isDue === true && !isScheduled(reducer, state, logged);
    const { state: next, expected } = applyLogged(reducer, state, logged, contextUsed);
    state = next;
    steps.push({ index: logged.index, state, applied: { logged, expected, isUnscheduled } });
  }
  return { steps, contextUsed };
}

/** Applies a logged command with its context and its seal. Adds the fields that the reducer reads to `contextUsed`. */
export function applyLogged(
  reducer: Reducer,
  state: unknown,
  logged: LoggedCommand<unknown, unknown>,
  contextUsed: Set<string | symbol>,
): { readonly state: unknown; readonly expected: Expected } {
  const { time, wallTime, proposer, version, author, isDue } = logged;
  if (author !== undefined && isDue !== true && !standardAccessRules.hasRight({ role: author.role, right: 'write' })) {
    return { state, expected: { kind: 'rejected', code: 'NOT_ALLOWED', text: '' } };
  }
  const context = new CommandContext(logged, time, wallTime, proposer, version, author, isDue);
  const watched = new Proxy<ApplyContext>(context, {
    get(target, field): unknown {
      contextUsed.add(field);
      return Reflect.get(target, field);
    },
  });
  const apply = (): ReturnType<Reducer['apply']> => {
    const command = reducer.decode(reducer.encode(logged.command));
    checkPermission(reducer.may, state, command, context);
    return reducer.apply(state, command, watched);
  };
  try {
    const pins = { entry: watched, pinning: reducer.pinningOf?.(version) === 'own' ? 'own' : 'none' } as const;
    const applied = runRules({ seal: logged.seal ?? null, pins }, apply);
    if (applied.state === undefined) throw new TypeError('the reducer returned no state');
    return { state: canonical(applied.state), expected: { kind: 'done', value: canonical(applied.result) } };
  } catch (cause) {
    return { state, expected: rejectionFor(cause) };
  }
}

function rejectionFor(cause: unknown): Expected {
  const { reason, isForbidden } = readRejection(storedReason(cause));
  const isVerbatim = reasonOf(cause).startsWith(reason);
  const message = cause instanceof Error ? cause.message : reason;
  const text = isVerbatim ? message.slice(0, comparedCharacters) : '';
  return { kind: 'rejected', code: isForbidden === true ? 'NOT_ALLOWED' : 'REJECTED', text };
}

/** Returns whether `due` asks for this command in this state, at the command's time. */
export function isScheduled(reducer: Reducer, state: unknown, logged: LoggedCommand<unknown, unknown>): boolean {
  const isDue = (): boolean => {
    const due = reducer.dueIn(state, logged.version);
    return (
      due !== null &&
      due.at <= logged.time &&
      differenceOf(decodeAt(reducer, due.command, logged), logged.command) === null
    );
  };
  try {
    return runRules({ seal: logged.seal ?? null }, isDue);
  } catch {
    return false;
  }
}

/** Replays the log again with a shifted `Date`, and returns both versions of the first step that differs. */
export function firstNondeterministic(
  history: MachineHistory<unknown, unknown, unknown>,
  { steps }: Replay,
): readonly (Step | undefined)[] | null {
  const again = withShiftedDate(() => replay(history).steps);
  const effectOf = (step?: Step): unknown => [step?.state, step?.applied?.expected];
  const position = steps.findIndex((step, i) => differenceOf(effectOf(step), effectOf(again[i])) !== null);
  return position === -1 ? null : [steps[position], again[position]];
}
