/** One instance of a member, from its start until it crashes, with the state that the checkers keep about it. */
import type { Clock } from '../../../src/clock.ts';
import type { Raft } from '../../../src/core/raft.ts';
import type { Index, NodeId, Snapshot, Term } from '../../../src/core/types.ts';
import type { Sessions } from '../../../src/machine/apply/sessions.ts';
import type { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import { BytesByIndex } from './bytes-by-index.ts';

/** What the checkers can see of a member's process. */
export interface MemberProcessView {
  /** The number of commands that are awaiting an outcome. */
  readonly pendingCommands: number;
  readonly pendingCommandBytes: number;
  /** The size of the member's session table, including outcomes that their proposers have not yet confirmed. */
  readonly sessions: Pick<Sessions, 'size' | 'outcomeBytes'>;
  /** The member's access control table; null if the group has no access control. */
  readonly table: AccessTable | null;
  readonly clock: Pick<Clock, 'now'>;
  /** Whether a snapshot or snapshot chunk is being written to disk. */
  readonly isKeepingSnapshot: boolean;
  /** Whether a snapshot waits for the receipt that confirms its state. */
  readonly isAwaitingReceipt: boolean;
  /**
   * Whether the member's machine is older than the group's version, in which case it applies nothing and takes no
   * snapshots.
   */
  readonly isOutdated?: boolean;
  /** Bytes of snapshots that were requested from the disk and have not arrived. */
  readonly bytesBeingRead: number;
  /** The members that this process believes it is connected to. */
  readonly linked: Pick<ReadonlySet<NodeId>, 'has'>;
  /** Whether the member has the core options of a server, which relies on no vote in advance. */
  readonly isServer: boolean;
}

export class MemberRun {
  readonly id: NodeId;
  readonly raft: Raft;
  readonly home: MemberProcessView;
  commit: Index;
  applied: Index;
  /** The number of commands that the member's machine has applied, including those in a restored snapshot. */
  effects = 0;
  /** The member's term and last log index while it is the leader; otherwise null. */
  leading: { readonly term: Term; last: Index } | null = null;
  /** For each pending read, by its context: the group's commit index when the read started. */
  readonly reads: Map<number, Index> = new Map();
  /**
   * The peers that have asked this instance for commit offers, and whether they did so only as guests. A peer is never
   * deleted, because the simulated network can deliver an offer after its recipient has restarted with other options.
   */
  readonly askingPeers: Map<NodeId, 'guest' | 'lasting'> = new Map();
  /** The members that granted a pre-vote in this member's most recent PreVote round. */
  preVotes: Set<NodeId> = new Set();
  /** While the member is the leader: the value of its `Raft.ticks` at each peer's last response. */
  readonly answered: Map<NodeId, number> = new Map();
  /** The value of `Raft.ticks` when the link to each peer last reported a transfer of large messages. */
  readonly transferred: Map<NodeId, number> = new Map();
  /** The longest election timeout in effect since a quorum last responded, in ticks. */
  electionTicks = 0;
  /** The last term in which the member received `TimeoutNow`; null if it never did. */
  askedToLeadIn: Term | null = null;
  /** The sizes of the uncommitted commands that the member has appended as leader of its current term. */
  readonly uncommitted: BytesByIndex = new BytesByIndex();
  /** The newest durable snapshot; null if there is none. `sinceSnapshot` holds the entries applied after it. */
  snapshot: Snapshot | null;
  readonly sinceSnapshot: BytesByIndex = new BytesByIndex();
  /** Whether a new snapshot was overdue at the last check. */
  isSnapshotDue = false;
  /** The value of `Raft.ticks` when an overdue snapshot last had to wait for a transfer or a receipt. */
  snapshotHeldAt: number = Number.NEGATIVE_INFINITY;
  /** When a snapshot was last being written, on the member's clock. */
  snapshotWrittenAt: number = Number.NEGATIVE_INFINITY;
  /** The last applied entry at that time. */
  snapshotWrittenThrough = 0;
  /** The last applied index that `sinceSnapshot` includes. */
  counted: Index;

  constructor(id: NodeId, raft: Raft, home: MemberProcessView) {
    this.id = id;
    this.raft = raft;
    this.home = home;
    this.commit = raft.commit;
    this.applied = raft.appliedIndex;
    this.counted = raft.appliedIndex;
    this.snapshot = raft.snapshot;
  }
}
