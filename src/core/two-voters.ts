/**
 * Flexible quorums for groups of two voters (rules W1 to W9 in docs/internals/two-voters.md; Howard, Malkhi and
 * Spiegelman, "Flexible Paxos", 2016).
 *
 * A majority of two is both, so with plain Raft, closing either browser would stop the group. Instead, an election
 * needs both votes, and the leader commits alone while the other voter is unresponsive. A leader that shuts down
 * gracefully grants its vote for the next term in advance, so that the other voter can take over immediately.
 */
import { decodeConfiguration, isOnlyVoter, isVoter } from './configuration.ts';
import { majority, quorumIndex } from './quorum.ts';
import type { Leader } from './role-state.ts';
import type { RaftState } from './raft-state.ts';
import { appendAsLeader } from './roles.ts';
import type { Rules } from './safety-rules.ts';
import type { Configuration, Index, NodeId, TimeoutNow } from './types.ts';

/**
 * Returns the other voter of a two-voter group. Returns null in any other configuration, or if this replica is not a
 * voter.
 */
export function otherVoterOfPair({ id, configuration }: RaftState): NodeId | null {
  const { voters } = configuration;
  if (!isPair(configuration) || !voters.includes(id)) return null;
  return voters.find((voter) => voter !== id) ?? null;
}

export function isPair({ voters, outgoing }: Configuration): boolean {
  return voters.length === 2 && outgoing.length === 0;
}

/**
 * Returns the fewest voters, including the leader, that can commit an entry: a majority, or just the leader if there
 * are two (W1).
 */
export function neededToCommit(voters: number): number {
  return voters === 2 ? 1 : majority(voters);
}

/**
 * Updates the leader's two-voter state after a membership change takes effect. If the group has just become a two-voter
 * group, appends a no-op entry (`pairIndex`) that both voters must store before the leader may commit alone (W1). The
 * danger is that the other voter has not applied the change yet: the voters of the previous configuration could then
 * elect it without this leader, and it would overwrite the entries committed alone. Storing the no-op also tells it
 * that the change is committed, so it no longer campaigns under the previous configuration (E16).
 *
 * No such entry is needed if the group already had two voters, because no third member can elect either of them. The
 * leader can therefore add learners while the other voter is unresponsive. Nor is one needed if the leader was the only
 * voter, because no member could be elected without it.
 */
export function confirmPair(replica: RaftState, leader: Leader, before: Configuration): void {
  const { log, term, configuration } = replica;
  if (isPair(before) && isPair(configuration)) return;
  const other = otherVoterOfPair(replica);
  const progress = other === null ? undefined : leader.progress.get(other);
  leader.isOtherSilent = false;
  if (progress?.isDisconnected === true) {
    // The new voter disconnected while it was still a learner, just before its promotion took effect.
    leader.isOtherSilent = true;
    progress.recentlyActive = false;
  }
  if (isOnlyVoter(before, replica.id)) return;
  leader.pairIndex = log.lastIndex + 1;
  if (other === null) return;
  appendAsLeader(replica, leader, [{ index: leader.pairIndex, term, kind: 'empty', data: new Uint8Array(0) }]);
}

/**
 * Returns whether the leader of a two-voter group may currently act without the other voter (W1). False in other
 * groups.
 * @param assumeOtherSilent evaluate as if the other voter were unresponsive
 */
export function decidesAlone(
  replica: RaftState,
  leader: Leader,
  rules: Rules = replica.rules,
  assumeOtherSilent = false,
): boolean {
  const other = otherVoterOfPair(replica);
  if (other === null) return false;
  const progress = leader.progress.get(other);
  // W7: a voter whose link is too slow counts as unresponsive.
  const isOtherSlow = (progress?.backlogTicks ?? 0) >= replica.electionTicks;
  return rules.mayDecideAlone({
    isOtherSilent: assumeOtherSilent || isOtherSlow || (leader.isOtherSilent && progress?.recentlyActive !== true),
    commit: replica.log.commit,
    sealIndex: leader.pairIndex,
  });
}

/**
 * Returns whether a learner's copy counts like that of the other voter (W9). A server that may commit alone waits for
 * that voter only to have a second copy, which a page that asks for commit offers can hold as well.
 */
export function isSecondCopy(replica: RaftState, leader: Leader, id: NodeId): boolean {
  const { options, configuration, log, offerRequests } = replica;
  if (!offerRequests.asksForOffers(id) || !configuration.learners.includes(id)) return false;
  return replica.offerRules.countsLearner({
    isServer: !options.leavesVote,
    mayCommitAlone: decidesAlone(replica, leader, replica.untracedRules, true),
    hasUnappliedChange: leader.pendingChangeIndex > log.applied,
    isRecoverySource: !configuration.readers.includes(id) && offerRequests.isRecoverySource(id),
  });
}

/** Returns the highest uncommitted index that the leader and a second copy have both stored; 0 if there is none. */
function indexWithSecondCopy(replica: RaftState, leader: Leader): Index {
  let copied = 0;
  for (const id of replica.configuration.learners) {
    const match = leader.progress.get(id)?.match ?? 0;
    if (match > Math.max(copied, replica.log.commit) && isSecondCopy(replica, leader, id)) copied = match;
  }
  return Math.min(copied, leader.progress.get(replica.id)?.match ?? 0);
}

/**
 * Returns the highest index that the leader of a two-voter group may commit without the other voter: alone (W1), or
 * with a second copy (W9). Returns 0 if it may do neither.
 */
export function indexCommittedAlone(replica: RaftState, leader: Leader): Index {
  if (!decidesAlone(replica, leader)) return indexWithSecondCopy(replica, leader);
  const matchOf = (id: NodeId): Index => leader.progress.get(id)?.match ?? 0;
  const match = matchOf(replica.id);
  const change = openingChange(replica);
  if (change === null || change.version > match) return match;
  const nextQuorum = quorumIndex(change, matchOf);
  const keepsVote = isVoter(change, replica.id);
  return replica.rules.commitAlone({ match, openingChange: change.version, keepsVote, nextQuorum });
}

/**
 * Returns the latest heartbeat round that the leader of a two-voter group confirms for reads without the other voter.
 * Returns 0 if it may not act alone, or if a membership change is waiting to be applied (W3).
 */
export function roundConfirmedAlone(replica: RaftState, leader: Leader): number {
  const isSettled = replica.log.nextChange === null;
  return isSettled && decidesAlone(replica, leader) ? (leader.progress.get(replica.id)?.round ?? 0) : 0;
}

/**
 * Returns the configuration version for which the leader of a two-voter group may grant its next vote in advance (W4);
 * null if it may not grant it.
 */
export function advanceVoteVersion(replica: RaftState, leader: Leader): Index | null {
  const { log, term, configuration, rules } = replica;
  if (otherVoterOfPair(replica) === null || log.commit < leader.pairIndex) return null;
  if (!rules.knowsCommit({ commitTerm: log.termAt(log.commit), term })) return null;
  const isServer = !replica.options.leavesVote;
  if (isServer && !replica.offerRules.mayVoteInAdvance({ offered: leader.offered, commit: log.commit })) return null;
  const stored = [replica.durableHardState, ...replica.pendingWrites.map(({ write }) => write.hardState)];
  const mayLeadAlone = stored.some((hardState) => hardState?.mayLeadAlone === true);
  const isConfigurationDurable = replica.durableCommit >= configuration.version;
  return rules.mayLeaveVote({ mayLeadAlone, isConfigurationDurable }) ? configuration.version : null;
}

/**
 * Returns whether the vote that the previous leader granted in advance counts in the election that this replica has
 * just started (W4). False if it granted none.
 */
export function mayCountLastVote(replica: RaftState, { vote, term }: TimeoutNow): boolean {
  const { configuration, rules } = replica;
  if (otherVoterOfPair(replica) === null) return false;
  return rules.mayCountLastVote({
    isNextTerm: replica.term > term,
    isVersionInForce: configuration.version === vote,
  });
}

/**
 * Records the other voter's vote for this candidate without a response. Call it if that voter granted its vote in
 * advance (W4), or if this replica may lead alone (W6).
 */
export function countOtherVote({ role }: RaftState, other: NodeId): void {
  if (role.name !== 'candidate') return;
  role.votes.set(other, true);
  role.hasBothVotes = true;
}

/**
 * Computes `HardState.mayLeadAlone`: whether this member of a two-voter group may become leader again without the
 * other's vote (W6). On a leader, it is true while the leader acts alone, or, without `leavesVote`, while it would be
 * allowed to. A former leader keeps the flag until it has contact with another leader, or enters a new term other than
 * by campaigning.
 */
export function mayLeadAlone(replica: RaftState): boolean {
  const { id, role, term, writtenHardState: before, configuration, untracedRules: quietRules, options } = replica;
  if (role.name === 'candidate') return role.hasBothVotes;
  if (role.name !== 'leader') return before.mayLeadAlone === true && before.term === term && replica.leader === null;
  // A leader without `leavesVote` can set the flag even while the other voter is online: once the flag is stored it
  // grants no vote in advance (W5), so that voter cannot be elected without it.
  const keepsVote = !options.leavesVote;
  const isAlone = decidesAlone(replica, role, quietRules, keepsVote) || (keepsVote && isOnlyVoter(configuration, id));
  if (!isAlone) return false;
  return quietRules.mayLeadAlone({ hasOpeningChange: openingChange(replica) !== null });
}

/**
 * Returns whether this member of a two-voter group can win an election without a response from the other voter (W6).
 */
export function mayElectAlone(replica: RaftState): boolean {
  return otherVoterOfPair(replica) !== null && mayLeadAlone(replica);
}

/**
 * Returns whether an unapplied change takes this replica's vote. Nothing from that change on commits without the other
 * voter (W2), so a leader must not stay in office alone: the members would wait, and be offered no recovery.
 */
export function isLeavingPair(replica: RaftState): boolean {
  const change = openingChange(replica);
  return change !== null && !isVoter(change, replica.id);
}

/**
 * Returns the configuration of the unapplied membership change, if it lets another leader be elected without this
 * replica's vote; otherwise null. A leader has at most one unapplied change (M1, E16).
 */
function openingChange({ id, log }: RaftState): Configuration | null {
  const { nextChange } = log;
  const entry = nextChange === null ? undefined : log.entryAt(nextChange);
  const next = entry === undefined ? null : decodeConfiguration(entry.data, entry.index);
  return next === null || isOnlyVoter(next, id) || isPair(next) ? null : next;
}
