/**
 * The contract of a replicated state machine: the same commands must change the state in the same way on every member.
 * Applications define a machine as a reducer (`reducer.ts`) or over raw bytes (`define-byte-machine.ts`).
 * `replicated-machine.ts` applies the log to the machine.
 */
import { type Random, seededRandom } from '../core/random.ts';
import type { Entry, Index, NodeId, Term } from '../core/types.ts';
import { integerInRange, orInvalid, text, validator, type Validator, type Validators } from '../arguments.ts';
import { RaftError } from '../errors.ts';
import type { Author, Role } from './author.ts';
import { isReservedVersion, reservedVersionMessage } from './log/disguises.ts';
import { anyVersion, isVersion } from './log/log-command.ts';
import type { Fingerprint, ReleaseClaim } from './releases/fingerprint.ts';
import { countDraw, currentSeal } from './environment/rules-scope.ts';
import type { GroupRegion, RunOptions, Seal } from './environment/seal.ts';
import type { DigestWork } from './snapshot/state-digest.ts';

/** The deterministic inputs of `apply` besides the state and the command. Identical on every member. */
export interface ApplyContext {
  /**
   * The log index of the command. Do not use it as an item's id: the optimistic state guesses it, and the guess can
   * become the index of another user's command. Let the caller put an id into the command.
   */
  readonly index: Index;
  readonly term: Term;
  /**
   * The group's monotonic clock in milliseconds, for expiry times. The leaders measure it, starting from the date of
   * the group's first command. It never runs backwards, and a browser's wrong wall clock does not speed it up. It
   * pauses while no member is online, so do not use it as a date. A server adds up to a day for the time that it had
   * the group closed, and `users.takeOver` can add up to 30 days.
   */
  readonly time: number;
  /**
   * The wall-clock time of the leader that accepted the command, in milliseconds since the Unix epoch. Use it for
   * display and calendar dates, never for durations: it can be wrong and can run backwards.
   */
  readonly wallTime: number;
  /**
   * The member id that the sending tab had at its first command; `'due'` for a scheduled command. It identifies neither
   * a tab nor a user: the id passes between the tabs of a browser, and the tab's `group.memberId` can change.
   */
  readonly proposer: NodeId;
  /**
   * The authenticated user who proposed the command (the current user in optimistic state). Undefined without `may`.
   * A scheduled command has an empty id and the role `server`.
   */
  readonly author?: Author | undefined;
  /** The machine version that the group runs; never newer than this code. */
  readonly version: number;
  /**
   * A deterministic random number generator, seeded from `index`, `term` and the group's own seed. Any user can
   * foresee its numbers through the optimistic state.
   */
  readonly random: Random;
  /** True for a scheduled command, which the machine's `due` has returned. Absent for a user's command. */
  readonly isDue?: boolean | undefined;
}

/** A scheduled command, as a machine's `due` returns it. */
export interface Due<Command> {
  /** The group time (`ApplyContext.time`) from which the command is due, in milliseconds. */
  readonly at: number;
  readonly command: Command;
}

/** What a machine has scheduled in its current state. */
export type NextDue =
  | { readonly kind: 'none' }
  | ({ readonly kind: 'scheduled' } & Due<Uint8Array>)
  | { readonly kind: 'failed'; readonly error: RaftError };

/** Supplies the commands of due entries. See `schedule.ts`. */
export interface DueSource {
  /** Returns what is scheduled, for a group that runs `version`. */
  next(version: number): NextDue;
  /**
   * Returns the command that a due entry applies, or null if none is due at its time.
   * @throws Error for a local fault, at which the member must halt
   */
  take(context: ApplyContext): Uint8Array | null;
  /** Records that the machine has rejected the command from `take`. */
  rejected(cause: unknown): void;
}

/** The `ApplyContext` of an access-controlled group, in which `author` is always set. */
export interface AuthoredContext extends ApplyContext {
  readonly author: Author;
}

interface CommandRules<State, Command> {
  /** Returns whether `author` may propose `command` in this state. Must be deterministic. */
  allows(state: State, command: Command, author: Author): boolean;
}

/**
 * The permission to propose commands. Readers and servers never have it. Among the other users, `editor` allows
 * everyone; any other role allows that role and owners; a function allows a command only by returning `true`.
 */
export type May<State, Command> = Role | CommandRules<State, Command>['allows'];

export const validateMay: Validator = validator("a function, or a role like 'editor'", (given) =>
  /^f|^s/.test(typeof given),
);

/**
 * Throws unless the machine's `may` rule allows `author` to propose `command`. Does nothing without an author, which
 * means that the group still runs a machine version without access control, or for a scheduled command.
 * @throws RaftError NOT_ALLOWED, or whatever `may` throws
 */
export function checkPermission<State, Command>(
  may: May<State, Command> | undefined,
  state: State,
  command: Command,
  { author, isDue }: ApplyContext,
): void {
  if (may === undefined || author === undefined || isDue) return;
  // `CommandPolicy.authorize` has already rejected commands from users with the reader or server role.
  const isAllowed: unknown =
    typeof may === 'function'
      ? may(state, command, author)
      : ['editor', author.role].includes(may) || author.role === 'owner';
  if (isAllowed === true) return;
  const reason =
    typeof may === 'function' ? 'the application does not allow you to do this' : `you need the ${may} role to do this`;
  throw new RaftError('NOT_ALLOWED', reason);
}

/** Ends the messages about problems that an edited reducer can cause. */
export const editHint = ' (to edit a reducer, use developmentMode)';

export const maxMachineNameLength = 128;

/** Accepts a reserved version with a warning, because released programs may have created groups with it. */
const validateVersion: Validator = (given, name) => {
  const version = integerInRange(1, anyVersion - 1)(given, name) as number;
  // oxlint-disable-next-line no-console, no-restricted-globals -- the call succeeds, so no error can report this
  if (isReservedVersion(version)) console.warn(`flotilla: ${reservedVersionMessage(version)}`);
  return given;
};

/** Validators for the options that all machines share. */
export const nameAndVersion: Validators<Pick<MachineDefinition<unknown, unknown, unknown>, 'name' | 'version'>> = {
  name: text(maxMachineNameLength),
  version: validateVersion,
};

/**
 * A replicated state machine, created by `defineMachine` or `defineByteMachine`. Each member uses it to create its own
 * instance of the state, and to encode and decode commands and results.
 */
export interface MachineDefinition<State, Command, Result> {
  /** Identifies the machine, in up to 128 characters. All members of a group must use the same name. */
  readonly name: string;
  /** The version of this code, from 1 to 65,534. No group can upgrade to 65,520 to 65,529. */
  readonly version: number;
  /** The fingerprint of this code, if `flotilla release` has generated the machine. */
  readonly fingerprint?: string | undefined;
  /** The state before the first command. */
  readonly initial: State;
  /** Returns whether the given version is known to use access control. Undefined if no version does. */
  readonly hasPeople?: ((version: number) => boolean) | undefined;
  /** Returns whether the given version is known to define `due`. Undefined if no version does. */
  readonly hasDue?: ((version: number) => boolean) | undefined;
  /**
   * Returns the command encoder for a group that runs `version`: that of the oldest known machine version that is at
   * least `version`. The result's `version` is the version for which it encodes commands.
   */
  forProposals(
    version: number,
  ): Pick<MachineDefinition<unknown, unknown, unknown>, 'version' | 'encode' | 'fingerprint'>;
  /**
   * Returns the function that converts encoded commands of one version to another; null if there is none. The function
   * throws for a command that has no equivalent in that version. Without this method, no command is converted.
   */
  conversion?(from: number, to: number): ((body: Uint8Array) => Uint8Array) | null;
  /**
   * Validates a command and returns the normalized command to propose.
   * @throws Error if the command is invalid
   */
  validate(command: unknown): Command;
  /**
   * Validates and encodes a command.
   * @throws Error if the command is invalid
   */
  encode(command: unknown): Uint8Array;
  /**
   * Decodes a command.
   * @param version the version that it was encoded for, if not this one; the command then has the form of that version
   * @throws Error for bytes that `encode` does not produce
   */
  decode(body: Uint8Array, version?: number): Command;
  /** Returns whether this code has the release that a command names. Defined only with a `fingerprint`. @internal */
  canDecode?(body: Uint8Array, version: number): boolean;
  /** Returns how a version is pinned. `fingerprint` tells the releases of two branches apart. @internal */
  pinningOf?(version: number, fingerprint?: Fingerprint | null): Pinning;
  /**
   * Returns the options that a seal records for a version; null if it records none. A machine without this method is
   * never sealed.
   * @internal
   */
  sealedOptionsOf?(version: number): RunOptions | null;
  /** Whether the rules follow `Seal.strictSince`. Those that a copy of 1.0.0-rc.3 has defined do not. @internal */
  readonly canBeStrict?: boolean;
  /** Returns a version's time zone and locale under the current seal; null if they are the host's. @internal */
  regionOf?(version: number): GroupRegion | null;
  /** Returns whether a version after `from`, up to `to`, is pinned. @internal */
  pinsUpgrade?(from: number, to: number, fingerprint?: Fingerprint | null): boolean;
  /** Decodes the result of a command. */
  decodeResult(value: Uint8Array): Result;
  /** Creates an instance in the initial state, for a group that runs `version` (at most this code's version). */
  create(version: number): MachineInstance<State, Result>;
  /**
   * Returns a `Restorer` that rebuilds an instance from a snapshot. Neither argument exceeds this code's version.
   * @param version the version that the group runs
   * @param form the `form` of the instance that wrote the snapshot
   * @param index the snapshot's log index, if it has one
   */
  restorer(version: number, form: number, index?: Index): Restorer<MachineInstance<State, Result>>;
  /** The options that defined this machine. Two machines with equal options run the same code. @internal */
  readonly definedBy?: object;
  /**
   * Calls `listener` after each edit of the code, which may change the state of every instance. Returns a function that
   * removes the listener. Defined only in development mode.
   * @internal
   */
  onEdit?(listener: () => void): () => void;
}

/** Whether a machine version is pinned itself, precedes a version that has `pinned: true`, or neither. */
export type Pinning = 'own' | 'inherited' | 'none';

/** One member's running instance of a state machine. */
export interface MachineInstance<State, Result> {
  /** The state, in the shape of this code's version. Referentially stable until it changes. */
  readonly state: State;
  /**
   * MIGRATION_FAILED while the state cannot be migrated to this code's version, in which case `state` is stale.
   * @internal
   */
  readonly stateError?: RaftError | null;
  /**
   * The local fault, such as a full disk or a missing machine version, for which `apply` has thrown. The member then
   * halts, because other members do not reject the command.
   * @internal
   */
  readonly failure?: RaftError | null;
  /** The machine version that determines the shape of the internal state and its snapshots. */
  readonly form: number;
  /** Applies a command. If it throws, the command is rejected and the state stays as it was. */
  apply(body: Uint8Array, context: ApplyContext): CommandResult<Result>;
  /** Returns the next scheduled command, encoded. Undefined unless the running version defines `due`. */
  readonly due?: ((version: number) => Due<Uint8Array> | null) | undefined;
  /** Replaces `due` in development mode, where the instance replays due entries itself. @internal */
  readonly schedule?: DueSource;
  /** In development mode, the instance of the application's code to which this one delegates. @internal */
  readonly inner?: MachineInstance<State, Result>;
  /** The approximate encoded size of a reducer's state, in constant time. @internal */
  readonly stateBytes?: number | undefined;
  /**
   * Returns a reducer's state in the shape of `form`, without running `migrate`. Undefined for other machines, and in
   * development mode.
   * @internal
   */
  plainState?(): unknown;
  /** Upgrades the instance to `version`, which this code must know. If it throws, nothing changes. */
  upgrade(version: number): void;
  /** Like `upgrade`, to the release that the log names. Defined only with a `fingerprint`. @internal */
  upgradeTo?(claim: ReleaseClaim): void;
  /** Returns the reason to halt before an entry with this claim, or null. Changes nothing. @internal */
  findMissingRelease?(claim: ReleaseClaim | null): RaftError | null;
  /** Whether the log has yet to name the release of the running version. See `ReleaseInstance`. @internal */
  readonly isUnidentified?: boolean;
  /** Starts the claimed release, if the instance is unidentified. Throws to reject the entry. @internal */
  identify?(claim: ReleaseClaim, hasAuthor: boolean): void;
  /** The machine's definition, with each version resolved to the release that this group has run. @internal */
  readonly line?: MachineDefinition<State, unknown, Result>;
  /**
   * Serializes the current state into sections. Commands that are applied later must not affect them.
   * @param index the snapshot's log index, if it has one
   */
  snapshot(index?: Index): Iterable<Uint8Array>;
  /**
   * Starts computing a checksum of the current state: an unsigned 32-bit integer that is equal on all members with an
   * equal state and `form`. If the method is omitted or returns null, states are not compared.
   */
  digest?(): DigestWork | null;
  /** Returns an independent copy of the instance. Omitted if the machine cannot be copied. */
  fork?(): MachineInstance<State, Result>;
}

/** Rebuilds a value incrementally from the sections of a snapshot, which are added in order. */
export interface Restorer<Restored> {
  /**
   * Adds the next section.
   * @throws Error if the section is invalid or out of order
   */
  add(section: Uint8Array): void;
  /**
   * Finishes restoring and returns the result.
   * @throws Error if the snapshot is incomplete
   */
  end(): Restored;
}

/** The result of a command, and its encoded form for the replicated state. */
export interface CommandResult<Result> {
  readonly result: Result;
  readonly value: Uint8Array;
}

/** Whether a command was applied, or rejected with a reason. */
export type CommandOutcome<Result> =
  | { readonly kind: 'applied'; readonly result: Result }
  /** `cause` is the error that was thrown on this member. It is absent if the outcome was read from a snapshot. */
  | {
      readonly kind: 'rejected';
      readonly reason: string;
      readonly cause?: unknown;
      /** True if the command was rejected because its author lacks permission. */
      readonly isForbidden?: boolean;
    };

/**
 * Validates a command before it is proposed. Returns the command with any defaults added by the machine's schema.
 * @throws RaftError INVALID_ARGUMENT
 */
export function validateCommand<Command>(
  machine: MachineDefinition<unknown, Command, unknown>,
  command: unknown,
): Command {
  validateMachine(machine, 'machine');
  return orInvalid(() => machine.validate(command), `invalid command for the machine ${machine.name}: `);
}

const methods = ['forProposals', 'validate', 'encode', 'decode', 'decodeResult', 'create', 'restorer'] as const;

export const validateMachine: Validator = validator('the result of defineMachine', (given) => {
  const machine = given as MachineDefinition<unknown, unknown, unknown>;
  const isNamed = typeof machine.name === 'string' && isVersion(machine.version);
  return isNamed && methods.every((method) => typeof machine[method] === 'function');
});

/** The fields of `ApplyContext` that come from a command's log entry: all except `version` and `random`. */
export type LogPosition = Omit<ApplyContext, 'version' | 'random'>;

/** Returns the seed of `context.random` for the command at this log index and term. It is a stored format. */
export function randomSeedAt(index: Index, term: Term, seal: Pick<Seal, 'seed'> | null): readonly number[] {
  return [index ^ Math.imul(term, 0x9e3779b9), ...(seal?.seed ?? [])];
}

/** Returns the random number generator for the command at this log index and term, under the current seal. */
export function randomAt(index: Index, term: Term): Random {
  const stream = seededRandom(...randomSeedAt(index, term, currentSeal() ?? null));
  return {
    below(bound) {
      countDraw();
      return stream.below(bound);
    },
  };
}

/** The `ApplyContext` of a committed command. `random` is created lazily, because most commands do not use it. */
export class CommandContext implements ApplyContext {
  readonly index: Index;
  readonly term: Term;
  readonly time: number;
  readonly wallTime: number;
  readonly proposer: NodeId;
  readonly version: number;
  readonly author: Author | undefined;
  /** Not a property of a user's command, because a reducer may copy its context into the state. */
  declare readonly isDue?: boolean;
  #random: Random | null = null;

  constructor(
    { index, term }: Pick<Entry, 'index' | 'term'>,
    time: number,
    wallTime: number,
    proposer: NodeId,
    version: number,
    author?: Author,
    isDue?: boolean,
  ) {
    this.index = index;
    this.term = term;
    this.time = time;
    this.wallTime = wallTime;
    this.proposer = proposer;
    this.version = version;
    this.author = author;
    if (isDue) this.isDue = true;
  }

  get random(): Random {
    this.#random ??= randomAt(this.index, this.term);
    return this.#random;
  }
}

/** Copies a context for a trial or a replay. The copy has its own `random`, which starts from the seed. */
export function copyContext(
  context: Omit<ApplyContext, 'random'>,
  author: Author | undefined = context.author,
): ApplyContext {
  const { time, wallTime, proposer, version, isDue } = context;
  return new CommandContext(context, time, wallTime, proposer, version, author, isDue);
}

/** Returns whether `defineMachine` has made a definition. @internal */
export const isReducer = (definition: object): boolean => 'apply' in definition;
