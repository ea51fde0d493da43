/** One run of a member, from its start to a crash, with what the checkers remember about it. */
import type { Raft } from '../../../src/core/raft.ts';
import type { Index, NodeId, Snapshot, Term } from '../../../src/core/types.ts';
import type { Sessions } from '../../../src/machine/sessions.ts';
import type { PeopleTable } from '../../../src/people/table.ts';
import { BytesByIndex } from './bytes-by-index.ts';

/** What the checkers can see of a member's process. */
export interface MemberProcessView {
  /** Commands that wait for an outcome, and their bytes. */
  readonly pendingCommands: number;
  readonly pendingCommandBytes: number;
  /** The sessions that its machine remembers, with the outcomes that their proposers have not confirmed. */
  readonly sessions: Pick<Sessions, 'size' | 'outcomeBytes'>;
  /** Null in a group without people. */
  readonly people: PeopleTable | null;
  /** Whether a snapshot, or a part of one, is on its way to the disk. */
  readonly isKeepingSnapshot: boolean;
  /** Whether its code is older than the group's version. It applies nothing then, and takes no snapshots. */
  readonly isOutdated?: boolean;
  /** Bytes of snapshots that were requested from the disk and have not arrived. */
  readonly bytesBeingRead: number;
  /** The members that it is linked to, as far as it was told. */
  readonly linked: Pick<ReadonlySet<NodeId>, 'has'>;
}

export class MemberRun {
  readonly id: NodeId;
  readonly raft: Raft;
  readonly home: MemberProcessView;
  commit: Index;
  applied: Index;
  /** How many effects its machine has applied, or was restored with. */
  effects = 0;
  /** While it leads: its term and the end of its log. */
  leading: { readonly term: Term; last: Index } | null = null;
  /** For each read that has begun, by its context: the commit index of the group at that moment. */
  readonly reads: Map<number, Index> = new Map();
  /** The members that granted a vote in the current pre-vote, or the last one. */
  preVotes: Set<NodeId> = new Set();
  /**
   * While it leads: the last round of heartbeats that it has begun, and for each member the round in which it last
   * answered.
   */
  round = 0;
  readonly answered: Map<NodeId, number> = new Map();
  /** The longest election timeout in force since a quorum answered, in ticks. */
  electionTicks = 0;
  /** The last term whose leader has asked it to stand for election. */
  askedToLeadIn: Term | null = null;
  /** Commands that it has appended as the leader of its term, and that are not committed. */
  readonly uncommitted: BytesByIndex = new BytesByIndex();
  /** The newest durable snapshot, and the entries that were applied since. */
  snapshot: Snapshot | null;
  readonly sinceSnapshot: BytesByIndex = new BytesByIndex();
  /** Whether those were enough for another snapshot when they were last checked. */
  isSnapshotDue = false;
  /** The last applied index that is counted there. */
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
