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

export interface MemberStatus extends ReplicaStatus {
  /** Which failures acknowledged entries survive. */
  readonly durability: Durability;
  /** Why it stores nothing now, as a sentence for users; left out when it does. */
  readonly storageProblem?: string;
  /**
   * Why commands of this code fail with VERSION_NOT_IN_FORCE, as a sentence for users: the group still runs an earlier
   * version of the machine, to which they cannot be reverted. Left out otherwise.
   */
  readonly versionProblem?: string;
  /** All members, in ascending order of ids. */
  readonly members: readonly PeerStatus[];
  /**
   * Milliseconds by which this computer's wall clock is ahead of most other members that are linked to it; negative if
   * it is behind. Null unless the difference is more than a minute. Time limits in machines do not depend on it, but
   * dates from this computer are wrong.
   */
  readonly clockOffsetMs: number | null;
  /** How many more voters may go while the group still commits, as its leader says; null without such a leader. */
  readonly votersToSpare: number | null;
  /** What the leader's autopilot does about who votes; null on other members, and when it is off. */
  readonly autopilot: AutopilotStatus | null;
  /** Commands of this member's application that have no outcome yet. */
  readonly pending: number;
  /**
   * UPGRADE_REQUIRED when the group runs a version of the machine that this code does not know, MACHINE_EXHAUSTED when
   * the machine ran out of stack or memory, DIVERGED when the state here is not that of the group; null otherwise. This
   * member then shows no further state, proposes and reads no more, but still keeps the log and votes.
   *
   * MIGRATION_FAILED while `migrate` fails on the group's state: `state` is stale and reads reject, until it succeeds.
   */
  readonly outgrown: RaftError | null;
  /** How much of the state this member has taken in, from 0 to 1, while it loads a snapshot; null otherwise. */
  readonly loading: number | null;
  /** SNAPSHOT_FAILED while the machine fails to write its state, and the log cannot be compacted; else null. */
  readonly snapshotError: RaftError | null;
  /** Why this member has stopped; null while it works. */
  readonly stopped: RaftError | null;
}

/** See `Group.digest`. */
export interface GroupStateDigest {
  /** The last entry that is applied in the state. */
  readonly index: Index;
  /** The version of the machine whose form the state has. */
  readonly version: number;
  /** Eight hexadecimal digits. */
  readonly digest: string;
}

/** An entry of the log in readable form. */
export interface LogEntry<Command> {
  readonly index: Index;
  readonly term: Term;
  readonly committed: boolean;
  /** Null for entries without a command, such as the one with which a leader opens its term. */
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
