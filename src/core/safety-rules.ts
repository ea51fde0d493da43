/**
 * The safety rules, each as a small pure function that cites its source. The core makes every safety decision by
 * calling one of them, so a test or a lesson can replace a rule with a broken version, and a trace listener can see why
 * each decision was made.
 *
 * "Paper" is Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (extended version).
 * "Dissertation" is Ongaro, "Consensus: Bridging Theory and Practice". Rule numbers such as E3 refer to
 * docs/internals/rules.md.
 */
import type { Index, LeaderContact, NodeId, Term } from './types.ts';

/** The algorithm's safety rules as pure functions. Ids such as E3 refer to `docs/internals/rules.md`. */
export const standardRules = {
  /** E3. A voter grants its vote only to a log at least as up to date as its own. [paper, section 5.4.1] */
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
   * E4. A member votes for at most one candidate per term, and may repeat that vote. It casts no new vote in a term
   * whose leader it already knows. [paper, figure 2]
   */
  mayVoteInTerm(of: {
    readonly candidate: NodeId;
    readonly vote: NodeId | null;
    readonly leader: NodeId | null;
  }): boolean {
    return of.vote === of.candidate || (of.vote === null && of.leader === null);
  },

  /**
   * E7. An election is disruptive if the voter had contact with a leader within the minimum election timeout, unless
   * that leader requested it. [dissertation, sections 4.2.3 and 6.2]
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
   * E14, E16, M12. Only a voter that has not been removed starts an election, and not while a snapshot or a committed
   * membership change is waiting to be applied. [etcd-io/raft `promotable`, `hup`]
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
   * M12. A candidate was removed if it is not a member and its log ends at or before our applied index. A member added
   * later would hold the entry that added it. [dissertation, section 4.2.3; ids are never reused]
   */
  wasRemoved(of: { readonly isMember: boolean; readonly candidateLastIndex: Index; readonly applied: Index }): boolean {
    return !of.isMember && of.candidateLastIndex <= of.applied;
  },

  /** E13. A term has at most one leader. [paper, Election Safety] */
  isLeaderOfTerm(of: { readonly known: NodeId | null; readonly sender: NodeId }): boolean {
    return of.known === null || of.known === of.sender;
  },

  /** CheckQuorum. A leader without contact to a majority of voters steps down. [dissertation, section 6.2] */
  mayGoOnLeading(of: { readonly quorumIsActive: boolean }): boolean {
    return of.quorumIsActive;
  },

  /**
   * R1. An entry below our commit index matches every leader's log, so it needs no term check, even if we have
   * compacted it. [etcd-io/raft]
   */
  isKnownToAgree(of: { readonly index: Index; readonly commit: Index }): boolean {
    return of.index < of.commit;
  },

  /** R1. Entries are accepted only after an entry that both logs hold. [paper, section 5.3] */
  extendsLog(of: { readonly prevTerm: Term; readonly ownTermAtPrev: Term | undefined }): boolean {
    return of.ownTermAtPrev === of.prevTerm;
  },

  /**
   * R2. Only an entry with a different term truncates the log. An append that ends before the end of the log implies
   * nothing about later entries. [paper, section 5.3]
   */
  isConflict(of: { readonly ownTerm: Term | undefined; readonly sentTerm: Term | undefined }): boolean {
    return of.ownTerm !== undefined && of.sentTerm !== undefined && of.ownTerm !== of.sentTerm;
  },

  /**
   * R3. Only uncommitted entries may be overwritten. A conflict with a committed entry is a fatal error. [paper, Leader
   * Completeness]
   */
  mayOverwrite(of: { readonly conflict: Index; readonly commit: Index }): boolean {
    return of.conflict > of.commit;
  },

  /** R4. A follower commits only as far as this message has verified its log. [paper, figure 2] */
  followerCommit(of: { readonly leaderCommit: Index; readonly verified: Index }): Index {
    return Math.min(of.leaderCommit, of.verified);
  },

  /** R5. A heartbeat verifies no entries, so its commit index is at most the follower's match. [etcd-io/raft] */
  heartbeatCommit(of: { readonly commit: Index; readonly match: Index }): Index {
    return Math.min(of.commit, of.match);
  },

  /** R7. The leader's commit index is capped at what we acknowledged. If it exceeds our log, we have lost data. */
  holdsWhatWasCommitted(of: { readonly commit: Index; readonly lastIndex: Index }): boolean {
    return of.commit <= of.lastIndex;
  },

  /** R6. A leader commits only entries of its own term by counting replicas. [paper, section 5.4.2] */
  mayCommitByCounting(of: { readonly entryTerm: Term | undefined; readonly term: Term }): boolean {
    return of.entryTerm === of.term;
  },

  /** R10. An acknowledgement above the leader's last index is refused: such an entry was never sent. */
  isPossibleAcknowledgement(of: { readonly index: Index; readonly lastIndex: Index }): boolean {
    return of.index <= of.lastIndex;
  },

  /**
   * M1. Only one membership change is in progress at a time: the previous one must be applied first. [paper, section 6]
   */
  isChangeFree(of: { readonly pendingChangeIndex: Index; readonly applied: Index }): boolean {
    return of.pendingChangeIndex <= of.applied;
  },

  /**
   * M2. A leader proposes no membership change until it has committed an entry in its term. [raft-dev, "bug in
   * single-server changes"]
   */
  mayChangeMembership(of: { readonly commitTerm: Term | undefined; readonly term: Term }): boolean {
    return of.commitTerm === of.term;
  },

  /**
   * M3. A simple membership change adds or removes at most one voter; more require joint consensus. [dissertation,
   * section 4.3]
   */
  mayChangeAtOnce(of: { readonly alteredVoters: number }): boolean {
    return of.alteredVoters <= 1;
  },

  /** M9. Compare-and-set: a change applies only to the configuration version that its proposer expects. */
  isExpectedVersion(of: { readonly expected: Index | null; readonly version: Index }): boolean {
    return of.expected === null || of.expected === of.version;
  },

  /**
   * W1. In a two-voter group, the leader commits alone while the other voter is unresponsive, but only once an entry
   * that it appended under the two-voter configuration is committed. Until then, voters of the previous configuration
   * could elect the other voter. [Howard, Malkhi and Spiegelman, "Flexible Paxos"]
   */
  mayDecideAlone(of: { readonly isOtherSilent: boolean; readonly commit: Index; readonly sealIndex: Index }): boolean {
    return of.isOtherSilent && of.commit >= of.sealIndex;
  },

  /**
   * W2. Returns how far the leader of a two-voter group may commit alone while its log has a membership change that
   * lets another leader be elected without its vote. Entries after that change need a quorum of the next configuration.
   * If the change removes the leader's own vote, so does the change itself: otherwise the next voters might never
   * receive it, and would wait for a vote that no longer exists.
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
   * W5. The leader of a two-voter group must not grant its vote in advance while its store records that it may lead
   * alone. Otherwise both voters could be elected.
   */
  mayLeaveVote(of: { readonly mayLeadAlone: boolean }): boolean {
    return !of.mayLeadAlone;
  },

  /**
   * W4, T1. A voter takes over from a departed leader once its log has the entry that the leader specified. If the
   * leader granted its vote in advance, that is the last committed entry; otherwise it is the leader's last entry.
   */
  maySucceed(of: { readonly isCommitted: boolean; readonly term: Term; readonly ownTerm: Term | undefined }): boolean {
    return of.isCommitted || of.ownTerm === of.term;
  },

  /**
   * W6. A leader that commits alone holds every committed entry, and the other voter cannot be elected without its
   * vote. It may therefore lead again after a restart, unless its log has a membership change that lets another leader
   * be elected without it.
   */
  mayLeadAlone(of: { readonly hasOpeningChange: boolean }): boolean {
    return !of.hasOpeningChange;
  },

  /**
   * W4. A vote that a departing leader granted in advance counts only in the next election, and only under the same
   * configuration.
   */
  mayCountLastVote(of: { readonly isNextTerm: boolean; readonly isVersionInForce: boolean }): boolean {
    return of.isNextTerm && of.isVersionInForce;
  },

  /** M14. A learner is promoted to voter only once it has caught up. [dissertation, section 4.2.1] */
  mayPromote(of: { readonly isLearner: boolean; readonly isCaughtUp: boolean }): boolean {
    return !of.isLearner || of.isCaughtUp;
  },

  /**
   * M10, M19. Removed and banned ids are never added again. An id identifies one lifetime of a replica; a ban covers
   * all ids with its prefix. [dragonboat]
   */
  mayComeIn(of: { readonly wasRemoved: boolean; readonly isBanned: boolean }): boolean {
    return !of.wasRemoved && !of.isBanned;
  },

  /** T1. Leadership is transferred to a voter that holds the whole log. [dissertation, section 3.10] */
  mayTakeOver(of: { readonly isVoter: boolean; readonly match: Index; readonly lastIndex: Index }): boolean {
    return of.isVoter && of.match === of.lastIndex;
  },

  /** Q1. A leader answers reads only once an entry of its term is committed. [dissertation, section 6.4] */
  knowsCommit(of: { readonly commitTerm: Term | undefined; readonly term: Term }): boolean {
    return of.commitTerm === of.term;
  },

  /** Q2, M4, Q8. A read is confirmed once a quorum acknowledges a heartbeat round that started after the read. */
  isConfirmed(of: { readonly round: number; readonly quorumRound: number }): boolean {
    return of.round <= of.quorumRound;
  },

  /** Q5. A read is served when the read index is applied. [dissertation, section 6.4] */
  mayServeRead(of: { readonly readIndex: Index; readonly applied: Index }): boolean {
    return of.readIndex <= of.applied;
  },

  /** S1. A snapshot is sent only in place of compacted entries, and only to a responsive member. [etcd-io/raft] */
  maySendSnapshot(of: { readonly prevTerm: Term | undefined; readonly recentlyActive: boolean }): boolean {
    return of.prevTerm === undefined && of.recentlyActive;
  },

  /** S3. A snapshot at or below the commit index is ignored: it would roll the state back. [etcd-io/raft `restore`] */
  isSnapshotNews(of: { readonly snapshotIndex: Index; readonly commit: Index }): boolean {
    return of.snapshotIndex > of.commit;
  },

  /**
   * S3. If the log contains the snapshot's last entry, it matches up to that entry, so it is retained and the snapshot
   * is not installed. [paper, section 7]
   */
  holdsSnapshot(of: { readonly snapshotTerm: Term; readonly ownTerm: Term | undefined }): boolean {
    return of.ownTerm === of.snapshotTerm;
  },

  /** S8. Compaction drops only entries that are applied and covered by a snapshot. [hashicorp/raft] */
  mayCompact(of: { readonly index: Index; readonly applied: Index; readonly snapshotIndex: Index }): boolean {
    return of.index <= of.applied && of.index <= of.snapshotIndex;
  },

  /** R21. Returns the highest index that may be applied: entries must be committed, and durable on this replica. */
  applicable(of: { readonly commit: Index; readonly durable: Index }): Index {
    return Math.min(of.commit, of.durable);
  },

  /**
   * F1. Fetched entries are accepted only after an entry that this log holds, because a restart may have rolled back
   * the commit index sent in the request.
   */
  followsOwnLog(of: { readonly prevTerm: Term; readonly ownTermAtPrev: Term | undefined }): boolean {
    return of.ownTermAtPrev === of.prevTerm;
  },

  /**
   * F5. A sync source is acceptable only if its leader contact is newer, or has fewer hops, than the best that this
   * replica has advertised (`told`). Such a contact cannot have come from this replica, which prevents cycles among
   * sources. [RFC 8966, section 3.5.1]
   */
  leadsToLeader(of: { readonly contact: LeaderContact; readonly told: LeaderContact | null }): boolean {
    const { contact, told } = of;
    if (told === null) return true;
    if (contact.term !== told.term) return contact.term > told.term;
    return contact.round === told.round ? contact.hops < told.hops : contact.round > told.round;
  },

  /** R18. A proposal must fit within the limit on uncommitted bytes, unless nothing is uncommitted. [etcd-io/raft] */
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
