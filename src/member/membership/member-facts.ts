/** The input of the voter policy: what the leader knows about each member. */
import type { NodeId } from '../../core/types.ts';

export interface Liveness {
  readonly kind:
    /** Online: connected to the leader and responsive. */
    | 'here'
    /** The member closed its link gracefully, for example because its page closed. */
    | 'left'
    /** Unreachable: the member is unresponsive, or its link broke. */
    | 'vanished';
  /**
   * How long the member has been in this state, in milliseconds; Infinity for a learner that this leader never saw
   * online.
   */
  readonly forMs: number;
}

/** What the leader knows about a member, as input for the voter policy. */
export interface MemberFacts {
  readonly id: NodeId;
  /** The id of the member's browser. Members of one browser share a disk and a network, and fail together. */
  readonly browser: string;
  readonly isVoter: boolean;
  readonly isLeader: boolean;
  /**
   * Whether the member is eligible to vote. Read-only members (M18) and removed devices are not. Always true for a
   * current voter.
   */
  readonly mayVote: boolean;
  /** Whether a voter is about to lose its vote, because its user was removed or has become a reader. */
  readonly isRevoked?: boolean;
  /** Whether the member is signing out (V10). */
  readonly hasResigned?: boolean;
  readonly liveness: Liveness;
  /** How long the member's page has been hidden, in milliseconds; 0 while it is visible. */
  readonly hiddenMs: number;
  readonly isPhone: boolean;
  /** Whether the member is a long-running, log-only process rather than a page. */
  readonly isAlwaysOn: boolean;
  /** Whether the member has caught up with the log, which a promotion requires (M14). Ignored for voters. */
  readonly isCaughtUp: boolean;
  /** Whether the member is receiving a snapshot. It is alive, but acknowledges no entries until it has finished. */
  readonly isRestoring: boolean;
}
