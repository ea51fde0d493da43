/** A member's status as plain data, and the listener through which it notifies its host of state and status changes. */
import type { Raft } from '../core/raft.ts';
import type { RaftStatus } from '../core/status.ts';
import type { Entry, Index, Term } from '../core/types.ts';
import type { RaftError } from '../errors.ts';
import type { Durability } from '../storage/storage.ts';
import type { AutopilotStatus } from './autopilot.ts';
import type { PeerStatus } from './peer-reports.ts';

type ReplicaStatus = Pick<
  RaftStatus,
  'id' | 'role' | 'term' | 'leader' | 'commit' | 'applied' | 'durable' | 'lastIndex'
>;

/** The status of the local member, as plain data. */
export interface MemberStatus extends ReplicaStatus {
  /** Which failures the entries acknowledged by this member survive. */
  readonly durability: Durability;
  /** Why this member cannot persist data now, worded for end users; absent if storage works. */
  readonly storageProblem?: string;
  /**
   * Why commands fail with VERSION_NOT_IN_FORCE, worded for end users: the group still runs an earlier machine version,
   * to which they cannot be converted. Absent otherwise.
   */
  readonly versionProblem?: string;
  /** All members, sorted by id. */
  readonly members: readonly PeerStatus[];
  /**
   * The clock skew in milliseconds: how far this computer's wall clock is ahead of most connected members, or negative
   * if it is behind. Null unless the skew exceeds one minute. Expiry times in machines are unaffected, but dates from
   * this computer are wrong.
   */
  readonly clockOffsetMs: number | null;
  /** How many more voters can fail before the group loses its quorum, as reported by the leader; null if unknown. */
  readonly votersToSpare: number | null;
  /**
   * The status of the autopilot, which chooses the voters. Null unless this member is the leader and has it enabled.
   */
  readonly autopilot: AutopilotStatus | null;
  /** The number of commands proposed on this member whose outcome is not yet known. */
  readonly pending: number;
  /**
   * Why this member has stopped applying commands; null normally. UPGRADE_REQUIRED: the group runs a machine version
   * that this code does not know. MACHINE_EXHAUSTED: the machine ran out of stack or memory. DIVERGED: the local state
   * differs from the group's. The member then no longer updates its state, proposes or reads, but still stores the log
   * and votes.
   *
   * MIGRATION_FAILED: `migrate` throws for the group's state. `state` is stale and reads reject until it succeeds.
   */
  readonly outgrown: RaftError | null;
  /** The progress of loading a snapshot, from 0 to 1; null if none is being loaded. */
  readonly loading: number | null;
  /** SNAPSHOT_FAILED while the machine cannot serialize its state, which prevents log compaction; otherwise null. */
  readonly snapshotError: RaftError | null;
  /** The error that stopped this member; null while it is running. */
  readonly stopped: RaftError | null;
}

/** A checksum of the state, for comparing members. Returned by `Group.digest`. */
export interface GroupStateDigest {
  /** The index of the last log entry applied to the state. */
  readonly index: Index;
  /** The machine version that determines the shape of the state. */
  readonly version: number;
  /** The checksum, as eight hexadecimal digits. */
  readonly digest: string;
}

/** A log entry with its command decoded. */
export interface LogEntry<Command> {
  readonly index: Index;
  readonly term: Term;
  readonly committed: boolean;
  /** The decoded command; null for other entries, such as the no-op that a new leader appends. */
  readonly command: Command | null;
}

/**
 * Returns up to `count` entries from the end of the log, oldest first.
 * @param commandOf decodes the command of an entry; returns null for an entry without a command
 */
export function logTail<Command>(
  raft: Raft,
  count: number,
  commandOf: (entry: Entry) => Command | null,
): LogEntry<Command>[] {
  const { lastIndex, commit } = raft;
  const tail: LogEntry<Command>[] = [];
  for (let index = Math.max(1, lastIndex - count + 1); index <= lastIndex; index++) {
    const entry = raft.entryAt(index);
    if (entry === undefined) continue;
    tail.push({ index, term: entry.term, committed: index <= commit, command: commandOf(entry) });
  }
  return tail;
}

/**
 * Receives a member's notifications. State and status changes are batched, and reported after the event that caused
 * them.
 */
export interface MemberListener {
  /** Called when `Member.state` has changed. */
  stateChanged(): void;
  statusChanged(): void;
  /**
   * Called once, when all entries stored as committed have been applied. A sole voter has by then also become the
   * leader and committed its whole log.
   */
  started?(): void;
  /**
   * Called when another instance of this member has taken over its store.
   * @returns true if a replacement replica takes over the pending proposals, so that this member only retires; false to
   *   stop it with an error
   */
  storeTaken?(): boolean;
  /**
   * Called when this member's store turns out to be cloned or rolled back.
   * @returns true if a replacement replica takes over the pending proposals, so that this member only retires; false to
   *   stop it with an error
   */
  storeOutdated?(): boolean;
  /** Called after the machine was restored from a snapshot at `index`, skipping the individual entries up to it. */
  restored?(index: Index): void;
}

/** Remembers the last reported state and status, so that the listener is notified of each change only once. */
export class ChangeNotifier<State> {
  readonly #listener: MemberListener;
  #state: State;
  #status: readonly unknown[] = [];

  constructor(listener: MemberListener, state: State) {
    this.#listener = listener;
    this.#state = state;
  }

  /**
   * Notifies the listener if the state or the status differs from the previous call.
   * @param status values that together represent the status; compared element by element with `===`
   * @returns whether the state or the status changed
   */
  notify(state: State, status: readonly unknown[]): boolean {
    const isStateTheSame = state === this.#state;
    if (!isStateTheSame) {
      this.#state = state;
      this.#listener.stateChanged();
    }
    if (status.every((value, i) => value === this.#status[i])) return !isStateTheSame;
    this.#status = status;
    this.#listener.statusChanged();
    return true;
  }
}
