/**
 * `defineMachine`: state machines written as reducers over plain data. A reducer takes a state and a command, and
 * returns the next state and a result.
 */
import { invalid, orInvalid } from '../../arguments.ts';
import type { ApplyContext, AuthoredContext, MachineDefinition } from '../machine.ts';
import type {
  AnyOptions,
  MachineOptions,
  MigrationOptions,
  PeopleMachine,
  PeopleMachineOptions,
  ReducerMachine,
} from './machine-options.ts';
import { Reducer, validateOptions } from './reducer-machine.ts';
import type { Fingerprint } from '../releases/fingerprint.ts';
import { ReleaseMachine } from '../releases/release-machine.ts';
import { Release } from '../releases/release.ts';

export type {
  Applied,
  MachineOptions,
  MergedBranch,
  MigrationOptions,
  PeopleMachine,
  PeopleMachineOptions,
  ReducerMachine,
} from './machine-options.ts';

/**
 * Captures the whole return type of a reducer. From `Applied<State, Result>`, TypeScript infers the result of one
 * `return` statement and rejects the others.
 */
interface Returning<State, Command, Context, Output> {
  apply(state: State, command: Command, context: Context): Output;
}

/**
 * Options are assignable to this type, but are never its subtype. TypeScript first tries all overloads by subtype,
 * where a result of type `any` matches no explicit `Result`. An overload with this type cannot win that round.
 */
interface LastResort {
  readonly name: string & { readonly lastResort?: never };
}

type ResultOf<Output> = Output extends { readonly result: infer Result } ? Result : unknown;

/**
 * Defines a replicated state machine from a deterministic reducer. In a later version of a machine, `migrate` and
 * `migrateCommand` get their types from `previous`. See `docs/guides/state-machines.md` in this package.
 * @throws RaftError INVALID_ARGUMENT if an option is invalid, such as an initial state that is not plain data
 */
export function defineMachine<State, Command, Result, PreviousState, PreviousCommand>(
  options: Omit<PeopleMachineOptions<State, Command, Result>, keyof MigrationOptions> &
    MigrationOptions<State, Command, PreviousState, PreviousCommand>,
): PeopleMachine<State, Command, Result>;
/**
 * Defines a replicated state machine from a deterministic reducer. In a later version of a machine, `migrate` and
 * `migrateCommand` get their types from `previous`. See `docs/guides/state-machines.md` in this package.
 * @throws RaftError INVALID_ARGUMENT if an option is invalid, such as an initial state that is not plain data
 */
export function defineMachine<State, Command, Result, PreviousState, PreviousCommand>(
  options: Omit<MachineOptions<State, Command, Result>, keyof MigrationOptions> &
    MigrationOptions<State, Command, PreviousState, PreviousCommand>,
): ReducerMachine<State, Command, Result>;
/**
 * Defines a replicated state machine from a reducer. The state, command and result types are inferred. See
 * `docs/guides/state-machines.md` in this package.
 * @throws RaftError INVALID_ARGUMENT if an option is invalid, such as an initial state that is not plain data
 */
export function defineMachine<State, Command, Result = void>(
  options: PeopleMachineOptions<State, Command, Result>,
): PeopleMachine<State, Command, Result>;
/**
 * Defines a replicated state machine from a reducer. The state, command and result types are inferred. See
 * `docs/guides/state-machines.md` in this package.
 * @throws RaftError INVALID_ARGUMENT if an option is invalid, such as an initial state that is not plain data
 */
export function defineMachine<State, Command, Result = void>(
  options: MachineOptions<State, Command, Result>,
): ReducerMachine<State, Command, Result>;
/**
 * Defines a machine whose commands have different result types. The result type is their union. The fourth type
 * parameter keeps three explicit type arguments from selecting this overload.
 * @throws RaftError INVALID_ARGUMENT if an option is invalid, such as an initial state that is not plain data
 */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the number of type parameters matters
export function defineMachine<State, Command, Output, _OnlyInferred>(
  options: PeopleMachineOptions<State, Command, unknown> & Returning<State, Command, AuthoredContext, Output>,
): PeopleMachine<State, Command, ResultOf<Output>>;
/**
 * Defines a machine whose commands have different result types. The result type is their union. The fourth type
 * parameter keeps three explicit type arguments from selecting this overload.
 * @throws RaftError INVALID_ARGUMENT if an option is invalid, such as an initial state that is not plain data
 */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the number of type parameters matters
export function defineMachine<State, Command, Output, _OnlyInferred>(
  options: MachineOptions<State, Command, unknown> & Returning<State, Command, ApplyContext, Output>,
): ReducerMachine<State, Command, ResultOf<Output>>;
/**
 * Defines a machine with an explicit return type of its reducer, if the third type argument cannot be the result.
 * @throws RaftError INVALID_ARGUMENT if an option is invalid, such as an initial state that is not plain data
 */
export function defineMachine<State, Command, Output>(
  options: PeopleMachineOptions<State, Command, unknown> &
    Returning<State, Command, AuthoredContext, Output> &
    LastResort,
): PeopleMachine<State, Command, ResultOf<Output>>;
/**
 * Defines a machine with an explicit return type of its reducer, if the third type argument cannot be the result.
 * @throws RaftError INVALID_ARGUMENT if an option is invalid, such as an initial state that is not plain data
 */
export function defineMachine<State, Command, Output>(
  options: MachineOptions<State, Command, unknown> & Returning<State, Command, ApplyContext, Output> & LastResort,
): ReducerMachine<State, Command, ResultOf<Output>>;
/**
 * Repeats the ordinary signature, because compiler errors and `Parameters<typeof defineMachine>` use the last one.
 * @throws RaftError INVALID_ARGUMENT if an option is invalid, such as an initial state that is not plain data
 */
// oxlint-disable-next-line typescript/unified-signatures -- the order of the overloads matters
export function defineMachine<State, Command, Result = void>(
  options: MachineOptions<State, Command, Result>,
): ReducerMachine<State, Command, Result>;
export function defineMachine<State, Command, Result>(
  options: AnyOptions<State, Command, Result>,
): ReducerMachine<State, Command, Result> {
  const given = options as Partial<typeof options> | null | undefined;
  const isRelease = orInvalid(() => given?.fingerprint !== undefined, 'options cannot be read: ');
  return isRelease
    ? (defineRelease(options) as unknown as ReducerMachine<State, Command, Result>)
    : defineVersion(options);
}

function defineVersion<State, Command, Result>(
  options: AnyOptions<State, Command, Result>,
): Reducer<State, Command, Result> {
  const reducer = new Reducer(options);
  const { name, version } = reducer;
  // This reducer would also apply the commands of a missing version, and nothing records whether those ran in UTC.
  if (reducer.isUtc && (options.previous?.version ?? 0) !== version - 1) {
    throw invalid(
      `version ${version} of the machine ${name} has \`utc\`, so \`previous\` must be version ${version - 1}, which ` +
        'keeps the results of earlier commands. If `flotilla release` assigns the versions, delete `version` instead',
    );
  }
  return reducer;
}

function defineRelease(options: AnyOptions<unknown, unknown, unknown>): ReleaseMachine {
  validateOptions(options);
  const { previous, migrate, migrateCommand, revertCommand, merges = [], fingerprint, ...rules } = options;
  const first = previous === undefined ? [] : [{ previous, migrate, migrateCommand, revertCommand }];
  const steps = [...first, ...merges].map((step) => ({ ...step, previous: releaseOf(step.previous) }));
  return ReleaseMachine.define(fingerprint as Fingerprint, new Reducer(rules), steps, options);
}

/** Returns the release of a predecessor. One from another copy of Flotilla is defined again. */
function releaseOf(machine: MachineDefinition<unknown, unknown, unknown>): Release {
  if (machine instanceof ReleaseMachine) return machine.head;
  if (machine.fingerprint === undefined) return new Release(null, Reducer.adopt(machine), []);
  return defineRelease(machine.definedBy as AnyOptions<unknown, unknown, unknown>).head;
}
