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
  /** Whether the member's page has declared that it will not return (V15). */
  readonly isGuest?: boolean;
  /** Whether the member's browser was already a member some hours ago (V14). */
  readonly isKnown?: boolean;
  /** Whether the member loses its store when its page closes. */
  readonly isInMemory?: boolean;
  /** Whether the member has halted, or has not taken over the leadership when it was offered. */
  readonly cannotLead?: boolean;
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

/** Returns whether the member can acknowledge entries, and so counts toward a quorum. */
export function isLive({ liveness, isRestoring, isLeader }: MemberFacts): boolean {
  return isLeader || (liveness.kind === 'here' && !isRestoring);
}

export function hasLiveMajority(voters: readonly MemberFacts[]): boolean {
  return 2 * voters.filter(isLive).length > voters.length;
}

/** Returns whether the member is a learner that can be promoted now, and has been online for `stableMs`. */
export function isCandidate(member: MemberFacts, stableMs: number): boolean {
  const { isVoter, mayVote, liveness, isCaughtUp, isRestoring } = member;
  if (isVoter || !mayVote || !isCaughtUp || isRestoring) return false;
  return liveness.kind === 'here' && liveness.forMs >= stableMs;
}

export function without(members: readonly MemberFacts[], member: MemberFacts): MemberFacts[] {
  return members.filter((other) => other !== member);
}

/** Sorts online members first, longest online at the front, then offline members. Ties are broken by id. */
export function byTimeOnline(one: MemberFacts, other: MemberFacts): number {
  const time = ({ liveness }: MemberFacts): number => (liveness.kind === 'here' ? liveness.forMs : -liveness.forMs);
  const first = time(one);
  const second = time(other);
  if (first !== second) return first > second ? -1 : 1;
  return one.id < other.id ? -1 : 1;
}
