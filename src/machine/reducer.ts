/**
 * `defineMachine`: state machines written as reducers over plain data. A reducer takes a state and a command, and
 * returns the next state and a result.
 *
 * The internal state has the shape of the machine version that the group runs, even if this code is newer, so that
 * every member writes the same snapshot. The state is migrated when an upgrade entry is applied.
 */
import { validateFunction, anything, callOptions, invalid, orInvalid, validator } from '../arguments.ts';
import { recognizeAcrossCopies, registerClass } from '../copies.ts';
import { encode } from '../encoding/msgpack.ts';
import type { RaftError } from '../errors.ts';
import { chain, type Conversion, toConversion } from './command-conversion.ts';
import { isExhaustion } from './committed-command.ts';
import { migrationFailed, releaseRequired } from './group-version.ts';
import {
  validateMay,
  type ApplyContext,
  type AuthoredContext,
  checkPermission,
  type CommandResult,
  type Due,
  type MachineDefinition,
  type MachineInstance,
  type May,
  nameAndVersion,
  type Restorer,
} from './machine.ts';
import { type MigratedView, viewOf } from './migrated-view.ts';
import { MissingVersion } from './missing-version.ts';
import {
  canonical,
  canonicalInitial,
  canonicalMixed,
  decodeBounded,
  decodePlain,
  encodeBounded,
} from './plain-data.ts';
import {
  type Fingerprint,
  isEmptyTag,
  isFingerprint,
  type ReleaseClaim,
  taggedRelease,
} from './releases/fingerprint.ts';
import { ReleaseMachine } from './releases/release-machine.ts';
import { Release } from './releases/release.ts';
import { encodeDue } from './schedule.ts';
import { sectionsOf, StateReader } from './state-chunks.ts';
import { type DigestWork, StateHasher } from './state-digest.ts';
import { validateSchema, type CommandSchema, parse, parseUnchanged } from './schema.ts';

type Literals = '' | 0 | boolean | readonly [Literals?, ...Literals[]] | { readonly [key: string]: Literals };

/**
 * No value has this type. TypeScript checks `due` before it has inferred the machine's commands, and without this hint
 * would widen `{ op: 'close' }` to `{ op: string }`.
 */
interface LiteralHint extends Due<Literals> {
  readonly hint: never;
}

/**
 * The same type as `Command`. The second member is `never` once `Command` is known. Until then, it keeps TypeScript
 * from widening the literals that `migrateCommand` returns.
 */
type Migrated<Command> = NoInfer<Command> | (NoInfer<Command> & ([Command] extends [unknown] ? never : Literals));

/** The return value of a reducer. */
export interface Applied<State, Result> {
  readonly state: State;
  readonly result: Result;
}

/**
 * The definition of a machine. State, commands and results are plain data: JSON values, byte arrays and dates. The
 * state can also contain `Table` objects.
 */
export interface MachineOptions<State, Command, Result> {
  /** Identifies the machine, in up to 128 characters. All members of a group must use the same name. */
  readonly name: string;
  /**
   * The machine version, at most 65,534 and not 65,520 to 65,529. Increment it whenever the behavior changes. Default:
   * 1.
   */
  readonly version?: number;
  /** The state before the first command. */
  readonly initial: State;
  /**
   * A synchronous Standard Schema (Zod, Valibot, ArkType, ...) that validates each command before it is proposed, and
   * again before it is applied. Defaults added by the schema become part of the command.
   */
  readonly command?: CommandSchema<Command>;
  /**
   * The reducer: returns the next state and a result for the proposer. It must be deterministic and must not mutate its
   * arguments. If it throws, the command is rejected on every member and the state is unchanged.
   */
  apply(state: State, command: Command, context: ApplyContext): Applied<State, Result>;
  readonly may?: undefined;
  /**
   * Returns the next scheduled command and its time, or null if there is none. The group applies it once, with
   * `context.isDue`, when `context.time` has reached `at`. It must be deterministic, and the command must change what
   * is due.
   * @param version the machine version that the group runs. It can be an earlier one only without `previous`.
   */
  due?(state: NoInfer<State>, version: number): Due<NoInfer<Command>> | LiteralHint | null | undefined;
  /**
   * Migrates a state from an earlier version. Called when the group upgrades, for older snapshots that `previous` does
   * not cover, and to compute `group.state` while the group still runs `previous`. If omitted, the state's shape must
   * be unchanged.
   */
  migrate?(state: unknown, fromVersion: number): State;
  /**
   * Converts a command of an earlier version to this one: a command that was in flight, or in an outbox, when the group
   * upgraded. If this function throws or returns undefined, the command fails with COMMAND_OUTDATED.
   *
   * If the function is omitted, the command fails too, except in two cases in which it is used unchanged. Either
   * neither `previous` nor `migrate` is defined. Or `revertCommand` is omitted too, and this version and `previous`
   * share `apply` or both have a `command` schema. This version's schema must still accept the command.
   */
  migrateCommand?(command: unknown, fromVersion: number): Migrated<Command> | undefined;
  /**
   * Converts a command of this version to one of `previous`, so that this code can write before the group upgrades. The
   * proposal then resolves with the result of `previous`. If this function throws or returns undefined, the command
   * waits a few seconds for an upgrade, and then fails with VERSION_NOT_IN_FORCE.
   *
   * If the function is omitted, the command fails in the same way, with one exception. It is sent unchanged if
   * `migrateCommand` is omitted too, both versions share `apply` or both have a `command` schema, and `previous`
   * accepts the command.
   */
  revertCommand?(command: NoInfer<Command>, toVersion: number): unknown;
  /**
   * The definition of the preceding version. It applies the commands until the group upgrades to this version. Without
   * `previous`, this version's `apply` also receives the commands of earlier versions, and must give the same results
   * as the old code did (check `context.version`). This code then cannot propose commands before the upgrade.
   */
  readonly previous?: MachineDefinition<unknown, unknown, unknown>;
  /**
   * Ten hexadecimal digits that identify this code and its predecessors. `flotilla release` writes this option; do not
   * set it by hand. Groups record the fingerprint, and code that lacks their release halts with UPGRADE_REQUIRED before
   * its reducer runs. The version must be at least 1001. An omitted `migrateCommand` then keeps each command, and an
   * omitted `revertCommand` keeps those that `previous` has a schema for, and that `migrateCommand` gives back.
   */
  readonly fingerprint?: string;
  /** Further predecessors, each with its conversions, which join deployed branches. `flotilla release` writes this. */
  readonly merges?: readonly MergedBranch[];
}

/** A further predecessor of a machine with a `fingerprint`. `MachineOptions` describes the fields. */
export interface MergedBranch {
  readonly previous: MachineDefinition<unknown, unknown, unknown>;
  migrate?(state: unknown, fromVersion: number): unknown;
  migrateCommand?(command: unknown, fromVersion: number): unknown;
  revertCommand?(command: unknown, toVersion: number): unknown;
}

/** Options of `defineMachine` for an access-controlled group, whose users have roles. */
export interface PeopleMachineOptions<State, Command, Result> extends Omit<
  MachineOptions<State, Command, Result>,
  'apply' | 'may'
> {
  /** Enables access control and defines who may propose commands. All later versions must define it too. */
  readonly may: May<State, Command>;
  /**
   * The reducer, with the authenticated user in `context.author`. If an earlier version had no `may`, pass that version
   * as `previous`, because its commands have no author.
   */
  apply(state: State, command: Command, context: AuthoredContext): Applied<State, Result>;
}

/** The options of `defineMachine` whose types follow from `previous`. `MachineOptions` describes them in full. */
export interface MigrationOptions<
  State = unknown,
  Command = unknown,
  PreviousState = unknown,
  PreviousCommand = unknown,
> {
  /** The definition of the preceding version. It applies the commands until the group upgrades to this version. */
  readonly previous: MachineDefinition<PreviousState, PreviousCommand, unknown>;
  /** Converts a state of `previous` to this version. If omitted, the state's shape must be unchanged. */
  migrate?(state: NoInfer<PreviousState>, fromVersion: number): State;
  /** Converts a pending command of `previous`. If it throws or returns undefined, that fails with COMMAND_OUTDATED. */
  migrateCommand?(command: NoInfer<PreviousCommand>, fromVersion: number): Migrated<Command> | undefined;
}

/** A machine whose reducer you can call, for example in a test. */
export interface ReducerMachine<State, Command, Result> extends MachineDefinition<State, Command, Result> {
  /** The reducer passed to `defineMachine`. Calling it directly skips validation and freezing. */
  apply(state: State, command: Command, context: ApplyContext): Applied<State, Result>;
}

/** A `ReducerMachine` for an access-controlled group. */
export interface PeopleMachine<State, Command, Result> extends MachineDefinition<State, Command, Result> {
  apply(state: State, command: Command, context: AuthoredContext): Applied<State, Result>;
}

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

const noData = new Uint8Array(0);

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
  const isRelease = (options as Partial<typeof options> | null | undefined)?.fingerprint !== undefined;
  return isRelease
    ? (defineRelease(options) as unknown as ReducerMachine<State, Command, Result>)
    : new Reducer(options);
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

interface AnyOptions<State, Command, Result> extends Omit<MachineOptions<State, Command, Result>, 'may'> {
  readonly may?: May<State, Command> | undefined;
}

class Reducer<State, Command, Result> implements ReducerMachine<State, Command, Result> {
  readonly name: string;
  readonly version: number;
  readonly initial: State;
  readonly hasPeople: MachineDefinition<State, Command, Result>['hasPeople'];
  readonly hasDue: MachineDefinition<State, Command, Result>['hasDue'];
  readonly #options: AnyOptions<State, Command, Result>;
  readonly #previous: Reducer<unknown, unknown, unknown> | null;
  /**
   * Makes the output of this version's code canonical. It accepts the tables of another copy of Flotilla only if the
   * definition itself mixes copies. Releases before 0.5 refuse such a definition, and in any other machine reject a
   * command that creates such a table, so accepting that command would make old and new tabs diverge.
   */
  readonly canonical: typeof canonical;

  static {
    recognizeAcrossCopies(this, 'Reducer');
  }

  /** @param isAdopted whether another copy of Flotilla has defined the machine */
  constructor(options: AnyOptions<State, Command, Result>, isAdopted = false) {
    const { name, version = 1, initial, previous, may, merges } = validateOptions(options);
    if (merges !== undefined || previous?.fingerprint !== undefined) {
      throw invalid(
        `version ${version} of the machine ${name} follows a release: generate it with \`flotilla release\``,
      );
    }
    if (previous !== undefined && (previous.name !== name || previous.version >= version)) {
      const was = `${previous.name}, version ${previous.version}`;
      throw invalid(`\`previous\` (${was}) is not an earlier version of the machine ${name}, version ${version}`);
    }
    if (previous === undefined && options.revertCommand !== undefined) {
      throw invalid(`\`revertCommand\` of the machine ${name} needs \`previous\`, which applies the reverted commands`);
    }
    if (may !== undefined) {
      this.hasPeople = (running) => running >= version || previous?.hasPeople?.(running) === true;
    } else if (previous?.hasPeople !== undefined) {
      throw invalid(
        `version ${version} of the machine ${name} must define \`may\`, because version ${previous.version} does`,
      );
    }
    if (options.due !== undefined || previous?.hasDue !== undefined) {
      this.hasDue = (running) => {
        const machine = this.forProposals(running);
        return machine.version <= running && machine.definesDue;
      };
    }
    this.name = name;
    this.version = version;
    this.#options = options;
    this.#previous = previous === undefined ? null : Reducer.adopt(previous);
    const mixesCopies = isAdopted || this.#previous?.canonical === canonicalMixed;
    const accepted = mixesCopies ? null : tryCanonical(initial);
    this.canonical = accepted === null ? canonicalMixed : canonical;
    const problem = `invalid initial state of the machine ${name}: `;
    this.initial = accepted === null ? orInvalid(() => canonicalInitial(initial, 'mixed'), problem) : accepted.state;
  }

  /** Returns `machine`, defined again if it belongs to another copy, whose private fields are unreadable. */
  static adopt(machine: MachineDefinition<unknown, unknown, unknown>): Reducer<unknown, unknown, unknown> {
    if (#options in machine) return machine;
    return new Reducer(machine.definedBy as AnyOptions<unknown, unknown, unknown>, true);
  }

  get definedBy(): object {
    return this.#options;
  }

  get may(): May<State, Command> | undefined {
    return this.#options.may;
  }

  apply(state: State, command: Command, context: ApplyContext): Applied<State, Result> {
    return this.#options.apply(state, command, context);
  }

  get hasSchema(): boolean {
    return this.#options.command !== undefined;
  }

  get definesDue(): boolean {
    return this.#options.due !== undefined;
  }

  dueIn(state: State, version: number): Due<Uint8Array> | null {
    return encodeDue<unknown>(this.#options.due?.(state, version), (command) => this.encode(command));
  }

  validate(command: unknown): Command {
    const { command: schema } = this.#options;
    if (schema === undefined) return command as Command;
    const parsed = parse(schema, command);
    // Every member validates the schema's output again when it applies the command. Fail now, at the proposer, if that
    // would change it.
    if (parsed !== command) parseUnchanged(schema, parsed);
    return parsed;
  }

  encode(command: unknown): Uint8Array {
    return encodeBounded(this.validate(command));
  }

  decode(body: Uint8Array, version: number = this.version): Command {
    const machine = this.forProposals(version);
    if (machine !== this) return machine.decode(body) as Command;
    const { command: schema } = this.#options;
    const command = decodeBounded(body);
    return schema === undefined ? (command as Command) : parseUnchanged(schema, command);
  }

  decodeResult(value: Uint8Array): Result {
    return (value.byteLength === 0 ? undefined : decodePlain(value)) as Result;
  }

  /**
   * Returns the oldest machine in the `previous` chain whose version is at least `version`, or this machine if there is
   * none.
   */
  forProposals(version: number): Reducer<unknown, unknown, unknown> {
    const previous = this.#previous;
    return previous === null || previous.version < version ? this : previous.forProposals(version);
  }

  conversion(from: number, to: number): Conversion<Uint8Array> | null {
    const source = this.forProposals(from);
    const target = this.forProposals(to);
    if (target.version !== to || from > this.version) return null;
    const convert = from < to ? target.#migrationFrom(from) : source.version === from ? source.#reversionTo(to) : null;
    const decode = (body: Uint8Array): unknown => (source.version === from ? source.decode(body) : decodeBounded(body));
    return convert && ((body) => target.encode(convert(decode(body))));
  }

  /**
   * Returns the conversion of commands from the earlier version `from` to this one, through each version in between;
   * null if a step is missing.
   */
  #migrationFrom(from: number): Conversion | null {
    const previous = this.#previous;
    if (previous !== null && previous.version > from) {
      return chain(previous.#migrationFrom(from), this.#migrationFrom(previous.version));
    }
    const { migrateCommand, migrate } = this.#options;
    if (migrateCommand !== undefined) return toConversion<unknown>(migrateCommand, from);
    // Without `previous` and `migrate`, `apply` is documented to handle the commands of earlier versions.
    if (previous === null) return migrate === undefined ? (command) => command : null;
    return previous.version === from ? this.#identityConversion(previous, this) : null;
  }

  /**
   * Returns the conversion of commands from this version back to version `to` in the `previous` chain; null if a step
   * is missing.
   */
  #reversionTo(to: number): Conversion | null {
    const previous = this.#previous;
    if (previous === null) return null;
    const { revertCommand } = this.#options as AnyOptions<unknown, unknown, unknown>;
    const step = revertCommand
      ? toConversion(revertCommand, previous.version)
      : this.#identityConversion(previous, previous);
    return previous.version === to ? step : chain(step, previous.#reversionTo(to));
  }

  /**
   * Returns an identity conversion between `previous` and this version if both understand the same commands: they share
   * `apply`, or both have a schema. The schema of `target`, if any, must accept each command unchanged. Returns null
   * otherwise, and also if this version defines `migrateCommand` or `revertCommand`, which declares that the commands
   * differ.
   */
  #identityConversion(
    previous: Reducer<unknown, unknown, unknown>,
    target: Reducer<unknown, unknown, unknown>,
  ): Conversion | null {
    const own = this.#options;
    const earlier = previous.#options;
    const { command: schema } = target.#options;
    if (own.migrateCommand !== undefined || own.revertCommand !== undefined) return null;
    if (own.apply !== earlier.apply && (own.command === undefined || earlier.command === undefined)) return null;
    return (command) => (schema === undefined ? command : parseUnchanged(schema, command));
  }

  /** Migrates a state from version `from` to this version, through each version in between. */
  migrate(state: unknown, from: number): State {
    if (from === this.version) return state as State;
    const previous = this.#previous;
    if (previous !== null && previous.version > from)
      return this.migrate(previous.migrate(state, from), previous.version);
    return this.#options.migrate === undefined ? (state as State) : this.canonical(this.#options.migrate(state, from));
  }

  create(version: number): ReducerInstance<State, Command, Result> {
    const running = this.forProposals(version);
    return new ReducerInstance(this, running, running.initial);
  }

  instanceWith(state: State): ReducerInstance<State, Command, Result> {
    return new ReducerInstance(this, this, state);
  }

  restorer(version: number, form: number): Restorer<ReducerInstance<State, Command, Result>> {
    const reader = new StateReader();
    return {
      add: (section) => {
        const fingerprint = taggedRelease(section);
        if (fingerprint !== null || isEmptyTag(section)) throw releaseRequired(version, fingerprint ?? undefined);
        reader.add(section);
      },
      end: () => {
        const running = this.forProposals(Math.max(version, form));
        const state = reader.end();
        try {
          return new ReducerInstance(this, running, running.migrate(state, form));
        } catch (cause) {
          throw isExhaustion(cause) ? cause : migrationFailed(form, running.version, cause);
        }
      },
    };
  }
}

/** Returns the canonical form of a state, or null if `canonical` refuses it. */
function tryCanonical<State>(state: State): { readonly state: State } | null {
  try {
    return { state: canonicalInitial(state, 'computed') };
  } catch {
    return null;
  }
}

class ReducerInstance<State, Command, Result> implements MachineInstance<State, Result> {
  readonly #newest: Reducer<State, Command, Result>;
  #running: Reducer<unknown, unknown, unknown>;
  #state: unknown;
  #view: MigratedView<State>;
  #missing: MissingVersion | null = null;
  failure: RaftError | null = null;

  static {
    registerClass(this, 'ReducerInstance');
  }

  constructor(newest: Reducer<State, Command, Result>, running: Reducer<unknown, unknown, unknown>, state: unknown) {
    this.#newest = newest;
    this.#running = running;
    this.#state = state;
    this.#view = { of: newest.initial, state: newest.initial, error: null };
  }

  get form(): number {
    return this.#running.version;
  }

  /** The state in the shape of this code's version, migrated on demand if the group runs an older version. */
  get state(): State {
    if (this.#running.version === this.#newest.version) return this.#state as State;
    this.#updateView();
    return this.#view.state;
  }

  get stateError(): RaftError | null {
    if (this.#running.version === this.#newest.version) return null;
    this.#updateView();
    return this.#view.error;
  }

  #updateView(): void {
    this.#view = viewOf(this.#view, this.#state, this.form, this.#newest);
  }

  apply(body: Uint8Array, context: ApplyContext): CommandResult<Result> {
    // A scheduled command comes from this code, whichever version the group runs.
    if (context.version >= this.form || context.isDue) return this.#apply(body, context);
    this.#missing ??= new MissingVersion(this.#running);
    this.failure = this.#missing.checkCommand(this.#state, body, context);
    if (this.failure !== null) throw this.failure;
    try {
      return this.#apply(body, context);
    } catch (cause) {
      this.failure = this.#missing.checkRejection(this.#state, body, context, cause);
      throw cause;
    }
  }

  #apply(body: Uint8Array, context: ApplyContext): CommandResult<Result> {
    const running = this.#running;
    const command = running.decode(body);
    checkPermission(running.may, this.#state, command, context);
    const applied = running.apply(this.#state, command, context);
    if (applied.state === undefined) throw new Error('the machine must return { state, result }, synchronously');
    const state = running.canonical(applied.state);
    const result = running.canonical(applied.result);
    const value = result === undefined ? noData : encode(result);
    this.#state = state;
    return { result: result as Result, value };
  }

  get due(): MachineInstance<State, Result>['due'] {
    return this.#running.definesDue ? (version) => this.#running.dueIn(this.#state, version) : undefined;
  }

  /** Halts code without fingerprints, whose version may be that of a release, where such a release starts (C21). */
  findMissingRelease(claim: ReleaseClaim | null): RaftError | null {
    if (!claim?.fingerprint || !(claim.isUpgrade || this.#state === this.#running.initial)) return null;
    return releaseRequired(claim.version, claim.fingerprint);
  }

  upgrade(version: number): void {
    const next = this.#newest.forProposals(version);
    if (next.version <= this.form) return;
    this.#state = next.migrate(this.#state, this.form);
    this.#running = next;
    this.#missing = null;
  }

  snapshot(): Iterable<Uint8Array> {
    return sectionsOf(this.#state);
  }

  digest(): DigestWork {
    return new StateHasher(this.#state);
  }

  /** Returns an independent instance. States are immutable, so it shares the current state instead of copying it. */
  fork(): ReducerInstance<State, Command, Result> {
    const copy = new ReducerInstance(this.#newest, this.#running, this.#state);
    copy.#view = this.#view;
    return copy;
  }
}

const validatePrevious = validator(
  'the result of defineMachine',
  (given) => given instanceof Reducer || isFingerprint((given as { fingerprint?: unknown } | null)?.fingerprint),
);
const conversionValidators = {
  migrate: validateFunction,
  migrateCommand: validateFunction,
  revertCommand: validateFunction,
};
const validateBranch = callOptions<MergedBranch>({ previous: validatePrevious, ...conversionValidators }, 'previous');

const validateOptions = callOptions<AnyOptions<unknown, unknown, unknown>>(
  {
    ...nameAndVersion,
    initial: anything,
    command: validateSchema,
    apply: validateFunction,
    due: validateFunction,
    ...conversionValidators,
    may: validateMay,
    previous: validatePrevious,
    fingerprint: validator('ten hexadecimal digits', isFingerprint),
    merges: (given, name) => {
      validator('an array', Array.isArray)(given, name);
      for (const [i, branch] of (given as unknown[]).entries()) validateBranch(branch, `${name}[${i}]`);
      return given;
    },
  },
  'name',
  'apply',
);
