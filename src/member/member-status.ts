/** What a member tells its host: its status as plain data, and when that or its state has changed. */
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
 * The last entries of the log, in order.
 * @param commandOf decodes the command of an entry; null for one without a command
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

/** Called at the end of the event that caused the change, and at most once for each event. */
export interface MemberListener {
  /** The machine has a new state. */
  stateChanged(): void;
  statusChanged(): void;
  /**
   * Everything that the store held as committed is applied: the state is as this member last knew it. The only voter
   * of a group leads then, and has committed all of its log.
   */
  started?(): void;
  /**
   * Another run of this member has taken over its store. Returns whether another replica goes on here, with this one's
   * proposals: then this one only retires. Otherwise it stops.
   */
  storeTaken?(): boolean;
  /**
   * The group knows more of this member's past than its store has: that is a copy, or came back in an older state.
   * Returns the same as `storeTaken`.
   */
  storeOutdated?(): boolean;
  /** A snapshot took the machine to this index: the entries before it were not applied one by one. */
  restored?(index: Index): void;
}

/** Remembers what the listener was told, so that it hears of each change once. */
export class ChangeNotifier<State> {
  readonly #listener: MemberListener;
  #state: State;
  #status: readonly unknown[] = [];

  constructor(listener: MemberListener, state: State) {
    this.#listener = listener;
    this.#state = state;
  }

  /**
   * @param status values that differ when the status does
   * @returns whether anything has changed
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
