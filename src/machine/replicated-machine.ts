/**
 * Applies log entries to a machine: decodes each command, checks its session, and runs it if it is the next one.
 * Sessions, time and the version that the group runs are part of the replicated state and its snapshots (S5, C3).
 */
import type { Entry, Index } from '../core/types.ts';
import { FieldReader } from '../encoding/field-reader.ts';
import { decode, encode } from '../encoding/msgpack.ts';
import { RaftError } from '../errors.ts';
import { awaitingUpgrade } from './command-conversion.ts';
import {
  type AppliedCommand,
  type CommittedCommand,
  describeCommand,
  isExhaustion,
  isForbidden,
  readRejection,
  reasonOf,
  storedReason,
} from './committed-command.ts';
import type { PeopleTable } from '../people/table.ts';
import type { Proof } from '../people/operations.ts';
import { tooEarly, upgradeRequired, versionAfter, VersionNotInForce } from './group-version.ts';
import {
  anyVersion,
  decodeCommand,
  type DecodedHead,
  type DecodedPayload,
  decodeHead,
  decodeLogCommand,
  decodePayload,
  encodeCommand,
  encodeUpgrade,
  maxVersion,
  openedAt,
  type SessionId,
} from './log-command.ts';
import {
  CommandContext,
  type CommandOutcome,
  type CommandResult,
  type MachineDefinition,
  type MachineInstance,
  type Restorer,
} from './machine.ts';
import { OptimisticPreview } from './optimistic-preview.ts';
import { type SequenceCheck, Sessions } from './sessions.ts';
import type { DigestWork } from './state-digest.ts';

/** What an entry did, for its proposer. */
export interface EntryEffect<Result> {
  readonly kind: 'effect';
  readonly session: SessionId;
  readonly sequence: number;
  /** Entries that are `repeated`, `early` or `forgotten` changed nothing. */
  readonly verdict: CommandOutcome<Result> | Exclude<SequenceCheck, { readonly kind: 'next' }>;
  /** The command that was applied or rejected; null for an entry that changed nothing, or that is not a command. */
  readonly command: AppliedCommand | null;
}

/** This entry cannot be applied here, nor can any later one: other members may have applied it. */
export interface CannotApply {
  readonly kind: 'cannot-apply';
  /** UPGRADE_REQUIRED or MACHINE_EXHAUSTED. */
  readonly error: RaftError;
}

/** The outcome of a proposal that took effect, and its log index. */
export interface KnownOutcome<Result> {
  readonly index: Index;
  readonly verdict: CommandOutcome<Result>;
}

/** What a proposer asks after it has missed a part of the log. */
export interface SessionMemory<Result> {
  lastOf(session: SessionId): number;
  outcomeOf(session: SessionId, sequence: number): KnownOutcome<Result> | null;
  isForgotten(session: SessionId): boolean;
}

/** The outcome of a proposal, and the bytes that the sessions keep of it. */
interface AppliedPayload<Result> {
  readonly verdict: CommandOutcome<Result>;
  readonly value: Uint8Array;
}

/** With people, it is the next number, and they follow in the head. */
const snapshotVersion = 3;
const noData = new Uint8Array(0);
/** The session began before its device was let in. */
const past = { kind: 'forgotten' } as const;

export class ReplicatedMachine<State, Command, Result> implements SessionMemory<Result> {
  readonly #definition: MachineDefinition<State, Command, Result>;
  #instance: MachineInstance<State, Result>;
  /** Null before the first command. */
  #version: number | null = null;
  readonly #sessions: Sessions;
  /** Null without the code for people, which only machines with `may` load. */
  readonly people: PeopleTable | null;
  #lastSession: SessionId | null = null;
  /** The last `ApplyContext.time`; null before the first command, which sets it to its date. */
  #time: number | null = null;

  constructor(
    definition: MachineDefinition<State, Command, Result>,
    sessions: Sessions = new Sessions(),
    people: PeopleTable | null = null,
  ) {
    this.#definition = definition;
    this.#instance = definition.create(definition.version);
    this.#sessions = sessions;
    this.people = people;
  }

  get state(): State {
    return this.#instance.state;
  }

  /** See `MachineInstance`. */
  get stateError(): RaftError | null {
    return this.#instance.stateError ?? null;
  }

  /** False on a member without the application's code: it has no state, and cannot write snapshots. */
  get hasState(): boolean {
    return this.#definition.version !== anyVersion;
  }

  /** The machine version that the group runs; null before the first proposal. */
  get version(): number | null {
    return this.#version;
  }

  /** The `ApplyContext.time` of the last command; null before the first. */
  get time(): number | null {
    return this.#time;
  }

  /**
   * Checks and encodes a command for the version of this code. It is converted when it is sent.
   * @throws RaftError INVALID_ARGUMENT; VERSION_NOT_IN_FORCE if this code does not contain the group's version
   */
  encode(command: unknown): Uint8Array {
    const running = this.#version;
    if (running !== null && this.#definition.forProposals(running).version > running) {
      const remedy = 'upgrade the group first, or give `defineMachine` the earlier machine as `previous`';
      const message = `the group runs version ${running} of the machine, and this code is version ${this.#definition.version}: ${remedy}`;
      throw new RaftError('VERSION_NOT_IN_FORCE', message, { forPeople: awaitingUpgrade });
    }
    return encodeCommand(this.#definition, command);
  }

  /** The payload that upgrades the group to the version of this code. */
  get upgrade(): Uint8Array {
    return encodeUpgrade(this.#definition);
  }

  /** The command of an entry; null if it has none, or one that cannot be decoded. */
  commandOf({ kind, data }: Entry): Command | null {
    if (kind !== 'command') return null;
    try {
      return decodeCommand(this.#definition, decodeLogCommand(data).payload)?.command ?? null;
    } catch {
      return null;
    }
  }

  /** Whether an entry, of any log, has a command that did not take effect here. */
  lacks({ kind, data }: Entry): boolean {
    const head = kind === 'command' ? readHead(data, null) : null;
    return head !== null && head.sequence > this.lastOf(head.session);
  }

  /** Whether a command took effect here that has not in another state. */
  hasMoreThan(other: ReplicatedMachine<State, Command, Result>): boolean {
    return this.#sessions.hasMoreThan(other.#sessions);
  }

  /** The last proposal of a session that took effect; 0 for an unknown session. */
  lastOf(session: SessionId): number {
    return this.#sessions.last(session);
  }

  /** Whether the session may have been forgotten. None of its proposals takes effect any more then. */
  isForgotten(session: SessionId): boolean {
    return this.#sessions.isForgotten(session);
  }

  /** The outcome of a proposal; null if it did not take effect, or if its proposer has confirmed the outcome. */
  outcomeOf(session: SessionId, sequence: number): KnownOutcome<Result> | null {
    const outcome = this.#sessions.outcome(session, sequence);
    if (outcome === null) return null;
    const { index, isApplied, value } = outcome;
    return {
      index,
      verdict: isApplied ? { kind: 'applied', result: this.#definition.decodeResult(value) } : readRejection(value),
    };
  }

  /**
   * Whether the group is to have people, and has none yet: until they begin, no command takes effect.
   * @param opening the version that a group without one will begin with
   */
  awaitsPeople(opening: number): boolean {
    if (this.people === null || this.people.hasBegun) return false;
    return this.#definition.hasPeople?.(this.#version ?? opening) === true;
  }

  /**
   * Null for an entry without a command, or with bytes that no member can decode.
   * @param proof what was proven of an entry with a signature
   */
  apply(entry: Entry, proof: Proof = 'none'): EntryEffect<Result> | CannotApply | null {
    if (entry.kind !== 'command') return null;
    const head = readHead(entry.data, this.#lastSession);
    if (head === null) return null;
    const { elapsedMs, wallTime, versionLimit, session, sequence, known } = head;
    this.#lastSession = session;
    const { people } = this;
    const read = readPayload(entry.data, head, people !== null);
    if (proof === 'recovery' && read?.kind === 'people') return this.#replaceRights(read.body, head);
    const isAwaited = this.hasState ? this.awaitsPeople(versionLimit) : null;
    const standing = people?.standingOf(head, read?.kind === 'people', openedAt(session), proof, isAwaited);
    const payload = standing === 'void' ? null : read;
    const check = standing === 'past' ? past : this.#sessions.checkSequence(session, sequence);
    const author = people?.authorIn(session);
    const isFollowed = payload?.kind !== 'upgrade' || people?.mayUpgrade(author) !== false;
    if (payload !== null && check.kind === 'next' && isFollowed) {
      const { version: own } = this.#definition;
      const version = versionAfter(this.#version, versionLimit, payload);
      if (version > own) return { kind: 'cannot-apply', error: upgradeRequired(version, own) };
    }
    // C6: the next command's time counts from this one, whatever its outcome.
    const time = this.#time === null ? wallTime : Math.min(this.#time + elapsedMs, Number.MAX_SAFE_INTEGER);
    this.#time = time;
    if (payload === null) return null;
    if (standing === 'begins' && payload.kind === 'people') {
      if (people?.beginWith(payload.body, { index: entry.index, time, wallTime }) === true) this.#begin(versionLimit);
      return null;
    }
    if (check.kind !== 'next') return { kind: 'effect', session, sequence, verdict: check, command: null };
    const proposer = this.#sessions.proposer(session) ?? head.proposer;
    if (proposer === null) return null;
    const running = this.#begin(versionLimit);
    const context = new CommandContext(entry, time, wallTime, proposer, running, author);
    const applied = this.#perform(payload, context, versionLimit, proof);
    if (applied instanceof RaftError) return { kind: 'cannot-apply', error: applied };
    const { verdict, value } = applied;
    const isApplied = verdict.kind === 'applied';
    this.#sessions.record(session, proposer, sequence, known, time, { index: entry.index, isApplied, value });
    const command =
      payload.kind === 'command' ? { entry, time, version: running, proposer, author, isApplied, value } : null;
    return { kind: 'effect', session, sequence, verdict, command };
  }

  /** P18: the table that a recovery has carried over replaces the one that the older log has produced. */
  #replaceRights(table: Uint8Array, { versionLimit, wallTime }: DecodedHead): CannotApply | null {
    const [version, own] = [this.#version ?? versionLimit, this.#definition.version];
    if (version > own) return { kind: 'cannot-apply', error: upgradeRequired(version, own) };
    this.people?.restore(table);
    this.#time ??= wallTime;
    this.#begin(version);
    return null;
  }

  described(command: AppliedCommand): CommittedCommand<Command, Result> {
    return describeCommand(this.#definition, command);
  }

  /** A new group runs the newest version that a majority of its voters has. Returns the version that the group runs. */
  #begin(limit: number): number {
    if (this.#version === null) {
      this.#version = limit;
      if (limit < this.#definition.version) this.#instance = this.#definition.create(limit);
    }
    return this.#version;
  }

  #perform(
    payload: DecodedPayload,
    context: CommandContext,
    versionLimit: number,
    proof: Proof,
  ): AppliedPayload<Result> | RaftError {
    try {
      const { result, value } = this.#resultOf(payload, context, versionLimit, proof);
      return { verdict: { kind: 'applied', result }, value };
    } catch (cause) {
      return rejected(cause);
    }
  }

  #resultOf(
    payload: DecodedPayload,
    context: CommandContext,
    versionLimit: number,
    proof: Proof,
  ): CommandResult<Result> {
    const { version: running, author } = context;
    if (this.people !== null && author !== undefined) {
      if (payload.kind === 'people')
        return this.people.run(payload.body, author, context, proof) as CommandResult<Result>;
      this.people.admit(author, payload.kind === 'upgrade' ? 'manage' : 'write', context);
    }
    const { version } = payload;
    if (payload.kind === 'upgrade') {
      if (version > running) {
        if (version > versionLimit) throw tooEarly(version, `the newest that a majority has is ${versionLimit}`);
        this.#instance.upgrade(version);
        this.#version = version;
      }
      return { result: undefined as Result, value: noData };
    }
    if (version > running)
      throw new VersionNotInForce(`it was made for version ${version}, and the group runs ${running}`);
    return this.#instance.apply(payload.body, context);
  }

  /** Whether commands can be tried on a copy of the state. */
  get canPreview(): boolean {
    return this.#instance.fork !== undefined;
  }

  /**
   * A copy of the state for trying commands.
   * @throws Error if `canPreview` is false
   */
  preview(): OptimisticPreview<State> {
    const copy = this.#instance.fork?.();
    if (copy === undefined) throw new Error('the machine cannot be copied');
    return new OptimisticPreview(this.#definition, copy, this.#version, this.#time);
  }

  /** Begins the digest of the present state, see `MachineInstance`. Null for a machine that has none. */
  digest(): { readonly form: number; readonly work: DigestWork } | null {
    const work = this.#instance.digest?.() ?? null;
    return work && { form: this.#instance.form, work };
  }

  /** What all machines have: the first two sections of a snapshot. */
  shared(): readonly Uint8Array[] {
    const people = this.people?.hasBegun === true ? [this.people.encode()] : [];
    const head = encode([snapshotVersion + people.length, this.#time, this.#version, this.#instance.form, ...people]);
    return [head, this.#sessions.encode()];
  }

  /** The current state, in sections. Commands that are applied later do not change them. */
  snapshot(): Iterable<Uint8Array> {
    return concatenate(this.shared(), this.#instance.snapshot());
  }

  /**
   * Restores the state from a snapshot. Nothing changes before its end, and then all or nothing.
   * @throws RaftError UPGRADE_REQUIRED for a snapshot of a newer machine version than this code, MACHINE_EXHAUSTED
   * @throws Error for sections that are not a snapshot
   */
  restorer(): Restorer<void> {
    let head: SnapshotHead | null = null;
    let sessions: Uint8Array | null = null;
    let machine: Restorer<MachineInstance<State, Result>> | null = null;
    return {
      add: (section) => {
        if (head === null) {
          head = readSnapshotHead(section, this.#definition.version, this.people !== null);
        } else if (machine === null) {
          sessions = section;
          machine = this.#definition.restorer(head.version ?? this.#definition.version, head.form);
        } else {
          const restorer = machine;
          unlessExhausted(() => restorer.add(section));
        }
      },
      end: () => {
        const restorer = machine;
        if (head === null || sessions === null || restorer === null) throw new RangeError('the snapshot has no head');
        const instance = unlessExhausted(() => restorer.end());
        this.#sessions.restore(sessions);
        if (head.people !== null) this.people?.restore(head.people);
        this.#instance = instance;
        this.#version = head.version;
        this.#time = head.time;
      },
    };
  }

  /** The same with all sections at once. */
  restore(sections: Iterable<Uint8Array>): void {
    const restorer = this.restorer();
    for (const section of sections) restorer.add(section);
    restorer.end();
  }
}

/** Any error rejects the command, except when the JavaScript engine ran out of stack or memory. */
function rejected(cause: unknown): AppliedPayload<never> | RaftError {
  if (isExhaustion(cause)) return exhausted('applying a command', cause);
  const verdict = { kind: 'rejected', reason: reasonOf(cause), cause } as const;
  return { verdict: isForbidden(cause) ? { ...verdict, isForbidden: true } : verdict, value: storedReason(cause) };
}

interface SnapshotHead {
  readonly time: number | null;
  readonly version: number | null;
  readonly form: number;
  readonly people: Uint8Array | null;
}

function readSnapshotHead(section: Uint8Array, own: number, mayHavePeople: boolean): SnapshotHead {
  const fields = new FieldReader(decode(section, 1));
  const hasPeople = fields.integer(snapshotVersion, snapshotVersion + 1) > snapshotVersion;
  const [time, version, form] = [fields.integerOrNull(), fields.integerOrNull(), fields.integer(1, maxVersion)];
  const newest = Math.max(version ?? 0, form);
  // Code whose machine has lost its `may` cannot go on either.
  if (newest > own || (hasPeople && !mayHavePeople)) throw upgradeRequired(newest, own);
  return { time, version, form, people: hasPeople ? fields.bytes() : null };
}

function unlessExhausted<Value>(read: () => Value): Value {
  try {
    return read();
  } catch (cause) {
    throw isExhaustion(cause) ? exhausted('reading a snapshot', cause) : cause;
  }
}

function exhausted(action: string, cause: unknown): RaftError {
  const remedy = 'reload with a machine that needs less stack and memory';
  const message = `the machine ran out of stack or memory when ${action} (${reasonOf(cause)}): ${remedy}`;
  return new RaftError('MACHINE_EXHAUSTED', message, { cause });
}

/** Every member ignores a committed entry that cannot be decoded. */
function readHead(data: Uint8Array, likely: SessionId | null): ReturnType<typeof decodeHead> | null {
  try {
    return decodeHead(data, likely);
  } catch {
    return null;
  }
}

/** The same for what the entry carries. Without people, it is neither signed nor about them. */
function readPayload(
  data: Uint8Array,
  { isSigned, payloadAt }: DecodedHead,
  mayBeOfPeople: boolean,
): DecodedPayload | null {
  try {
    const payload = decodePayload(data, payloadAt);
    return mayBeOfPeople || !(isSigned || payload.kind === 'people') ? payload : null;
  } catch {
    return null;
  }
}

function* concatenate(...lists: Iterable<Uint8Array>[]): Generator<Uint8Array> {
  for (const list of lists) yield* list;
}
