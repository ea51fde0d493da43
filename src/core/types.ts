/**
 * The data types of the core: ids, entries, configurations, the persistent state of figure 2 of the Raft paper, and the
 * messages between replicas. All of it is plain data.
 */

/** The id of one replica in one group. A replica that loses its storage rejoins under a new id. */
export type NodeId = string & { readonly __brand: 'NodeId' };

/** A Raft term: a safe integer that is 0 before the first election. */
export type Term = number;

/** A log index: a safe integer. The first entry has index 1; 0 denotes the position before it. */
export type Index = number;

/**
 * The type of a log entry. `empty`: a no-op, which a leader appends when it is elected or its group is reduced to two
 * voters. `command`: opaque bytes for the state machine. `configuration`: a membership change, encoded by
 * `configuration.ts`.
 */
export type EntryKind = 'empty' | 'command' | 'configuration';

/** A Raft log entry. */
export interface Entry {
  readonly index: Index;
  readonly term: Term;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
}

/**
 * A group's membership. Each list of ids is free of duplicates and, unless noted, sorted; voters and learners are
 * disjoint. While `outgoing` is not empty the configuration is joint: decisions need a majority of both `voters` and
 * `outgoing` (dissertation, section 4.3).
 */
export interface Configuration {
  /**
   * The index of the configuration's log entry; 0 for the initial one. A change can require this version, as a
   * compare-and-set (M9).
   */
  readonly version: Index;
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
  /** Non-voting members, which receive the log. */
  readonly learners: readonly NodeId[];
  /** Outgoing voters that become learners when the joint configuration is left (M6). */
  readonly learnersNext: readonly NodeId[];
  /** Whether the leader leaves the joint configuration automatically, without a call to `leaveJoint` (M5). */
  readonly autoLeave: boolean;
  /** Read-only learners, which cannot be promoted to voters while they are in this list (M18). */
  readonly readers: readonly NodeId[];
  /** Removed members, whose ids cannot be added again (M10), in order of removal. Only the latest 128 are retained. */
  readonly removed: readonly NodeId[];
  /** Banned id prefixes, sorted. No id that starts with one of them can be a member (M19). */
  readonly banned: readonly string[];
}

/**
 * The Raft state that must be persisted in addition to the log. Term and vote are written atomically (D1). The commit
 * index only speeds up a restart: it is written along with other changes and does not trigger a write itself.
 */
export interface HardState {
  readonly term: Term;
  readonly vote: NodeId | null;
  readonly commit: Index;
  /**
   * Whether this member of a two-voter group may become leader again after a restart, without the other voter's vote
   * (W6).
   */
  readonly mayLeadAlone?: boolean;
}

/** The start of a log, identified by the last compacted entry. */
export interface LogStart {
  readonly index: Index;
  readonly term: Term;
  /** The initial configuration, or that of the latest snapshot. */
  readonly configuration: Configuration;
}

/**
 * Describes a snapshot: the machine's state and the configuration as of the same applied entry (K5). The bytes are in
 * storage.
 */
export interface Snapshot {
  readonly index: Index;
  readonly term: Term;
  readonly configuration: Configuration;
  /** Identifies the content: equal ids imply equal bytes, so another member can resume a transfer (K7). */
  readonly id: string;
  readonly bytes: number;
  /** The CRC-32C of the bytes. Verified by the driver, not by the core. */
  readonly checksum: number;
}

/** The persisted state from which a replica is started. */
export interface PersistentState {
  readonly hardState: HardState;
  readonly start: LogStart;
  readonly entries: readonly Entry[];
  /** The latest snapshot, if any. Its index is at least that of `start`. */
  readonly snapshot?: Snapshot | null;
}

interface MessageHeader {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sender's term. In a pre-vote request or a granted pre-vote, the prospective term of the election. */
  readonly term: Term;
}

/** Identifies a committed entry. All entries before it are committed as well. */
export interface CommittedEntry {
  readonly index: Index;
  readonly term: Term;
}

/** Requests a vote in the sender's term (paper, section 5.2). */
export interface RequestVote extends MessageHeader {
  readonly kind: 'RequestVote';
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /**
   * Whether the leader requested this election to transfer leadership. Voters then vote even if they are in contact
   * with a leader (dissertation, section 4.2.3).
   */
  readonly transfer: boolean;
  /**
   * The round-trip time measured by the candidate, in ticks; 0 if not measured. Voters scale their election timeout to
   * it (E21).
   */
  readonly roundTrip: number;
}

export interface RequestVoteResponse extends MessageHeader {
  readonly kind: 'RequestVoteResponse';
  readonly granted: boolean;
  /** Notifies the candidate that it was removed from the group (M12). */
  readonly removed: boolean;
  /**
   * A committed entry that the candidate's log may contain. If so, the candidate commits up to it, and so learns of
   * removals (M20).
   */
  readonly committed?: CommittedEntry;
}

/** Asks whether the voter would grant a vote in the next term, without starting it (dissertation, section 9.6). */
export interface RequestPreVote extends MessageHeader {
  readonly kind: 'RequestPreVote';
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /** The sender's tick count. The response echoes it, to measure the round-trip time (E21; RFC 7323). */
  readonly time: number;
}

export interface RequestPreVoteResponse extends MessageHeader {
  readonly kind: 'RequestPreVoteResponse';
  /** The `time` of the request, echoed. */
  readonly time: number;
  readonly granted: boolean;
  /** Notifies the candidate that it was removed from the group (M12). */
  readonly removed: boolean;
  /**
   * A committed entry that the candidate's log may contain. If so, the candidate commits up to it, and so learns of
   * removals (M20).
   */
  readonly committed?: CommittedEntry;
}

/**
 * Replicates entries that follow (prevIndex, prevTerm) (paper, section 5.3). It may carry none, to probe the follower's
 * log or to announce a commit index.
 */
export interface AppendEntries extends MessageHeader {
  readonly kind: 'AppendEntries';
  readonly prevIndex: Index;
  readonly prevTerm: Term;
  readonly entries: readonly Entry[];
  readonly commit: Index;
  /** Marks a message that only carries a new commit index. The follower responds only if it rejects the message. */
  readonly needsNoAnswer?: true;
  /** The follower has already acknowledged the entry at `prevIndex`. If it lacks that entry, it has lost data (R7). */
  readonly isHeld?: true;
  /**
   * The index and CRC-32C of each entry whose payload the member left out, because the recipient has it. The core
   * neither sends nor receives this field.
   * @internal
   */
  readonly omitted?: readonly number[] | undefined;
  /** A commit offer: the entries up to this index are committed once the follower has stored them (R28). @internal */
  readonly offered?: Index | undefined;
}

/**
 * The follower's last entry that may still match the leader's log. The leader uses it to choose where to probe next.
 */
export interface ConflictHint {
  readonly index: Index;
  readonly term: Term;
}

export interface AppendEntriesResponse extends MessageHeader {
  readonly kind: 'AppendEntriesResponse';
  /**
   * If accepted, the index up to which the log is durable and matches the leader's. Otherwise the rejected `prevIndex`.
   */
  readonly index: Index;
  /** A hint that helps the leader find the matching entry; null if the append was accepted. */
  readonly conflict: ConflictHint | null;
}

/** Resets a follower's election timer and sends it the commit index, capped at its match index (R5). */
export interface Heartbeat extends MessageHeader {
  readonly kind: 'Heartbeat';
  readonly commit: Index;
  /**
   * The leader's heartbeat round number. Responses from a quorum confirm the reads that were requested before the round
   * began (Q2).
   */
  readonly round: number;
  /**
   * The greater of the leader's round-trip times to a quorum and to the receiver, in ticks; 0 if not measured. The
   * receiver scales its election timeout to it (E21). A resting leader raises it to at least its heartbeat interval.
   */
  readonly roundTrip: number;
  /**
   * Whether pending reads depend on the response. If so, the follower first verifies that it still owns its store
   * (D13).
   */
  readonly confirmsReads?: true | undefined;
  /**
   * Present if the next heartbeat may take four election timeouts, so that the receiver must wait longer (E22). The
   * number changes once in that time.
   */
  readonly slowPeriod?: number | undefined;
}

export interface HeartbeatResponse extends MessageHeader {
  readonly kind: 'HeartbeatResponse';
  /** The round of the heartbeat being acknowledged; 0 if the response only tells a stale leader of a higher term. */
  readonly round: number;
}

/** A snapshot chunk, for a follower that needs entries that have been compacted (paper, section 7). */
export interface InstallSnapshot extends MessageHeader {
  readonly kind: 'InstallSnapshot';
  readonly snapshot: Snapshot;
  readonly offset: number;
  readonly data: Uint8Array;
}

export interface InstallSnapshotResponse extends MessageHeader {
  readonly kind: 'InstallSnapshotResponse';
  readonly snapshotIndex: Index;
  readonly snapshotId: string;
  /** The follower has all bytes before this offset, so the leader resumes from it. */
  readonly offset: number;
}

/** Requests that an up-to-date voter start an election immediately (dissertation, section 3.10). */
export interface TimeoutNow extends MessageHeader {
  readonly kind: 'TimeoutNow';
  /** The leader's commit index. The receiver commits up to it, because it may cover the leader's own removal (M11). */
  readonly commit: Index;
  /**
   * If the sender stepped down when it sent this message, the index of the entry that the receiver must hold before it
   * starts the election: the commit index if `vote` is set, otherwise the sender's last index. Null if the sender is
   * still the leader, in which case it knows that the receiver has its whole log.
   */
  readonly needs: Index | null;
  /**
   * If the leader of a two-voter group grants the receiver its vote for the next term in advance, the configuration
   * version for which that vote is valid; otherwise null (W4).
   */
  readonly vote: Index | null;
}

/**
 * Requests a read index for linearizable reads, from the leader or from a sync source that forwards the request
 * (dissertation, section 6.4).
 */
export interface ReadIndex extends MessageHeader {
  readonly kind: 'ReadIndex';
  /** The request id, which the response echoes. One request can cover several reads. */
  readonly context: number;
}

export interface ReadIndexResponse extends MessageHeader {
  readonly kind: 'ReadIndexResponse';
  readonly context: number;
  /**
   * The read index. Null if the responder could not confirm the read, for example because it is not the leader or has
   * too many pending reads.
   */
  readonly index: Index | null;
}

/** A replica's contact with the leader: directly through heartbeats, or through a chain of sync sources (F5). */
export interface LeaderContact {
  readonly leader: NodeId;
  readonly term: Term;
  /** The latest heartbeat round of the current leader that has reached this replica. */
  readonly round: number;
  /**
   * The distance from the leader: 0 on the leader, 1 on members that receive its heartbeats, plus 1 per sync source.
   */
  readonly hops: number;
}

/** How much of a snapshot a replica has received: all bytes before `offset` of the snapshot with this `id`. */
export interface HeldSnapshot {
  readonly id: string;
  readonly offset: number;
}

/**
 * Requests the committed entries after an index from another replica, the sync source (F1). This is a long poll: the
 * source responds to the first request immediately, and to later ones when it has new entries, or after an election
 * timeout.
 */
export interface Fetch extends MessageHeader {
  readonly kind: 'Fetch';
  /** The sender's commit index. */
  readonly commit: Index;
  /** How much of an incoming snapshot the sender has stored; null if it is not receiving one. */
  readonly held: HeldSnapshot | null;
  /** Free capacity: how many more subscribers the sender and its downstream replicas can accept. */
  readonly room: number;
  /** Whether the sender has no other source, and so must not be redirected. */
  readonly insists: boolean;
  /** The request id, which the response echoes in `CommittedEntries.question`. */
  readonly question: number;
}

/** Refuses a `Fetch`, because the replica that was asked has no capacity for another subscriber. */
export interface FetchRefused extends MessageHeader {
  readonly kind: 'FetchRefused';
  /** A replica with spare capacity to try instead; null if none is known. */
  readonly instead: NodeId | null;
}

/** Responds to a `Fetch` with the committed entries after (prevIndex, prevTerm). Any replica can send it. */
export interface CommittedEntries extends MessageHeader {
  readonly kind: 'CommittedEntries';
  /** The request id of the `Fetch` that this message responds to. */
  readonly question: number;
  readonly prevIndex: Index;
  readonly prevTerm: Term;
  readonly entries: readonly Entry[];
  /** The sender's contact with the leader; null if it has none. */
  readonly contact: LeaderContact | null;
  /** See `AppendEntries.omitted`. @internal */
  readonly omitted?: readonly number[] | undefined;
}

/** Responds with a snapshot chunk to a `Fetch` for entries that have been compacted. */
export interface CommittedSnapshot extends MessageHeader {
  readonly kind: 'CommittedSnapshot';
  readonly snapshot: Snapshot;
  readonly offset: number;
  readonly data: Uint8Array;
}

/** Any message between replicas. Deliver it to the recipient's `Raft.step`. */
export type Message =
  | RequestVote
  | RequestVoteResponse
  | RequestPreVote
  | RequestPreVoteResponse
  | AppendEntries
  | AppendEntriesResponse
  | Heartbeat
  | HeartbeatResponse
  | InstallSnapshot
  | InstallSnapshotResponse
  | TimeoutNow
  | ReadIndex
  | ReadIndexResponse
  | Fetch
  | FetchRefused
  | CommittedEntries
  | CommittedSnapshot;

export type MessageKind = Message['kind'];

/** The potentially large messages, which a transport refuses under backpressure. */
export type BulkMessage = AppendEntries | InstallSnapshot | CommittedEntries | CommittedSnapshot;

/**
 * The approximate wire overhead of one entry, in bytes. The core's limits on the size of entries count it in addition
 * to each entry's data.
 */
export const entryOverheadBytes = 16;

export function entryBytes(entry: Entry): number {
  return entry.data.length + entryOverheadBytes;
}
