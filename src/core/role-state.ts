/**
 * The component types of a replica's state, including the state that exists only in one role, such as a leader's
 * progress table or a candidate's votes. `roles.ts` implements the transitions between roles.
 */
import type { Write } from './effects.ts';
import type { SendBudget } from './flow-control.ts';
import type { Progress } from './progress.ts';
import type { ReadRounds } from './read-rounds.ts';
import type { SnapshotProgress } from './snapshot-progress.ts';
import type { AppendEntries, Fetch, Index, LeaderContact, Message, NodeId, Snapshot, Term } from './types.ts';

export interface Follower {
  readonly name: 'follower';
  readonly leader: NodeId | null;
  /** The period of the leader's last heartbeat; undefined unless that was a slow one (E22). */
  slowPeriod?: number | undefined;
  /** The ticks that the election timer has skipped for that reason since the last leader contact. */
  skippedTicks?: number;
  /** The highest index that this leader has offered, up to which this log matches the leader's (R28). */
  offered?: Index;
}

export interface PreCandidate {
  readonly name: 'pre-candidate';
  readonly votes: Map<NodeId, boolean>;
}

export interface Candidate {
  readonly name: 'candidate';
  readonly votes: Map<NodeId, boolean>;
  /**
   * In a two-voter group, whether the other voter's vote counts without a response: it was granted in advance (W4), or
   * this replica may lead alone (W6).
   */
  hasBothVotes: boolean;
}

export interface Transfer {
  readonly target: NodeId;
  /** Whether the target requested the transfer itself, which shows that it is online. */
  readonly isRequestedByTarget: boolean;
  ticks: number;
  hasSentTimeoutNow: boolean;
}

export interface Leader {
  readonly name: 'leader';
  /** The replication progress of every member, including the leader, sorted by id. */
  progress: ReadonlyMap<NodeId, Progress>;
  ticksSinceQuorumCheck: number;
  /** Whether all members keep up, so that this leader sends only one slow heartbeat per period (E22). */
  isQuiet: boolean;
  /** The log index and heartbeat round that the members must acknowledge next, and the ticks waited for that. */
  readonly lag: { index: Index; round: number; ticks: number };
  /** The size of this leader's uncommitted proposals in bytes, limited by `maxUncommittedBytes` (R18). */
  uncommittedBytes: number;
  /**
   * The leader proposes no membership change until this index is applied, so that only one is in progress at a time
   * (M1).
   */
  pendingChangeIndex: Index;
  /** The highest index offered to any member, which may have committed it before this leader (R28). */
  offered: Index;
  readonly reads: ReadRounds;
  transfer: Transfer | null;
  /** The leader of a two-voter group may commit without the other voter only after this index is committed (W1). */
  pairIndex: Index;
  /**
   * In a two-voter group, whether the other voter missed the last quorum check, its link has closed since, or this
   * leader was elected without a response from it. It counts as offline only while its `recentlyActive` is also false.
   */
  isOtherSilent: boolean;
  /**
   * Ticks since this leader became ineligible to lead, by removal, demotion or `standAside`; null while it is eligible.
   * It steps down when another voter takes over, or after an election timeout (M11).
   */
  leavingTicks: number | null;
}

export type RoleState = Follower | PreCandidate | Candidate | Leader;

export interface PendingWrite {
  readonly write: Write;
  /**
   * The log index that becomes durable when the write completes. It is lowered if the log is truncated while the write
   * is in flight (D6, the ABA race).
   */
  durableTo: Index;
  /** Messages to send once the write is durable (D1, D4). */
  readonly messages: readonly Message[];
}

/** The sender's state for a replica that may be sent a snapshot: a member or a subscriber. */
export interface SnapshotReceiver {
  readonly budget: SendBudget;
  /** The snapshot transfer in progress; null if there is none. */
  readonly transfer: SnapshotProgress | null;
  /** The latest transfer, for as long as the log retains the entries that the receiver needs after it (K8). */
  lastTransfer: SnapshotProgress | null;
  /** How much of which snapshot the receiver has last reported to hold; null if it has reported none. */
  held: Fetch['held'];
}

/** The state of this replica's sync source, from which it fetches committed entries. */
export interface SyncSourceState {
  readonly id: NodeId;
  /** Whether no other source is available, so that this source must not redirect us. Sent as `Fetch.insists`. */
  readonly insists: boolean;
  /**
   * The source's contact with the leader, from its last response. Null before the first response, or if the source has
   * no contact.
   */
  contact: LeaderContact | null;
  /** The tick at which the source last reported a newer heartbeat round. */
  newerContactAt: number;
  /** The request id of the most recent `Fetch`. */
  question: number;
  isRequestPending: boolean;
  /** Whether the source has responded since it was chosen. */
  hasResponded: boolean;
  /** Whether the source gets more time, because its last response, or that of a dropped source, was late (F8). */
  isSlow: boolean;
  ticksSinceRequest: number;
  /** Ticks since the source last reported a newer heartbeat round from the leader, or sent a snapshot chunk. */
  ticksWithoutProgress: number;
}

/** A sync source's state for one replica that fetches committed entries from it. */
export interface Subscriber extends SnapshotReceiver {
  transfer: SnapshotProgress | null;
  /** The commit index that the subscriber reported in its last `Fetch`. */
  commit: Index;
  /**
   * The highest commit index that the subscriber has ever reported. Only an increase counts as progress for its
   * `budget` (R23).
   */
  highestCommit: Index;
  /** The index of the last entry in the last response. */
  sentIndex: Index;
  /** The request id of the subscriber's last `Fetch`. `isWaiting` is true until that request gets a response. */
  question: number;
  isWaiting: boolean;
  /** Whether the last `Fetch` has replaced one that was held for so long that the subscriber timed out (F8). */
  isOverdue: boolean;
  ticksSinceRequest: number;
  /** How many more subscribers this subscriber and its downstream replicas can accept (`Fetch.room`). */
  room: number;
  /**
   * Whether the subscriber has had its first response. The first is sent immediately; later ones wait for new entries.
   */
  isAnswered: boolean;
  /** True if the transport refused the last response. The response is retried after the next tick. */
  isHeldBack: boolean;
}

/** A snapshot that is being received in chunks (K7). */
export interface IncomingSnapshot {
  /**
   * The snapshot's metadata. The identity of this object distinguishes this attempt from earlier attempts to receive
   * the same snapshot.
   */
  readonly snapshot: Snapshot;
  /** The leader or sync source that sent the latest chunk. `term` is our term when that chunk arrived. */
  from: NodeId;
  term: Term;
  /** The number of bytes received and queued for the driver to persist. */
  received: number;
  /** The number of bytes that the driver has persisted. */
  staged: number;
  /** An append that waits for the installation (K29). */
  deferred?: AppendEntries;
}
