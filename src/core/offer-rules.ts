/**
 * The decisions behind commit offers (`commit-offers.ts`), as pure functions that a test can replace with broken ones.
 * They are not part of `standardRules`, because `flotilla/core` and the lessons keep the paper's commit rule.
 */
import type { Index } from './types.ts';

/** Reads wait for offered entries (Q10), so nothing is offered while more than this is still in transfer. */
export const maxOfferedBytes: number = 64 * 1024;

export const standardOfferRules = {
  /** R28. Returns whether the leader may offer entries to a member that has asked for offers. */
  mayOffer(of: {
    /** Whether the leader would commit on this member's acknowledgement: both are a quorum, or W9 applies. */
    readonly completesCommit: boolean;
    /** Before the first commit of its term, the leader's entries may be of an earlier one (paper, figure 8). */
    readonly knowsCommit: boolean;
    /** A follower that applied a change before the leader could not use the leader's vote in advance (W4). */
    readonly hasUnappliedChange: boolean;
    /** The bytes that are uncommitted, or that the member has not acknowledged, whichever is more. */
    readonly backlogBytes: number;
  }): boolean {
    return of.completesCommit && of.knowsCommit && !of.hasUnappliedChange && of.backlogBytes <= maxOfferedBytes;
  },

  /** R28. Returns the index to offer: the leader writes and sends in parallel, but offers only what it has stored. */
  offeredIndex(of: { readonly durable: Index; readonly lastSent: Index }): Index {
    return Math.min(of.durable, of.lastSent);
  },

  /** R28. Returns the part of an offer that a follower accepts: the append proves a match only up to `verified`. */
  acceptedOffer(of: { readonly offered: Index; readonly verified: Index }): Index {
    return Math.min(of.offered, of.verified);
  },

  /** R28. Returns the index up to which a follower commits: its own copy is the one that the offer still lacked. */
  earlyCommit(of: { readonly offered: Index; readonly durable: Index }): Index {
    return Math.min(of.offered, of.durable);
  },

  /** Q10. Returns the read index: a follower may already have reported the result of any offered entry. */
  readIndex(of: { readonly commit: Index; readonly offered: Index }): Index {
    return Math.max(of.commit, of.offered);
  },

  /** Q10. Returns whether the leader may hand out a read index. The next leader's log may never reach an offer. */
  mayReleaseRead(of: { readonly readIndex: Index; readonly commit: Index }): boolean {
    return of.readIndex <= of.commit;
  },

  /** W9. Returns whether the leader of two voters may commit on a learner's copy, instead of the other voter's. */
  countsLearner(of: {
    /** Only a server does not rely on votes in advance, which could elect the other voter without the entry. */
    readonly isServer: boolean;
    /** Whether W1 would let the leader commit alone if the other voter were unresponsive. */
    readonly mayCommitAlone: boolean;
    /** The change may allow an election without this leader (W2). */
    readonly hasUnappliedChange: boolean;
    /** Whether the server could get the entry back from this learner, if it lost its own disk. */
    readonly isRecoverySource: boolean;
  }): boolean {
    return of.isServer && of.mayCommitAlone && !of.hasUnappliedChange && of.isRecoverySource;
  },

  /** W9. Returns whether a server may vote in advance: the other voter may lack an entry that a learner commits. */
  mayVoteInAdvance(of: { readonly offered: Index; readonly commit: Index }): boolean {
    return of.offered <= of.commit;
  },
};

export type OfferRules = typeof standardOfferRules;
