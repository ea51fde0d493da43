/**
 * How many members should vote, and which are preferred. `voter-policy.ts` derives this from the facts for each
 * decision, and chooses the next step toward it.
 */
import type { VoterPolicy } from '../member-options.ts';
import { byTimeOnline, hasLiveMajority, isLive, type MemberFacts, without } from './member-facts.ts';

export interface VoterRules extends VoterPolicy {
  /** See `MemberOptions.keepsHiddenPhones`. */
  readonly keepsHiddenPhones?: boolean | undefined;
}

/** How likely a browser is never to return, from least to most (V14). */
const risks = { known: 0, new: 1, inMemory: 2 } as const;

export class Seats {
  readonly policy: VoterRules;
  /** All members, longest online first. */
  readonly members: readonly MemberFacts[];
  readonly voters: readonly MemberFacts[];
  /** The number of voters that must remain (V9); 0 if `minVoters` does not apply. */
  readonly floor: number;
  /** The number of voters that must remain when a hidden phone has no successor (V13). */
  readonly hidingFloor: number;
  /** The members that may vote and are online or only briefly offline. Reloads thus keep `wanted` stable. */
  readonly expected: readonly MemberFacts[];
  /** The number of voters that the group should have. */
  readonly wanted: number;
  readonly #releasesHiddenPhones: boolean;

  constructor(members: readonly MemberFacts[], policy: VoterRules) {
    const hasServer = members.some(({ isAlwaysOn }) => isAlwaysOn);
    const allowsPair = policy.voters > 1 && policy.votersOfTwo === 2;
    this.#releasesHiddenPhones = allowsPair && !hasServer && policy.keepsHiddenPhones !== true;
    this.policy = policy;
    this.members = members.toSorted(byTimeOnline);
    this.voters = this.members.filter(({ isVoter }) => isVoter);
    this.floor = hasServer ? 0 : voterFloor(this.voters, policy);
    // Two voters depend on their leader (W1). Among phones, that may be the last one to be unlocked.
    this.hidingFloor = this.voters.some((voter) => !voter.isPhone && isLive(voter)) ? 2 : 3;
    this.expected = this.members.filter((member) => isExpected(member, policy));
    this.wanted = Math.max(this.floor, this.countFor(this.expected));
  }

  /** Returns how many of `members` should vote. */
  countFor(members: readonly MemberFacts[]): number {
    const { policy, voters, hidingFloor } = this;
    const awake = members.filter((member) => !this.isAboutToFreeze(member));
    const lowestRisk = Math.min(...voters.map((voter) => this.riskOf(voter)));
    const lasting = awake.filter((member) => this.riskOf(member) <= lowestRisk);
    return Math.max(
      voterCount(lasting, policy),
      // V14: browsers that are less likely to return only fill the minimum, so that they cannot outvote the others.
      Math.min(voterCount(awake, policy), policy.minVoters ?? 0),
      // V13: hidden phones keep their floor. A second voter never blocks the leader (W1), so they may also become that.
      Math.min(voterCount(members, policy), hidingFloor, Math.max(2, voters.length)),
    );
  }

  /** Returns whether the member is a hidden phone that should give up its vote (V13). A reload also hides a page. */
  isAboutToFreeze({ isPhone, hiddenMs, liveness }: MemberFacts): boolean {
    return this.#releasesHiddenPhones && isPhone && hiddenMs > 0 && liveness.kind !== 'left';
  }

  /** Returns the member's place in `risks`. Without `minVoters`, no vote outlasts a visit, and all are equal. */
  riskOf({ isKnown, isInMemory }: MemberFacts): number {
    if (this.floor === 0) return risks.known;
    if (isInMemory) return risks.inMemory;
    return isKnown ? risks.known : risks.new;
  }

  /** Returns whether `member` may get the vote of `voter`, once it is a candidate. */
  maySucceed(member: MemberFacts, voter: MemberFacts): boolean {
    // One of two voters is not replaced, but joined by a third.
    const isAsLasting = this.voters.length === 2 || this.riskOf(member) <= this.riskOf(voter);
    return !member.isVoter && isAsLasting && !this.isAboutToFreeze(member);
  }

  /** Returns whether the other voters have a majority online (V2), and fill the floor as reliably (V9, V14). */
  isDispensable(voter: MemberFacts): boolean {
    const others = without(this.voters, voter);
    const asLasting = others.filter((other) => this.riskOf(other) <= this.riskOf(voter));
    return !voter.isLeader && asLasting.length >= this.floor && hasLiveMajority(others);
  }

  /**
   * Scores a set of voters; lower is better (V3). The penalties, largest first: the risk of never returning, sharing a
   * browser, running on a phone, being hidden, and being a page rather than an always-on process.
   */
  cost(voters: readonly MemberFacts[]): number {
    const risk = voters.reduce((sum, voter) => sum + this.riskOf(voter), 0);
    const shared = voters.length - new Set(voters.map(({ browser }) => browser)).size;
    const phones = voters.filter(({ isPhone }) => isPhone).length;
    // V1 (no change on a tie): pages are often hidden together, so a hidden candidate is penalized at once, and a voter
    // only after `hiddenMs`.
    const graceMs = Math.max(1, this.policy.hiddenMs);
    const hidden = voters.filter(({ hiddenMs, isVoter }) => hiddenMs >= (isVoter ? graceMs : 1)).length;
    const pages = voters.filter(({ isAlwaysOn }) => !isAlwaysOn).length;
    return risk * 1e12 + shared * 1e9 + phones * 1e6 + hidden * 1e3 + pages;
  }
}

function voterFloor(voters: readonly MemberFacts[], { minVoters = 0 }: VoterPolicy): number {
  const revoked = voters.filter(({ isRevoked }) => isRevoked);
  const isNeeded = (voter: MemberFacts): boolean => !hasLiveMajority(without(voters, voter));
  // P16: commands wait until a removed user has lost the vote, and that change must leave a majority online (V2).
  if (revoked.length > 0 && revoked.every(isNeeded)) return 0;
  return Math.min(minVoters, voters.length);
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

function isExpected({ mayVote, liveness, isRestoring }: MemberFacts, { vanishedMs }: VoterPolicy): boolean {
  return mayVote && (liveness.kind === 'here' || isRestoring || liveness.forMs < vanishedMs);
}
