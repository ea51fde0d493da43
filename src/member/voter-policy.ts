/**
 * Decides which members vote, one change at a time (V1 to V7). The leader's autopilot calls `nextVoterChange` with what
 * it knows of each member, and proposes the answer. A pure function: the same facts give the same answer, in any order.
 *
 * Three other implementations have lost groups here. A promotion before the demotion of a voter that is gone made four
 * voters of three, two of them dead (hashicorp/raft-autopilot#55). A best set that was computed afresh took the vote
 * from the leader itself (scylladb#23888). And a voter that was left out of the facts, because it was gone, kept its
 * vote for ever (scylladb#30801): so `members` has to hold every voter of the configuration.
 */
import { neededToCommit } from '../core/two-voters.ts';
import type { NodeId } from '../core/types.ts';
import type { VoterPolicy } from './member-options.ts';

export interface Attendance {
  readonly kind:
    /** Linked to the leader, and answering. */
    | 'here'
    /** It closed its links: its page is gone. */
    | 'left'
    /** Silent, or its links broke. */
    | 'vanished';
  /** Milliseconds; Infinity for a learner that this leader never saw. */
  readonly forMs: number;
}

/** What the leader knows of a member. */
export interface KnownMember {
  readonly id: NodeId;
  /** Members of one browser share a disk and a network, and fail together. */
  readonly browser: string;
  readonly isVoter: boolean;
  readonly isLeader: boolean;
  /** False for a reader (M18). */
  readonly mayVote: boolean;
  readonly presence: Attendance;
  /** How long its page has been hidden, in milliseconds; 0 while it is visible. */
  readonly hiddenMs: number;
  readonly isPhone: boolean;
  /** It is no page, but a process that keeps the log without the application's code. */
  readonly isAlwaysOn: boolean;
  /** It keeps up with the log (M14). Not asked of voters. */
  readonly isCaughtUp: boolean;
  /** It takes in a snapshot: alive, but it acknowledges nothing until that is done. */
  readonly isRestoring: boolean;
}

export type VoterChange =
  | { readonly kind: 'promote'; readonly id: NodeId; readonly reason: 'free-seat' | 'better' }
  | { readonly kind: 'demote'; readonly id: NodeId; readonly reason: 'left' | 'vanished' | 'surplus' };

export type VoterDecision =
  | VoterChange
  | {
      readonly kind: 'none';
      readonly reason:
        /** Too few voters answer to commit anything. */
        | 'no-majority'
        /** A voter is away, but not for long. */
        | 'awaiting-return'
        /** A member will get a vote when it has been there for a while, and has the log. */
        | 'awaiting-candidate'
        | 'settled';
    };

export type DecideVoters = (members: readonly KnownMember[], policy: VoterPolicy) => VoterDecision;

/** The next change of the voters, if there is one. */
export const nextVoterChange: DecideVoters = (members, policy) => {
  if (votersToSpare(members) < 0) return { kind: 'none', reason: 'no-majority' };
  const ordered = [...members].sort(byTimeHere);
  const voters = ordered.filter(({ isVoter }) => isVoter);
  const lost = lostVoter(voters, policy);
  if (lost !== null) return lost;

  const wanted = seats(
    ordered.filter((member) => isExpected(member, policy)),
    policy,
  );
  const surplus = voters.length > wanted ? surplusVoter(voters, policy) : null;
  if (surplus !== null) return { kind: 'demote', id: surplus.id, reason: 'surplus' };

  // V2: one more voter than an odd number raises the majority. If the new one fails as well, that is one too many.
  const live = voters.filter(isLive);
  if (voters.length % 2 === 1 && live.length < voters.length) return { kind: 'none', reason: 'awaiting-return' };
  // A group with one voter ends with that page: it gives the second vote at once.
  const stableMs = voters.length === 1 ? 0 : policy.stableMs;
  const candidates = ordered.filter((member) => isCandidate(member, stableMs));
  const next = best(candidates, (candidate) => cost([...voters, candidate], policy));
  if (next !== null && voters.length < Math.min(wanted, seats([...live, ...candidates], policy))) {
    return { kind: 'promote', id: next.id, reason: 'free-seat' };
  }
  const better = voters.length === wanted ? betterCandidate(voters, candidates, policy) : null;
  if (better !== null) return { kind: 'promote', id: better.id, reason: 'better' };
  if (live.length < voters.length) return { kind: 'none', reason: 'awaiting-return' };
  return { kind: 'none', reason: voters.length < wanted ? 'awaiting-candidate' : 'settled' };
};

/** V6: how many more voters may go while the others still commit; negative when they do not. */
export function votersToSpare(members: readonly KnownMember[]): number {
  const voters = members.filter(({ isVoter }) => isVoter);
  return voters.filter(isLive).length - neededToCommit(voters.length);
}

/**
 * How many of these members should vote. An even number survives no more failures than the odd one below it, and costs
 * more. One voter for each browser (V3), but up to 3 in any case: tabs that are members of their own close one by one.
 */
function seats(members: readonly KnownMember[], { voters: most, votersOfTwo }: VoterPolicy): number {
  const count = Math.min(members.length, most);
  if (count <= 2) return Math.min(count, votersOfTwo);
  // V7: those that always stay have to be enough when all pages close at once. One of two decides alone (W1).
  const staying = members.filter(({ isAlwaysOn }) => isAlwaysOn).length;
  if (staying > 0) return Math.min(most, Math.max(2, 2 * staying - 1));
  const browsers = new Set(members.map(({ browser }) => browser)).size;
  const odd = browsers % 2 === 1 ? browsers : browsers - 1;
  return Math.min(most, Math.max(3, odd));
}

/** V5: the voter that has lost its vote by being away, the one that is gone for longest first. */
function lostVoter(voters: readonly KnownMember[], { vanishedMs }: VoterPolicy): VoterChange | null {
  const isLost = ({ presence, isLeader, isRestoring }: KnownMember): boolean => {
    if (isLeader || presence.kind === 'here') return false;
    // V4: a page that is busy with a snapshot may be silent for long.
    return presence.kind === 'left' || (presence.forMs >= vanishedMs && !isRestoring);
  };
  const lost = best(voters.filter(isLost), ({ presence }) => -presence.forMs);
  if (lost === null) return null;
  return { kind: 'demote', id: lost.id, reason: lost.presence.kind === 'left' ? 'left' : 'vanished' };
}

/** The voter that the group can best do without: one that is not there, else the one whose vote is worth least. */
function surplusVoter(voters: readonly KnownMember[], policy: VoterPolicy): KnownMember | null {
  const others = voters.filter(({ isLeader }) => !isLeader);
  const absent = others.filter((member) => !isLive(member));
  // The newest goes first: ties keep what is.
  const newestFirst = (absent.length > 0 ? absent : others).toReversed();
  return best(newestFirst, (member) => cost(without(voters, member), policy));
}

/** V1: a candidate that is better than a voter, not only as good. That voter is one too many then, and goes. */
function betterCandidate(
  voters: readonly KnownMember[],
  candidates: readonly KnownMember[],
  policy: VoterPolicy,
): KnownMember | null {
  const replaceable = voters.filter(({ isLeader }) => !isLeader);
  const costWith = (candidate: KnownMember): number =>
    Math.min(...replaceable.map((voter) => cost([...without(voters, voter), candidate], policy)));
  const candidate = best(candidates, costWith);
  return candidate !== null && costWith(candidate) < cost(voters, policy) ? candidate : null;
}

/** V3: what speaks against a set of voters: first shared browsers, then phones, hidden pages, and pages at all. */
function cost(voters: readonly KnownMember[], { hiddenMs }: VoterPolicy): number {
  const shared = voters.length - new Set(voters.map(({ browser }) => browser)).size;
  const phones = voters.filter(({ isPhone }) => isPhone).length;
  // V1: pages are often hidden together. One that has just been hidden is no better than one that was a moment longer.
  const hidden = voters.filter((member) => member.hiddenMs >= (member.isVoter ? hiddenMs : 1)).length;
  const pages = voters.filter(({ isAlwaysOn }) => !isAlwaysOn).length;
  return shared * 1e9 + phones * 1e6 + hidden * 1e3 + pages;
}

/** Whether the member acknowledges entries, so that it counts towards a majority. */
function isLive({ presence, isRestoring, isLeader }: KnownMember): boolean {
  return isLeader || (presence.kind === 'here' && !isRestoring);
}

function isCandidate({ isVoter, mayVote, presence, isCaughtUp, isRestoring }: KnownMember, stableMs: number): boolean {
  if (isVoter || !mayVote || !isCaughtUp || isRestoring) return false;
  return presence.kind === 'here' && presence.forMs >= stableMs;
}

/** Whether the member is there, or may be back in a moment: a page that is reloaded changes no number of votes. */
function isExpected({ mayVote, presence, isRestoring }: KnownMember, { vanishedMs }: VoterPolicy): boolean {
  return mayVote && (presence.kind === 'here' || isRestoring || presence.forMs < vanishedMs);
}

function without(members: readonly KnownMember[], member: KnownMember): KnownMember[] {
  return members.filter((other) => other !== member);
}

/** Members that are there come first, the longest of them at the front; ids decide between equals. */
function byTimeHere(one: KnownMember, other: KnownMember): number {
  const time = ({ presence }: KnownMember): number => (presence.kind === 'here' ? presence.forMs : -presence.forMs);
  const [first, second] = [time(one), time(other)];
  if (first !== second) return first > second ? -1 : 1;
  return one.id < other.id ? -1 : 1;
}

/** The first of those with the lowest cost. */
function best(members: readonly KnownMember[], costOf: (member: KnownMember) => number): KnownMember | null {
  let found: KnownMember | null = null;
  let lowest = Number.POSITIVE_INFINITY;
  for (const member of members) {
    const itsCost = costOf(member);
    if (itsCost >= lowest) continue;
    found = member;
    lowest = itsCost;
  }
  return found;
}

const sentences: Readonly<Record<VoterDecision['reason'], string>> = {
  'free-seat': 'promoted: the group needs more voters',
  better: 'promoted: replaces a less stable voter',
  left: 'demoted: its page was closed',
  // The simulator's check of rule V4 recognizes this reason by the word "away".
  vanished: 'demoted: away for too long',
  surplus: 'demoted: the group needs fewer voters',
  'no-majority': 'too few voters are reachable to change the voters',
  'awaiting-return': 'a voter is unreachable, but within its grace period',
  'awaiting-candidate': 'a member will be promoted once it is stable and has caught up',
  settled: 'no change of voters is needed',
};

/** A decision in a sentence, for the status and the trace. */
export function explainDecision(decision: VoterDecision): string {
  const sentence = sentences[decision.reason];
  return decision.kind === 'none' ? sentence : `${decision.id} ${sentence}`;
}
