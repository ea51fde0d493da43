/**
 * The safety rules, each as a small pure function, most with a citation of their source. The core makes its safety
 * decisions by calling them, so a test or a lesson can replace a rule with a broken version, and a trace listener can
 * see why each decision was made.
 *
 * "Paper" is Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (extended version).
 * "Dissertation" is Ongaro, "Consensus: Bridging Theory and Practice". Rule numbers such as E3 refer to
 * docs/internals.
 */
import type { Index, LeaderContact, NodeId, Term } from './types.ts';

/** The algorithm's safety rules as pure functions. Ids such as E3 are those of `docs/internals`. */
export const standardRules = {
  /**
   * E3. Returns whether the candidate's log is at least as up to date as the voter's, which ends at `lastIndex` and
   * `lastTerm`. Only then may the voter grant its vote. [paper, section 5.4.1]
   */
  isUpToDate(of: {
    readonly lastTerm: Term;
    readonly lastIndex: Index;
    readonly candidateLastTerm: Term;
    readonly candidateLastIndex: Index;
  }): boolean {
    if (of.candidateLastTerm !== of.lastTerm) return of.candidateLastTerm > of.lastTerm;
    return of.candidateLastIndex >= of.lastIndex;
  },

  /**
   * E4. Returns whether a member may vote for `candidate`, given its `vote` and the `leader` that it knows in this term
   * (null for none). It may repeat its vote, but casts a new one only if it has neither voted nor seen a leader.
   * [paper, figure 2]
   */
  mayVoteInTerm(of: {
    readonly candidate: NodeId;
    readonly vote: NodeId | null;
    readonly leader: NodeId | null;
  }): boolean {
    return of.vote === of.candidate || (of.vote === null && of.leader === null);
  },

  /**
   * E7. Returns whether a vote request is disruptive and must be refused: the voter has a `leader`, and its last
   * contact was within the minimum election timeout (`electionTicks`). An election that the leader requested
   * (`isTransfer`) is never disruptive. [dissertation, sections 4.2.3 and 6.2]
   */
  isDisturbance(of: {
    readonly leader: NodeId | null;
    readonly ticksSinceContact: number;
    readonly electionTicks: number;
    readonly isTransfer: boolean;
  }): boolean {
    return !of.isTransfer && of.leader !== null && of.ticksSinceContact < of.electionTicks;
  },

  /**
   * E14, E16, M12. Returns whether a replica may start an election. It must be a voter that is eligible to lead
   * (`canLead`) and has not been removed. Neither a snapshot (`isRestoring`) nor a committed membership change
   * (`hasUnappliedChange`) may be waiting to be applied. [etcd-io/raft `promotable`, `hup`]
   */
  mayCampaign(of: {
    readonly canLead: boolean;
    readonly isRemoved: boolean;
    readonly isRestoring: boolean;
    readonly hasUnappliedChange: boolean;
  }): boolean {
    return of.canLead && !of.isRemoved && !of.isRestoring && !of.hasUnappliedChange;
  },

  /**
   * M12. Returns whether a candidate is a former member: it is not in the voter's configuration (`isMember`), and its
   * log ends at or before the voter's `applied` index. A member added later would hold the entry that added it, and so
   * have a longer log. [dissertation, section 4.2.3; ids are never reused]
   */
  wasRemoved(of: { readonly isMember: boolean; readonly candidateLastIndex: Index; readonly applied: Index }): boolean {
    return !of.isMember && of.candidateLastIndex <= of.applied;
  },

  /**
   * E13. Returns whether `sender` can be the leader of the current term, given the leader already `known` for that term
   * (null if none). A term has at most one leader. [paper, Election Safety]
   */
  isLeaderOfTerm(of: { readonly known: NodeId | null; readonly sender: NodeId }): boolean {
    return of.known === null || of.known === of.sender;
  },

  /**
   * CheckQuorum. Returns whether a leader may stay in office. `quorumIsActive` means that a quorum has responded since
   * the last check, or that the leader of a two-voter group may act alone. [dissertation, section 6.2]
   */
  mayGoOnLeading(of: { readonly quorumIsActive: boolean }): boolean {
    return of.quorumIsActive;
  },

  /**
   * R1. Returns whether the entry at `index` is below this replica's `commit` index. Such an entry matches every later
   * leader's log, so it needs no term check, even if it is compacted. [etcd-io/raft]
   */
  isKnownToAgree(of: { readonly index: Index; readonly commit: Index }): boolean {
    return of.index < of.commit;
  },

  /**
   * R1. Returns whether this log holds the entry that precedes the received entries, which are accepted only then.
   * `prevTerm` is that entry's term in the sender's log, and `ownTermAtPrev` in this log (undefined if absent). [paper,
   * section 5.3]
   */
  extendsLog(of: { readonly prevTerm: Term; readonly ownTermAtPrev: Term | undefined }): boolean {
    return of.ownTermAtPrev === of.prevTerm;
  },

  /**
   * R2. Returns whether the log must be truncated at an index: this log (`ownTerm`) and the append (`sentTerm`) both
   * have an entry there, with different terms. Undefined means no entry, so a short append never truncates later
   * entries. [paper, section 5.3]
   */
  isConflict(of: { readonly ownTerm: Term | undefined; readonly sentTerm: Term | undefined }): boolean {
    return of.ownTerm !== undefined && of.sentTerm !== undefined && of.ownTerm !== of.sentTerm;
  },

  /**
   * R3. Returns whether a received entry may be written at index `conflict`, where this log has a different entry or
   * none. The index must be above this replica's `commit` index; otherwise the error is fatal. [paper, Leader
   * Completeness]
   */
  mayOverwrite(of: { readonly conflict: Index; readonly commit: Index }): boolean {
    return of.conflict > of.commit;
  },

  /**
   * R4. Returns the index up to which a follower commits after an append: the leader's commit index, capped at
   * `verified`, the last index at which this append proves that the logs match. [paper, figure 2]
   */
  followerCommit(of: { readonly leaderCommit: Index; readonly verified: Index }): Index {
    return Math.min(of.leaderCommit, of.verified);
  },

  /**
   * R5. Returns the commit index to send in a heartbeat: the leader's `commit` index, capped at the follower's `match`
   * index, because a heartbeat verifies no entries. [etcd-io/raft]
   */
  heartbeatCommit(of: { readonly commit: Index; readonly match: Index }): Index {
    return Math.min(of.commit, of.match);
  },

  /**
   * R7. Returns whether this log, which ends at `lastIndex`, reaches the `commit` index that the leader sent. The
   * leader sends no index beyond what this replica has acknowledged, so false means that it has lost data.
   */
  holdsWhatWasCommitted(of: { readonly commit: Index; readonly lastIndex: Index }): boolean {
    return of.commit <= of.lastIndex;
  },

  /**
   * R6. Returns whether a leader may commit an entry because a quorum has stored it: only if the entry's term
   * (`entryTerm`) is the leader's current `term`. [paper, section 5.4.2]
   */
  mayCommitByCounting(of: { readonly entryTerm: Term | undefined; readonly term: Term }): boolean {
    return of.entryTerm === of.term;
  },

  /**
   * R10. Returns whether the `index` in an append response is within the leader's log, which ends at `lastIndex`. If
   * not, the leader ignores the response: such an entry was never sent.
   */
  isPossibleAcknowledgement(of: { readonly index: Index; readonly lastIndex: Index }): boolean {
    return of.index <= of.lastIndex;
  },

  /**
   * M1. Returns whether no membership change is in progress, so that the leader may propose one: it has `applied` its
   * log up to `pendingChangeIndex`, the last index that may hold a change. [paper, section 6]
   */
  isChangeFree(of: { readonly pendingChangeIndex: Index; readonly applied: Index }): boolean {
    return of.pendingChangeIndex <= of.applied;
  },

  /**
   * M2. Returns whether a leader has committed an entry in its current `term`, as it must before it proposes a
   * membership change. `commitTerm` is the term of its last committed entry. [raft-dev, "bug in single-server changes"]
   */
  mayChangeMembership(of: { readonly commitTerm: Term | undefined; readonly term: Term }): boolean {
    return of.commitTerm === of.term;
  },

  /**
   * M3. Returns whether a membership change can be made without joint consensus: the number of voters that it adds or
   * removes (`alteredVoters`) is at most one. [dissertation, section 4.3]
   */
  mayChangeAtOnce(of: { readonly alteredVoters: number }): boolean {
    return of.alteredVoters <= 1;
  },

  /**
   * M9. Returns whether a membership change passes its compare-and-set: the current configuration's `version` is the
   * one that the proposer `expected`. Null accepts any version.
   */
  isExpectedVersion(of: { readonly expected: Index | null; readonly version: Index }): boolean {
    return of.expected === null || of.expected === of.version;
  },

  /**
   * W1. Returns whether the leader of a two-voter group may act without the other voter. That voter must be
   * unresponsive (`isOtherSilent`), and the `commit` index must have reached `sealIndex`, an entry that the leader
   * appended under the two-voter configuration. Until then, voters of the previous configuration could elect the other
   * voter. [Howard, Malkhi and Spiegelman, "Flexible Paxos"]
   */
  mayDecideAlone(of: { readonly isOtherSilent: boolean; readonly commit: Index; readonly sealIndex: Index }): boolean {
    return of.isOtherSilent && of.commit >= of.sealIndex;
  },

  /**
   * W2. Returns the highest index that the leader of a two-voter group may commit alone while its log has a membership
   * change that lets another leader be elected without its vote. The result is at most `match`, the leader's last
   * durable index. Entries after the change need a quorum of the next configuration. If the change removes or demotes
   * the leader, the change itself needs that quorum too: otherwise the next voters might never receive it, and would
   * wait for a vote that no longer exists.
   */
  commitAlone(of: {
    readonly match: Index;
    /**
     * The index of the unapplied membership change that lets another leader be elected without this one; at most
     * `match`.
     */
    readonly openingChange: Index;
    /** Whether the leader is still a voter after the change. Default: true. */
    readonly keepsVote?: boolean;
    /** The highest index held by a quorum of the resulting configuration. */
    readonly nextQuorum: Index;
  }): Index {
    const alone = of.keepsVote === false ? of.openingChange - 1 : of.openingChange;
    return Math.min(of.match, Math.max(alone, of.nextQuorum));
  },

  /**
   * W5, W8. Returns whether the leader of a two-voter group may grant its next vote in advance. That vote is not
   * written, so the store must already keep this member from being elected alone after a restart.
   */
  mayLeaveVote(of: {
    /** W5: whether the store records, or is about to record, that this member may lead alone. */
    readonly mayLeadAlone: boolean;
    /**
     * W8: whether the durable commit index covers the configuration. If not, a restart restores an earlier one, in
     * which this member may be the sole voter. Default: true.
     */
    readonly isConfigurationDurable?: boolean;
  }): boolean {
    return !of.mayLeadAlone && of.isConfigurationDurable !== false;
  },

  /**
   * W4, T1. Returns whether a voter has the entry that it needs to succeed a leader that has stepped down, the entry at
   * `TimeoutNow.needs`. It does if it has already committed that index (`isCommitted`), or if its own entry there has
   * the leader's `term`. `ownTerm` is the term of that entry; undefined if the voter has none.
   */
  maySucceed(of: { readonly isCommitted: boolean; readonly term: Term; readonly ownTerm: Term | undefined }): boolean {
    return of.isCommitted || of.ownTerm === of.term;
  },

  /**
   * W6. Returns whether a leader that may commit alone may also lead again after a restart, without the other voter's
   * vote. It holds every committed entry, and the other voter cannot be elected without it. The exception is
   * `hasOpeningChange`: its log has an unapplied membership change that lets another leader be elected without it.
   */
  mayLeadAlone(of: { readonly hasOpeningChange: boolean }): boolean {
    return !of.hasOpeningChange;
  },

  /**
   * W4. Returns whether a candidate may count the vote that the previous leader granted in advance. The candidate must
   * have entered a term after that leader's (`isNextTerm`), and still have the configuration version for which the vote
   * was granted (`isVersionInForce`).
   */
  mayCountLastVote(of: { readonly isNextTerm: boolean; readonly isVersionInForce: boolean }): boolean {
    return of.isNextTerm && of.isVersionInForce;
  },

  /**
   * M14. Returns whether a replica may be made a voter: a learner only once it has caught up with the log, and any
   * other replica without that check. [dissertation, section 4.2.1]
   */
  mayPromote(of: { readonly isLearner: boolean; readonly isCaughtUp: boolean }): boolean {
    return !of.isLearner || of.isCaughtUp;
  },

  /**
   * M10, M19. Returns whether an id may be added to the group: it is neither in the list of removed members
   * (`wasRemoved`) nor covered by a banned prefix (`isBanned`). An id identifies one lifetime of a replica.
   * [dragonboat]
   */
  mayComeIn(of: { readonly wasRemoved: boolean; readonly isBanned: boolean }): boolean {
    return !of.wasRemoved && !of.isBanned;
  },

  /**
   * T1. Returns whether the target of a leadership transfer may be told to campaign: it is a voter, and its `match`
   * index is the leader's `lastIndex`, so it holds the whole log. [dissertation, section 3.10]
   */
  mayTakeOver(of: { readonly isVoter: boolean; readonly match: Index; readonly lastIndex: Index }): boolean {
    return of.isVoter && of.match === of.lastIndex;
  },

  /**
   * Q1. Returns whether a leader's commit index is known to be up to date, as reads require: its last committed entry
   * (of term `commitTerm`) is from its current `term`. [dissertation, section 6.4]
   */
  knowsCommit(of: { readonly commitTerm: Term | undefined; readonly term: Term }): boolean {
    return of.commitTerm === of.term;
  },

  /**
   * Q2, M4, Q8. Returns whether a read is confirmed. `round` is the first heartbeat round that started after the read,
   * and `quorumRound` the latest round that a quorum has acknowledged.
   */
  isConfirmed(of: { readonly round: number; readonly quorumRound: number }): boolean {
    return of.round <= of.quorumRound;
  },

  /**
   * Q5. Returns whether a confirmed read may be served: this replica's `applied` index has reached the `readIndex`.
   * [dissertation, section 6.4]
   */
  mayServeRead(of: { readonly readIndex: Index; readonly applied: Index }): boolean {
    return of.readIndex <= of.applied;
  },

  /**
   * K1. Returns whether the leader may send a snapshot to a member. The member must have responded recently
   * (`recentlyActive`) and need compacted entries: `prevTerm`, the term of the entry before its next index, is
   * undefined. [etcd-io/raft]
   */
  maySendSnapshot(of: { readonly prevTerm: Term | undefined; readonly recentlyActive: boolean }): boolean {
    return of.prevTerm === undefined && of.recentlyActive;
  },

  /**
   * K3. Returns whether a received snapshot is ahead of this replica's `commit` index. If not, it is ignored, because
   * it could roll the state back. [etcd-io/raft `restore`]
   */
  isSnapshotNews(of: { readonly snapshotIndex: Index; readonly commit: Index }): boolean {
    return of.snapshotIndex > of.commit;
  },

  /**
   * K3. Returns whether this log contains a received snapshot's last entry. `ownTerm` is the log's term at the
   * snapshot's index (undefined if absent). If so, the log is retained and the snapshot is not installed. [paper,
   * section 7]
   */
  holdsSnapshot(of: { readonly snapshotTerm: Term; readonly ownTerm: Term | undefined }): boolean {
    return of.ownTerm === of.snapshotTerm;
  },

  /**
   * K8. Returns whether the log may be compacted up to `index`: those entries must be `applied`, and covered by the
   * snapshot at `snapshotIndex`. [hashicorp/raft]
   */
  mayCompact(of: { readonly index: Index; readonly applied: Index; readonly snapshotIndex: Index }): boolean {
    return of.index <= of.applied && of.index <= of.snapshotIndex;
  },

  /**
   * R21. Returns the highest index that may be applied: the lower of the `commit` index and the last index that is
   * `durable` on this replica.
   */
  applicable(of: { readonly commit: Index; readonly durable: Index }): Index {
    return Math.min(of.commit, of.durable);
  },

  /**
   * F1. Returns whether this log holds the entry that precedes fetched entries, which are accepted only then.
   * `prevTerm` is that entry's term at the sync source, and `ownTermAtPrev` in this log (undefined if absent). The
   * check is needed because a restart may have rolled back the commit index sent in the request.
   */
  followsOwnLog(of: { readonly prevTerm: Term; readonly ownTermAtPrev: Term | undefined }): boolean {
    return of.ownTermAtPrev === of.prevTerm;
  },

  /**
   * F5. Returns whether a sync source's leader `contact` is better than `told`, the best that this replica has
   * advertised (null if none): it has a later term or heartbeat round, or the same round and fewer hops. Such a contact
   * cannot have come from this replica. Requiring it prevents cycles among sources. [RFC 8966, section 3.5.1]
   */
  leadsToLeader(of: { readonly contact: LeaderContact; readonly told: LeaderContact | null }): boolean {
    const { contact, told } = of;
    if (told === null) return true;
    if (contact.term !== told.term) return contact.term > told.term;
    return contact.round === told.round ? contact.hops < told.hops : contact.round > told.round;
  },

  /**
   * R18. Returns whether a leader may accept a proposal of `added` bytes while `outstanding` bytes are uncommitted: the
   * sum must not exceed `limit`, unless nothing is outstanding. [etcd-io/raft]
   */
  mayGrowUncommitted(of: { readonly outstanding: number; readonly added: number; readonly limit: number }): boolean {
    return of.outstanding === 0 || of.outstanding + of.added <= of.limit;
  },
};

/** The safety rules that a replica evaluates. See `RaftInit.rules`. */
export type Rules = typeof standardRules;
/** The name of a safety rule. */
export type RuleName = keyof Rules;

/** One evaluation of a safety rule: its inputs and its result. */
export interface Decision {
  readonly rule: RuleName;
  readonly operands: Readonly<Record<string, unknown>>;
  readonly verdict: boolean | Index;
}

/** Wraps each rule so that it reports its inputs and result to `listener`. */
export function observedRules(rules: Rules, listener: (decision: Decision) => void): Rules {
  const observe =
    <Operands extends object, Verdict extends boolean | Index>(rule: RuleName, decide: (of: Operands) => Verdict) =>
    (of: Operands): Verdict => {
      const verdict = decide(of);
      listener({ rule, operands: of as Readonly<Record<string, unknown>>, verdict });
      return verdict;
    };
  return Object.fromEntries(
    Object.entries(rules).map(([name, decide]) => [
      name,
      observe(name as RuleName, decide as (of: object) => boolean | Index),
    ]),
  ) as unknown as Rules;
}
