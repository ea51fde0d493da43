/**
 * Decides which members vote, one change at a time (rules V1 to V15). The leader's autopilot calls `nextVoterChange`
 * with its facts about each member, and proposes the result. The function is pure, and ignores the order of the
 * members.
 *
 * It avoids three bugs that have cost other implementations their quorum. Promoting before demoting a dead voter turned
 * three voters into four, two of them dead (hashicorp/raft-autopilot#55). Recomputing the best set from scratch demoted
 * the leader itself (scylladb#23888). A dead voter that was missing from the input kept its vote forever
 * (scylladb#30801), so `members` must contain every voter of the configuration.
 */
import { neededToCommit } from '../../core/two-voters.ts';
import { defaultVoterPolicy } from '../member-options.ts';
import { byTimeOnline, hasLiveMajority, isCandidate, isLive, type MemberFacts, without } from './member-facts.ts';
import { Seats, type VoterRules } from './seats.ts';
import type { DemotionReason, VoterChange, VoterDecision } from './voter-decision.ts';

export type DecideVoters = (members: readonly MemberFacts[], policy: VoterRules) => VoterDecision;

/** Returns the next change of voters, or the reason why there is none. The first rule that applies decides. */
export const nextVoterChange: DecideVoters = (members, policy) => {
  if (votersToSpare(members) < 0) return { kind: 'none', reason: 'no-majority' };
  const seats = new Seats(members, policy);
  return (
    leaveHiddenLeader(seats) ??
    releaseLostVoter(seats) ??
    releaseHiddenPhone(seats) ??
    moveOnlyVote(seats) ??
    demoteSurplus(seats) ??
    awaitSuccessor(seats) ??
    promoteCandidate(seats)
  );
};

/** V13: a hidden phone transfers the leadership. If no voter can take it, the later rules first promote one. */
function leaveHiddenLeader(seats: Seats): VoterChange | null {
  const { voters } = seats;
  if (!voters.some((voter) => voter.isLeader && seats.isAboutToFreeze(voter))) return null;
  const able = voters.filter((voter) => isLive(voter) && !voter.cannotLead && !seats.isAboutToFreeze(voter));
  const successor = best(able, ({ isPhone, hiddenMs }) => 2 * Number(isPhone) + Number(hiddenMs > 0));
  return successor && { kind: 'transfer', id: successor.id, reason: 'leader-hidden' };
}

/** V5, V9: a voter that has left or timed out is demoted. With `minVoters`, it is replaced, or keeps its vote. */
function releaseLostVoter(seats: Seats): VoterChange | null {
  const { voters, floor, wanted, policy } = seats;
  const needsSuccessor = floor > 0 && voters.length <= wanted;
  for (const lost of lostVoters(seats)) {
    const reason = lost.liveness.kind === 'left' ? 'left' : 'vanished';
    const isDispensable = seats.isDispensable(lost);
    const successor = needsSuccessor || !isDispensable ? successorOf(lost, seats, policy.stableMs) : null;
    if (successor !== null) return succession(voters, lost, successor, reason);
    if (isDispensable) return { kind: 'demote', id: lost.id, reason };
  }
  return null;
}

/** V13: a hidden phone gives up its vote before it freezes, which leaves no time to wait for `stableMs`. */
function releaseHiddenPhone(seats: Seats): VoterChange | null {
  const { voters, hidingFloor, wanted } = seats;
  const phones = voters.filter((voter) => !voter.isLeader && seats.isAboutToFreeze(voter));
  for (const phone of phones.sort((one, other) => other.hiddenMs - one.hiddenMs)) {
    const successor = voters.length <= wanted ? successorOf(phone, seats, 0) : null;
    if (successor !== null) return succession(voters, phone, successor, 'hidden');
    const isSpare = voters.length > hidingFloor && seats.isDispensable(phone);
    if (isSpare) return { kind: 'demote', id: phone.id, reason: 'hidden' };
  }
  return null;
}

/** V8: to move the only vote, the always-on member is promoted, requests leadership, and demotes the page. */
function moveOnlyVote({ members, voters, wanted }: Seats): VoterDecision | null {
  if (wanted !== 1) return null;
  const isHandingOver =
    voters.length === 2 && voters.every((voter) => isLive(voter) && voter.isAlwaysOn !== voter.isLeader);
  return isHandingOver ? { kind: 'none', reason: 'awaiting-handover' } : alwaysOnPromotion(members);
}

/** Demotes a voter if there are too many, preferably an unresponsive one. */
function demoteSurplus(seats: Seats): VoterChange | null {
  const { voters, wanted } = seats;
  // P17: a revoked voter is about to lose its vote. If it counted, the successor that it needs would be demoted first.
  if (voters.filter(({ isRevoked }) => !isRevoked).length <= wanted) return null;
  const dispensable = voters.filter((voter) => seats.isDispensable(voter));
  const absent = dispensable.filter((voter) => !isLive(voter));
  const surplus = worstOf(absent.length > 0 ? absent : dispensable, voters, seats);
  return surplus && { kind: 'demote', id: surplus.id, reason: 'surplus' };
}

/** V9: nobody else is promoted while a lost voter keeps its vote. */
function awaitSuccessor(seats: Seats): VoterDecision | null {
  const lost = lostVoters(seats);
  if (lost.length === 0) return null;
  const isExpected = seats.expected.some((member) => lost.some((voter) => seats.maySucceed(member, voter)));
  return { kind: 'none', reason: isExpected ? 'awaiting-candidate' : 'at-minimum' };
}

/** V1, V3: promotes the best candidate if a seat is free, or if it is strictly better than a voter. */
function promoteCandidate(seats: Seats): VoterDecision {
  const { voters, wanted, floor } = seats;
  // V2: with an odd number of voters and one offline, demote before promoting. A promotion would raise the quorum, and
  // the group would stall if the new voter failed too.
  const live = voters.filter(isLive);
  if (voters.length % 2 === 1 && live.length < voters.length) return { kind: 'none', reason: 'awaiting-return' };
  const candidates = stableCandidates(seats);
  const next = best(candidates, (candidate) => seats.cost([...voters, candidate]));
  if (next !== null && voters.length < Math.min(wanted, seats.countFor([...live, ...candidates]))) {
    return { kind: 'promote', id: next.id, reason: 'free-seat' };
  }
  const better = voters.length === wanted ? betterCandidate(candidates, seats) : null;
  // The next decision demotes the surplus voter.
  if (better !== null && floor === 0) return { kind: 'promote', id: better.id, reason: 'better' };
  if (live.length < voters.length) return { kind: 'none', reason: 'awaiting-return' };
  const worst = better && worstOf(followersOf(voters), [...voters, better], seats);
  if (better && worst) return { kind: 'replace', id: worst.id, successor: better.id, reason: 'less-stable' };
  return { kind: 'none', reason: voters.length < wanted ? 'awaiting-candidate' : 'settled' };
}

/**
 * Returns the next change that takes the vote from a member that signs out (V10) or is a guest (V15); null if none is
 * due or possible. It applies under any policy, and without one.
 */
export function resignationChange(members: readonly MemberFacts[]): VoterChange | null {
  const voters = members.filter(({ isVoter }) => isVoter);
  const resigned = voters.filter(({ hasResigned, isGuest }) => hasResigned === true || isGuest === true);
  // Offline voters go first and the leader last, because each change needs those who are online.
  const next = best(resigned, (voter) => Number(isLive(voter)) + Number(voter.isLeader));
  if (next === null || votersToSpare(members) < 0) return null;
  const reason = next.hasResigned ? 'resigned' : 'guest';
  if (hasLiveMajority(without(voters, next))) return { kind: 'demote', id: next.id, reason };
  const candidates = members.toSorted(byTimeOnline).filter((member) => isCandidate(member, 0));
  const successor = best(candidates, ({ isInMemory, isKnown }) => (isInMemory ? 2 : Number(!isKnown)));
  return successor && succession(voters, next, successor, reason);
}

/** Returns the promotion of an always-on member if a page is the only voter (V8); otherwise null. */
export function alwaysOnPromotion(members: readonly MemberFacts[]): VoterChange | null {
  if (members.some(({ isVoter, isLeader, isAlwaysOn }) => isVoter && (isAlwaysOn || !isLeader))) return null;
  const candidate = members.find((member) => member.isAlwaysOn && isCandidate(member, 0));
  return candidate === undefined ? null : { kind: 'promote', id: candidate.id, reason: 'always-on' };
}

/** Returns how many more voters can fail while the rest can still commit (V6); negative if they already cannot. */
export function votersToSpare(members: readonly MemberFacts[]): number {
  const voters = members.filter(({ isVoter }) => isVoter);
  return voters.filter(isLive).length - neededToCommit(voters.length);
}

/**
 * Returns the voters that have left, or have been unreachable for `vanishedMs` (V5). The least likely to return goes
 * first, and then the one that has been offline longest.
 */
function lostVoters(seats: Seats): MemberFacts[] {
  const isLost = ({ liveness, isLeader, isRestoring }: MemberFacts): boolean => {
    if (isLeader || liveness.kind === 'here') return false;
    // V4: a voter that is receiving a snapshot does not count as offline, however long it is silent.
    return liveness.kind === 'left' || (liveness.forMs >= seats.policy.vanishedMs && !isRestoring);
  };
  return seats.voters
    .filter(isLost)
    .sort((one, other) => seats.riskOf(other) - seats.riskOf(one) || other.liveness.forMs - one.liveness.forMs);
}

/** Returns the best candidate for the vote of `voter`; null if there is none. */
function successorOf(voter: MemberFacts, seats: Seats, stableMs: number): MemberFacts | null {
  const others = without(seats.voters, voter);
  const candidates = seats.members.filter((member) => isCandidate(member, stableMs) && seats.maySucceed(member, voter));
  return best(candidates, (candidate) => seats.cost([...others, candidate]));
}

/** Returns the first step of moving a vote. A joint change would need both of two voters (M4), so these first grow. */
function succession(
  voters: readonly MemberFacts[],
  voter: MemberFacts,
  successor: MemberFacts,
  reason: DemotionReason,
): VoterChange {
  if (voters.length <= 2) return { kind: 'promote', id: successor.id, reason: 'free-seat' };
  return { kind: 'replace', id: voter.id, successor: successor.id, reason };
}

function stableCandidates(seats: Seats): MemberFacts[] {
  const { members, voters, policy } = seats;
  // A sole voter is a single point of failure, so any second voter is promoted without waiting for it to be stable.
  if (voters.length === 1) return members.filter((member) => isCandidate(member, 0));
  // V8: the group depends on its pages while an always-on member has no vote, so a long `stableMs` is capped.
  const alwaysOnMs = Math.min(policy.stableMs, defaultVoterPolicy.stableMs);
  const stable = members.filter((member) => isCandidate(member, member.isAlwaysOn ? alwaysOnMs : policy.stableMs));
  return stable.filter((member) => !seats.isAboutToFreeze(member));
}

/** Returns a candidate that would strictly lower the cost by replacing a voter, or null: ties cause no change (V1). */
function betterCandidate(candidates: readonly MemberFacts[], seats: Seats): MemberFacts | null {
  const { voters } = seats;
  const costWith = (candidate: MemberFacts): number =>
    Math.min(...followersOf(voters).map((voter) => seats.cost([...without(voters, voter), candidate])));
  const candidate = best(candidates, costWith);
  return candidate !== null && costWith(candidate) < seats.cost(voters) ? candidate : null;
}

/** Returns the one of `choices` without which `voters` cost least. On a tie, established voters stay. */
function worstOf(choices: readonly MemberFacts[], voters: readonly MemberFacts[], seats: Seats): MemberFacts | null {
  return best(choices.toReversed(), (member) => seats.cost(without(voters, member)));
}

const followersOf = (voters: readonly MemberFacts[]): MemberFacts[] => voters.filter(({ isLeader }) => !isLeader);

/** Returns the first member with the lowest cost; null if there is none. */
function best(members: readonly MemberFacts[], costOf: (member: MemberFacts) => number): MemberFacts | null {
  let found: MemberFacts | null = null;
  let lowest = Infinity;
  for (const member of members) {
    const itsCost = costOf(member);
    if (itsCost >= lowest) continue;
    found = member;
    lowest = itsCost;
  }
  return found;
}
