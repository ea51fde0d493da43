/** The types of the options and the results of `defineMachine` (`reducer.ts`). */
import type { ApplyContext, AuthoredContext, Due, MachineDefinition, May } from '../machine.ts';
import type { CommandSchema } from './schema.ts';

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
  /** Enables access control: see `PeopleMachineOptions`, and `docs/guides/access-control.md` in this package. */
  readonly may?: undefined;
  /**
   * Whether the clocks and `Math.random` follow from the log entry while a command is applied or predicted, also inside
   * packages. The clocks show `context.wallTime`, the numbers are predictable, and the random functions of `crypto`
   * throw. `initial` and `due` are never pinned. An explicit `true` also pins `Date` and `Math.random` in the commands
   * from before a group's seal. Change it in a deployed machine only in a new release or version. Default: true.
   */
  readonly pinned?: boolean;
  /**
   * Chooses the default time zone and locale of this version's schema and functions, also inside packages: UTC and
   * `en-US` if true, and each member's own if false. It does not cover `initial`, or earlier versions. Change it in a
   * deployed machine only in a new release, or in the next `version` with `previous`. Default: those of the group,
   * `group.region`.
   */
  readonly utc?: boolean;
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
   * `previous`, a member halts at a command of an earlier version, and cannot propose commands before the upgrade. Only
   * commands from before the group had strict rules reach this version's `apply`, which must then give the same results
   * as the old code did (check `context.version`).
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

export interface AnyOptions<State, Command, Result> extends Omit<MachineOptions<State, Command, Result>, 'may'> {
  readonly may?: May<State, Command> | undefined;
}
