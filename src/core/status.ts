/** The state of a replica as plain data, for the driver, for status displays and for tests. */
import type { Progress, ProgressState } from './progress.ts';
import type { RaftState } from './raft-state.ts';
import type { RoleName } from './trace.ts';
import type { Configuration, Index, NodeId, Term } from './types.ts';

/** A member's replication progress, as tracked by the leader. */
export interface FollowerProgress {
  readonly state: ProgressState;
  /** The highest index known to be durable on the member and equal to the leader's log. */
  readonly match: Index;
  /** The index of the next entry to send. */
  readonly next: Index;
  /** The number of unacknowledged AppendEntries messages. */
  readonly inflight: number;
  /** The total size of the unacknowledged entries, in bytes. */
  readonly inflightBytes: number;
  /** Whether replication to the member is paused until it responds. */
  readonly paused: boolean;
  /** The index of the snapshot that is being sent; null in every state but `snapshot`. */
  readonly pendingSnapshot: Index | null;
  readonly learner: boolean;
  /** Whether a learner has caught up and can be promoted to voter (M14). */
  readonly caughtUp: boolean;
  /**
   * Whether the member has responded since the last CheckQuorum. A member that was just added also counts as active.
   */
  readonly recentlyActive: boolean;
}

/** A copy of a replica's state, returned by `Raft.status`. */
export interface RaftStatus {
  readonly id: NodeId;
  readonly role: RoleName;
  readonly term: Term;
  readonly vote: NodeId | null;
  /** The id of the current leader; null if unknown. */
  readonly leader: NodeId | null;
  readonly commit: Index;
  readonly applied: Index;
  /** The last index known to be on disk on this replica. */
  readonly durable: Index;
  /** The index of the last compacted entry; 0 if the log has not been compacted. */
  readonly startIndex: Index;
  readonly lastIndex: Index;
  /** The index of the newest snapshot; 0 if there is none. */
  readonly snapshotIndex: Index;
  readonly configuration: Configuration;
  /** Whether this replica has learned that it was removed or banned. */
  readonly removed: boolean;
  /** The target of the leadership transfer in progress; null if there is none, or this replica is not the leader. */
  readonly transferTarget: NodeId | null;
  /** On a leader, the replication progress of every member including itself, sorted by id. Empty in other roles. */
  readonly progress: ReadonlyMap<NodeId, FollowerProgress>;
  /** The replicas that pull committed entries from this one. */
  readonly subscribers: ReadonlyMap<NodeId, SubscriberStatus>;
}

/** The progress of a replica that pulls committed entries from this one. */
export interface SubscriberStatus {
  /** The commit index that the subscriber last reported. */
  readonly commit: Index;
  /** The index of the snapshot being sent to the subscriber; null if there is none. */
  readonly pendingSnapshot: Index | null;
}

export function statusOf(replica: RaftState): RaftStatus {
  const { id, role, term, vote, leader, log, configuration, snapshot } = replica;
  const { commit, applied, durable, startIndex, lastIndex } = log;
  const members = role.name === 'leader' ? [...role.progress] : [];
  return {
    id,
    role: role.name,
    term,
    vote,
    leader,
    commit,
    applied,
    durable,
    startIndex,
    lastIndex,
    snapshotIndex: snapshot?.index ?? 0,
    configuration,
    removed: replica.isExcluded,
    transferTarget: role.name === 'leader' ? (role.transfer?.target ?? null) : null,
    progress: new Map(members.map(([of, one]) => [of, plainProgress(one, configuration.learners.includes(of))])),
    subscribers: new Map(
      [...replica.subscribers].map(([of, { commit: reportedCommit, transfer }]) => [
        of,
        { commit: reportedCommit, pendingSnapshot: transfer?.snapshot.index ?? null },
      ]),
    ),
  };
}

function plainProgress(progress: Progress, learner: boolean): FollowerProgress {
  const { state, match, next, inflights, paused, transfer, catchUp, recentlyActive } = progress;
  return {
    state,
    match,
    next,
    inflight: inflights.count,
    inflightBytes: inflights.bytes,
    paused,
    pendingSnapshot: transfer?.snapshot.index ?? null,
    learner,
    caughtUp: catchUp?.isCaughtUp ?? false,
    recentlyActive,
  };
}

/**
 * Returns a copy of a member's replication progress; null if this replica is not the leader or `id` is not a member.
 */
export function progressOfMember({ role, configuration }: RaftState, id: NodeId): FollowerProgress | null {
  const progress = role.name === 'leader' ? role.progress.get(id) : undefined;
  return progress === undefined ? null : plainProgress(progress, configuration.learners.includes(id));
}
