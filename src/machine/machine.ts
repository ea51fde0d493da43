/**
 * The contract of a replicated state machine: a state that the same commands change in the same way on every member.
 * Authors write machines as reducers (`reducer.ts`) or over bytes (`define-byte-machine.ts`); `replicated-machine.ts`
 * applies the log to them.
 */
import { type Random, seededRandom } from '../core/random.ts';
import type { Entry, Index, NodeId, Term } from '../core/types.ts';
import { orInvalid, reader, type Reader, type Readers, text, whole } from '../arguments.ts';
import { RaftError } from '../errors.ts';
import type { Author } from '../people/records.ts';
import type { Role } from '../people/rules.ts';
import { anyVersion, isVersion } from './log-command.ts';
import type { DigestWork } from './state-digest.ts';

/** The deterministic inputs of `apply` besides the state and the command. Identical on every member. */
export interface ApplyContext {
  /** The log index of the command. */
  readonly index: Index;
  readonly term: Term;
  /**
   * For expiry times: milliseconds measured by the group's leaders, counted from the date of its first command. It
   * never goes back, and never runs ahead of real time, even if a wall clock is wrong. It stands still while no member
   * is online, so do not use it as a date.
   */
  readonly time: number;
  /**
   * For dates that people read, never for expiry times: milliseconds since 1970 on the wall clock of the leader that
   * accepted the command. It may be wrong, and may go back.
   */
  readonly wallTime: number;
  /** The member that proposed the command. */
  readonly proposer: NodeId;
  /**
   * The authenticated user who proposed the command (the current user in optimistic state). Undefined without `may`.
   */
  readonly author?: Author | undefined;
  /** The machine version that the group runs; never newer than this code. */
  readonly version: number;
  /** Random numbers from a seed that depends on the position in the log. */
  readonly random: Random;
}

/** The `ApplyContext` of an access-controlled group, in which `author` is always set. */
export interface AuthoredContext extends ApplyContext {
  readonly author: Author;
}

interface CommandRules<State, Command> {
  /** Whether the author may propose this command now. It must depend on its arguments only. */
  allows(state: State, command: Command, author: Author): boolean;
}

/**
 * The permission to propose commands. `editor` allows all users except readers and servers; any other role allows that
 * role and owners; a function allows a command only by returning `true`.
 */
export type May<State, Command> = Role | CommandRules<State, Command>['allows'];

export const aMay: Reader = reader("a function, or a role like 'editor'", (given) => /^f|^s/.test(typeof given));

/**
 * Without an author, the group has no people yet: it runs an earlier version.
 * @throws RaftError NOT_ALLOWED, or what `may` throws
 */
export function checkRight<State, Command>(
  may: May<State, Command> | undefined,
  state: State,
  command: Command,
  author: Author | undefined,
): void {
  if (may === undefined || author === undefined) return;
  // The library has refused readers and servers already.
  const isAllowed: unknown =
    typeof may === 'function'
      ? may(state, command, author)
      : ['editor', author.role].includes(may) || author.role === 'owner';
  if (isAllowed === true) return;
  const reason =
    typeof may === 'function' ? 'the application does not allow you to do this' : `this takes the role ${may}`;
  throw new RaftError('NOT_ALLOWED', reason);
}

export const maxMachineNameLength = 128;

/** Readers for the options that all machines share. */
export const nameAndVersion: Readers<Pick<MachineDefinition<unknown, unknown, unknown>, 'name' | 'version'>> = {
  name: text(maxMachineNameLength),
  version: whole(1, anyVersion - 1),
};

/**
 * A replicated state machine, created by `defineMachine` or `defineByteMachine`. The member creates an instance for its
 * state, and encodes and decodes commands and results here.
 */
export interface MachineDefinition<State, Command, Result> {
  /** Identifies the machine, in up to 128 characters. All members of a group must use the same name. */
  readonly name: string;
  /** The version of this code, from 1 to 65,534. */
  readonly version: number;
  /** The state before the first command. */
  readonly initial: State;
  /** Returns whether the given version uses access control. Undefined if no version does. */
  readonly hasPeople?: ((version: number) => boolean) | undefined;
  /**
   * Returns the encoder of commands for a group that runs `version`: the oldest known version that is not older. Its
   * own `version` says which version its commands are for.
   */
  forProposals(version: number): Pick<MachineDefinition<unknown, unknown, unknown>, 'version' | 'encode'>;
  /**
   * Returns the function that converts encoded commands of one version to another; null if there is none. The function
   * throws for a command that has no equivalent in that version. Without this method, no command is converted.
   */
  conversion?(from: number, to: number): ((body: Uint8Array) => Uint8Array) | null;
  /**
   * Checks a command and returns the one to propose instead.
   * @throws TypeError for a command that this machine does not accept
   */
  validate(command: unknown): Command;
  /**
   * Checks and encodes a command.
   * @throws TypeError or another Error for a command that this machine does not accept
   */
  encode(command: unknown): Uint8Array;
  /**
   * Decodes a command.
   * @param version the version that it was encoded for, if not this one; the command then has the form of that version
   * @throws Error for bytes that `encode` does not produce
   */
  decode(body: Uint8Array, version?: number): Command;
  /** Decodes the result of a command. */
  decodeResult(value: Uint8Array): Result;
  /** The state before the first command in a group that runs `version`, which is not newer than this code. */
  create(version: number): MachineInstance<State, Result>;
  /**
   * Restores a state from its snapshot.
   * @param version the version that the group runs
   * @param form the `form` of the instance that wrote the snapshot; neither is newer than this code
   */
  restorer(version: number, form: number): Restorer<MachineInstance<State, Result>>;
}

/** The state of one member. */
export interface MachineInstance<State, Result> {
  /** The state in the form of this code. The same object until it changes. */
  readonly state: State;
  /** MIGRATION_FAILED while the state cannot be converted to the form of this code; `state` is stale then. */
  readonly stateError?: RaftError | null;
  /** The version whose form the state and its snapshots have. */
  readonly form: number;
  /** Applies a command. If it throws, the command is rejected and the state stays as it was. */
  apply(body: Uint8Array, context: ApplyContext): CommandResult<Result>;
  /** Moves to `version`, which the group runs from here on and this code knows. If it throws, nothing changes. */
  upgrade(version: number): void;
  /** The current state, in sections. Commands that are applied later must not change them. */
  snapshot(): Iterable<Uint8Array>;
  /**
   * Begins the digest of the current state: a whole number below 2 ** 32, the same on every member that has an equal
   * state of the same `form`. Left out, or null, if the machine has none: its members are not compared.
   */
  digest?(): DigestWork | null;
  /** An independent copy. Left out if the machine cannot be copied. */
  fork?(): MachineInstance<State, Result>;
}

/** Takes the sections of a snapshot in their order, each when it has been read. */
export interface Restorer<Restored> {
  /** @throws Error for a section that is not the next one of a snapshot */
  add(section: Uint8Array): void;
  /** @throws Error if the sections before are not a whole snapshot */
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
  /** `cause` is the error that the machine threw, if the command was applied on this member. */
  | {
      readonly kind: 'rejected';
      readonly reason: string;
      readonly cause?: unknown;
      /** The person has no right to do that. */
      readonly isForbidden?: boolean;
    };

/**
 * Checks a command before it is proposed, and returns the one to propose: the machine's schema may add defaults.
 * @throws RaftError INVALID_ARGUMENT
 */
export function validateCommand<Command>(
  machine: MachineDefinition<unknown, Command, unknown>,
  command: unknown,
): Command {
  aMachine(machine, 'machine');
  return orInvalid(() => machine.validate(command), `the machine ${machine.name} refuses the command: `);
}

const methods = ['forProposals', 'validate', 'encode', 'decode', 'decodeResult', 'create', 'restorer'] as const;

export const aMachine: Reader = reader('the result of defineMachine', (given) => {
  const machine = given as MachineDefinition<unknown, unknown, unknown>;
  const isNamed = typeof machine.name === 'string' && isVersion(machine.version);
  return isNamed && methods.every((method) => typeof machine[method] === 'function');
});

/** The context but its random numbers. */
export type LogPosition = Omit<ApplyContext, 'version' | 'random'>;

/** The random numbers for the command in this place of the log. */
export function randomAt(index: Index, term: Term): Random {
  return seededRandom(index ^ Math.imul(term, 0x9e3779b9));
}

/** `random` is created on first use, because most commands draw no numbers. */
export class CommandContext implements ApplyContext {
  readonly index: Index;
  readonly term: Term;
  readonly time: number;
  readonly wallTime: number;
  readonly proposer: NodeId;
  readonly version: number;
  readonly author: Author | undefined;
  #random: Random | null = null;

  constructor(
    { index, term }: Pick<Entry, 'index' | 'term'>,
    time: number,
    wallTime: number,
    proposer: NodeId,
    version: number,
    author?: Author,
  ) {
    this.index = index;
    this.term = term;
    this.time = time;
    this.wallTime = wallTime;
    this.proposer = proposer;
    this.version = version;
    this.author = author;
  }

  get random(): Random {
    this.#random ??= randomAt(this.index, this.term);
    return this.#random;
  }
}
