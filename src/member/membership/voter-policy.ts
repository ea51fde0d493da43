/**
 * Decides which members vote, one change at a time (rules V1 to V10). The leader's autopilot calls `nextVoterChange`
 * with its facts about each member, and proposes the result. The function is pure, and ignores the order of the
 * members.
 *
 * It avoids three bugs that have cost other implementations their quorum. Promoting before demoting a dead voter turned
 * three voters into four, two of them dead (hashicorp/raft-autopilot#55). Recomputing the best set from scratch demoted
 * the leader itself (scylladb#23888). A dead voter that was missing from the input kept its vote forever
 * (scylladb#30801), so `members` must contain every voter of the configuration.
 */
import { neededToCommit } from '../../core/two-voters.ts';
import { type VoterPolicy, defaultVoterPolicy } from '../member-options.ts';
import type { MemberFacts } from './member-facts.ts';
import type { VoterChange, VoterDecision } from './voter-decision.ts';

export type DecideVoters = (members: readonly MemberFacts[], policy: VoterPolicy) => VoterDecision;

/** Returns the next change of voters, or the reason why there is none. */
export const nextVoterChange: DecideVoters = (members, policy) => {
  if (votersToSpare(members) < 0) return { kind: 'none', reason: 'no-majority' };
  const ordered = [...members].sort(byTimeOnline);
  const voters = ordered.filter(({ isVoter }) => isVoter);
  const floor = voterFloor(ordered, policy);
  const expected = ordered.filter((member) => isExpected(member, policy));
  const wanted = Math.max(floor, voterCount(expected, policy));
  const lost = lostVoter(voters, policy);
  if (lost !== null) {
    const succession = floor > 0 && voters.length <= wanted ? successionOf(lost, ordered, policy) : null;
    if (succession !== null) return succession;
    if (voters.length > floor) return { kind: 'demote', id: lost.id, reason: absenceOf(lost) };
    const hasNewcomer = expected.some(({ isVoter }) => !isVoter);
    return { kind: 'none', reason: hasNewcomer ? 'awaiting-candidate' : 'at-minimum' };
  }

  // V8: to move the only vote, the always-on member is promoted, requests leadership, and demotes the page.
  const promotion = wanted === 1 ? alwaysOnPromotion(ordered) : null;
  if (promotion !== null) return promotion;
  if (wanted === 1 && isHandingOver(voters)) return { kind: 'none', reason: 'awaiting-handover' };
  const surplus = voters.length > wanted ? surplusVoter(voters, policy) : null;
  if (surplus !== null) return { kind: 'demote', id: surplus.id, reason: 'surplus' };

  // V2: with an odd number of voters and one offline, demote before promoting. A promotion would raise the quorum, and
  // the group would stall if the new voter failed too.
  const live = voters.filter(isLive);
  if (voters.length % 2 === 1 && live.length < voters.length) return { kind: 'none', reason: 'awaiting-return' };
  // A sole voter is a single point of failure, so a second voter is promoted without waiting for it to be stable.
  const stableMs = voters.length === 1 ? 0 : policy.stableMs;
  // V8: the group depends on its pages while an always-on member has no vote, so a long `stableMs` is capped.
  const alwaysOnMs = Math.min(stableMs, defaultVoterPolicy.stableMs);
  const candidates = ordered.filter((member) => isCandidate(member, member.isAlwaysOn ? alwaysOnMs : stableMs));
  const next = best(candidates, (candidate) => cost([...voters, candidate], policy));
  if (next !== null && voters.length < Math.min(wanted, voterCount([...live, ...candidates], policy))) {
    return { kind: 'promote', id: next.id, reason: 'free-seat' };
  }
  const better = voters.length === wanted ? betterCandidate(voters, candidates, policy) : null;
  if (better !== null && floor === 0) return { kind: 'promote', id: better.id, reason: 'better' };
  if (live.length < voters.length) return { kind: 'none', reason: 'awaiting-return' };
  const worst = better && surplusVoter([...voters, better], policy);
  if (better && worst) return { kind: 'replace', id: worst.id, successor: better.id, reason: 'less-stable' };
  return { kind: 'none', reason: voters.length < wanted ? 'awaiting-candidate' : 'settled' };
};

/** Returns the number of voters that must remain (V9); 0 if `minVoters` does not apply. */
function voterFloor(members: readonly MemberFacts[], { minVoters = 0 }: VoterPolicy): number {
  if (minVoters === 0 || members.some(({ isAlwaysOn }) => isAlwaysOn)) return 0;
  const voters = members.filter(({ isVoter }) => isVoter);
  const revoked = voters.filter(({ isRevoked }) => isRevoked);
  const isNeeded = (voter: MemberFacts): boolean => 2 * without(voters, voter).filter(isLive).length < voters.length;
  // P16: commands wait until a removed user has lost the vote, and that change must leave a majority online (V2).
  if (revoked.length > 0 && revoked.every(isNeeded)) return 0;
  return Math.min(minVoters, voters.length);
}

/** Returns the change that gives a lost voter's place to an online member; null if there is no candidate. */
function successionOf(lost: MemberFacts, members: readonly MemberFacts[], policy: VoterPolicy): VoterChange | null {
  const others = members.filter((member) => member.isVoter && member !== lost);
  const candidates = members.filter((member) => isCandidate(member, policy.stableMs));
  const successor = best(candidates, (candidate) => cost([...others, candidate], policy));
  if (successor === null) return null;
  // A joint change would need both of two voters (M4). Three are also closer to the minimum.
  if (others.length === 1) return { kind: 'promote', id: successor.id, reason: 'free-seat' };
  return { kind: 'replace', id: lost.id, successor: successor.id, reason: absenceOf(lost) };
}

const absenceOf = ({ liveness }: MemberFacts): 'left' | 'vanished' => (liveness.kind === 'left' ? 'left' : 'vanished');

/** Returns the next change that takes the vote from a member that signs out (V10); null if none is due or possible. */
export function resignationChange(members: readonly MemberFacts[]): VoterChange | null {
  const voters = members.filter(({ isVoter }) => isVoter);
  const resigned = voters.filter(({ hasResigned }) => hasResigned);
  // Offline voters go first and the leader last, because each change needs those who are online.
  const next = best(resigned, (voter) => Number(isLive(voter)) + Number(voter.isLeader));
  if (next === null || votersToSpare(members) < 0) return null;
  const others = without(voters, next);
  if (hasLiveMajority(others)) return { kind: 'demote', id: next.id, reason: 'resigned' };
  const successor = members.toSorted(byTimeOnline).find((member) => isCandidate(member, 0));
  if (successor === undefined) return null;
  // A joint change would need both of two voters (M4).
  if (others.length <= 1) return { kind: 'promote', id: successor.id, reason: 'free-seat' };
  return { kind: 'replace', id: next.id, successor: successor.id, reason: 'resigned' };
}

const hasLiveMajority = (voters: readonly MemberFacts[]): boolean => 2 * voters.filter(isLive).length > voters.length;

/** Returns the promotion of an always-on member if a page is the only voter (V8); otherwise null. */
export function alwaysOnPromotion(members: readonly MemberFacts[]): VoterChange | null {
  if (members.some(({ isVoter, isLeader, isAlwaysOn }) => isVoter && (isAlwaysOn || !isLeader))) return null;
  const candidate = members.find((member) => member.isAlwaysOn && isCandidate(member, 0));
  return candidate === undefined ? null : { kind: 'promote', id: candidate.id, reason: 'always-on' };
}

/** Returns whether the voters are a page that leads and an always-on member that can succeed it. */
function isHandingOver(voters: readonly MemberFacts[]): boolean {
  return voters.length === 2 && voters.every((voter) => isLive(voter) && voter.isAlwaysOn !== voter.isLeader);
}

/** Returns how many more voters can fail while the rest can still commit (V6); negative if they already cannot. */
export function votersToSpare(members: readonly MemberFacts[]): number {
  const voters = members.filter(({ isVoter }) => isVoter);
  return voters.filter(isLive).length - neededToCommit(voters.length);
}

/**
 * Returns how many of `members` should vote. Odd numbers are preferred, because one more voter tolerates no more
 * failures. Each browser gets one vote (V3), but up to three tabs of one browser may vote, because they close one at a
 * time.
 */
function voterCount(members: readonly MemberFacts[], { voters: most, votersOfTwo }: VoterPolicy): number {
  const count = Math.min(members.length, most);
  if (count <= 2) return Math.min(count, votersOfTwo);
  // V7: the always-on members must form a quorum when all pages close at once. The leader of two voters commits alone
  // (W1).
  const staying = members.filter(({ isAlwaysOn }) => isAlwaysOn).length;
  if (staying > 0) return Math.min(most, Math.max(2, 2 * staying - 1));
  const browsers = new Set(members.map(({ browser }) => browser)).size;
  const odd = browsers % 2 === 1 ? browsers : browsers - 1;
  return Math.min(most, Math.max(3, odd));
}

/**
 * Returns a voter that has left, or has been unreachable for `vanishedMs` (V5); null if there is none.
 * The voter that has been offline longest goes first.
 */
function lostVoter(voters: readonly MemberFacts[], { vanishedMs }: VoterPolicy): MemberFacts | null {
  const isLost = ({ liveness: presence, isLeader, isRestoring }: MemberFacts): boolean => {
    if (isLeader || presence.kind === 'here') return false;
    // V4: a voter that is receiving a snapshot does not count as offline, however long it is silent.
    return presence.kind === 'left' || (presence.forMs >= vanishedMs && !isRestoring);
  };
  return best(voters.filter(isLost), ({ liveness: presence }) => -presence.forMs);
}

/**
 * Picks the voter to demote when there are too many: preferably an unresponsive one, and the one whose removal leaves
 * the lowest `cost`. Never picks the leader.
 */
function surplusVoter(voters: readonly MemberFacts[], policy: VoterPolicy): MemberFacts | null {
  const others = voters.filter(({ isLeader }) => !isLeader);
  const absent = others.filter((member) => !isLive(member));
  // On a tie, demote the most recently connected voter, so that established voters stay.
  const newestFirst = (absent.length > 0 ? absent : others).toReversed();
  return best(newestFirst, (member) => cost(without(voters, member), policy));
}

/**
 * Returns a candidate that would strictly lower the `cost` by replacing a voter, or null: ties cause no change (V1).
 * After the promotion, the next decision demotes the surplus voter.
 */
function betterCandidate(
  voters: readonly MemberFacts[],
  candidates: readonly MemberFacts[],
  policy: VoterPolicy,
): MemberFacts | null {
  const replaceable = voters.filter(({ isLeader }) => !isLeader);
  const costWith = (candidate: MemberFacts): number =>
    Math.min(...replaceable.map((voter) => cost([...without(voters, voter), candidate], policy)));
  const candidate = best(candidates, costWith);
  return candidate !== null && costWith(candidate) < cost(voters, policy) ? candidate : null;
}

/**
 * Scores a set of voters; lower is better (V3). The penalties, largest first: sharing a browser, running on a phone,
 * being hidden, and being a page rather than an always-on process.
 */
function cost(voters: readonly MemberFacts[], { hiddenMs }: VoterPolicy): number {
  const shared = voters.length - new Set(voters.map(({ browser }) => browser)).size;
  const phones = voters.filter(({ isPhone }) => isPhone).length;
  // V1 (no change on a tie): pages are often hidden together, so a hidden candidate is penalized at once, and a voter
  // only after `hiddenMs`.
  const hidden = voters.filter((member) => member.hiddenMs >= (member.isVoter ? Math.max(1, hiddenMs) : 1)).length;
  const pages = voters.filter(({ isAlwaysOn }) => !isAlwaysOn).length;
  return shared * 1e9 + phones * 1e6 + hidden * 1e3 + pages;
}

/** Returns whether the member can acknowledge entries, and so counts toward a quorum. */
function isLive({ liveness: presence, isRestoring, isLeader }: MemberFacts): boolean {
  return isLeader || (presence.kind === 'here' && !isRestoring);
}

function isCandidate(
  { isVoter, mayVote, liveness: presence, isCaughtUp, isRestoring }: MemberFacts,
  stableMs: number,
): boolean {
  if (isVoter || !mayVote || !isCaughtUp || isRestoring) return false;
  return presence.kind === 'here' && presence.forMs >= stableMs;
}

/**
 * Returns whether the member may vote and is online or only briefly offline. Reloads thus keep the voter count stable.
 */
function isExpected({ mayVote, liveness: presence, isRestoring }: MemberFacts, { vanishedMs }: VoterPolicy): boolean {
  return mayVote && (presence.kind === 'here' || isRestoring || presence.forMs < vanishedMs);
}

function without(members: readonly MemberFacts[], member: MemberFacts): MemberFacts[] {
  return members.filter((other) => other !== member);
}

/** Sorts online members first, longest online at the front, then offline members. Ties are broken by id. */
function byTimeOnline(one: MemberFacts, other: MemberFacts): number {
  const time = ({ liveness: presence }: MemberFacts): number =>
    presence.kind === 'here' ? presence.forMs : -presence.forMs;
  const first = time(one);
  const second = time(other);
  if (first !== second) return first > second ? -1 : 1;
  return one.id < other.id ? -1 : 1;
}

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
