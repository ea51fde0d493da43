/**
 * Groups of two voters (W1 to W6 in docs/internals/rules.md). A majority of two is both, so two browsers would be no
 * safer from a close than one. The quorums are flexible instead (Howard, Malkhi and Spiegelman, "Flexible Paxos",
 * 2016): an election takes both votes, and while the other voter is silent, the leader commits alone. A leader that
 * leaves sends its vote for the next term along, so that the other goes on at once.
 */
import { decodeConfiguration, isOnlyVoter, isVoter } from './configuration.ts';
import { majority, quorumIndex } from './quorum.ts';
import type { Leader } from './role-state.ts';
import type { Replica } from './replica.ts';
import { appendAsLeader } from './roles.ts';
import type { Rules } from './safety-rules.ts';
import type { Configuration, Index, NodeId, TimeoutNow } from './types.ts';

/** The other voter of two; null in any other configuration, and for a replica that is none of the two. */
export function otherOfTwo({ id, configuration }: Replica): NodeId | null {
  const { voters } = configuration;
  if (!isPair(configuration) || !voters.includes(id)) return null;
  return voters.find((voter) => voter !== id) ?? null;
}

export function isPair({ voters, outgoing }: Configuration): boolean {
  return voters.length === 2 && outgoing.length === 0;
}

/** How many of so many voters commit an entry, the leader included: a majority, but of two the leader alone (W1). */
export function neededToCommit(voters: number): number {
  return voters === 2 ? 1 : majority(voters);
}

/**
 * A configuration is in force: a leader of two appends an empty entry, and may decide alone once that is committed
 * (W1). A change that keeps both voters needs no new entry, because no third member can elect one of them. So the
 * leader can take in learners while the other voter is silent. The second voter of a group needs none either: before,
 * no member could be elected without the first.
 */
export function sealPair(replica: Replica, leader: Leader, before: Configuration): void {
  const { log, term, configuration } = replica;
  if (isPair(before) && isPair(configuration)) return;
  const other = otherOfTwo(replica);
  const progress = other === null ? undefined : leader.progress.get(other);
  leader.isOtherSilent = false;
  if (progress?.hasGone === true) {
    // It has left as a learner, just before it got the vote.
    leader.isOtherSilent = true;
    progress.recentlyActive = false;
  }
  if (isOnlyVoter(before, replica.id)) return;
  leader.sealIndex = log.lastIndex + 1;
  if (other === null) return;
  appendAsLeader(replica, leader, [{ index: leader.sealIndex, term, kind: 'empty', data: new Uint8Array(0) }]);
}

/**
 * Whether this leader of two needs no answer of the other voter now.
 * @param isParted asks for the moment when the other falls silent
 */
export function decidesAlone(
  replica: Replica,
  leader: Leader,
  rules: Rules = replica.rules,
  isParted = false,
): boolean {
  const other = otherOfTwo(replica);
  if (other === null) return false;
  return rules.mayDecideAlone({
    isOtherSilent: isParted || (leader.isOtherSilent && leader.progress.get(other)?.recentlyActive !== true),
    commit: replica.log.commit,
    sealIndex: leader.sealIndex,
  });
}

/** How far this leader may commit without the other of two; 0 unless it decides alone. */
export function indexCommittedAlone(replica: Replica, leader: Leader): Index {
  if (!decidesAlone(replica, leader)) return 0;
  const matchOf = (id: NodeId): Index => leader.progress.get(id)?.match ?? 0;
  const match = matchOf(replica.id);
  const change = openingChange(replica);
  if (change === null || change.version > match) return match;
  const nextQuorum = quorumIndex(change, matchOf);
  const keepsVote = isVoter(change, replica.id);
  return replica.rules.commitAlone({ match, openingChange: change.version, keepsVote, nextQuorum });
}

/** The round of heartbeats that needs no answer of the other; 0 unless this leader decides alone (W3). */
export function roundConfirmedAlone(replica: Replica, leader: Leader): number {
  const isSettled = replica.log.nextChange === null;
  return isSettled && decidesAlone(replica, leader) ? (leader.progress.get(replica.id)?.round ?? 0) : 0;
}

/** The version of the configuration under which a leader of two may leave its vote behind; null if it may not (W4). */
export function lastVote(replica: Replica, leader: Leader): Index | null {
  const { log, term, configuration, rules } = replica;
  if (otherOfTwo(replica) === null || log.commit < leader.sealIndex) return null;
  if (!rules.knowsCommit({ commitTerm: log.termAt(log.commit), term })) return null;
  const stored = [replica.durableHardState, ...replica.pendingWrites.map(({ write }) => write.hardState)];
  const mayLeadAlone = stored.some((hardState) => hardState?.mayLeadAlone === true);
  return rules.mayLeaveVote({ mayLeadAlone }) ? configuration.version : null;
}

/**
 * Whether the vote that the last leader left behind counts for this replica's candidacy (W4), which has just begun in
 * that leader's term.
 */
export function mayCountLastVote(replica: Replica, { vote, term }: TimeoutNow): boolean {
  const { configuration, rules } = replica;
  if (otherOfTwo(replica) === null) return false;
  return rules.mayCountLastVote({
    isNextTerm: replica.term > term,
    isVersionInForce: configuration.version === vote,
  });
}

/** The other voter of two has left its vote to this candidate, or could not have been elected without it. */
export function countOtherVote({ role }: Replica, other: NodeId): void {
  if (role.name !== 'candidate') return;
  role.votes.set(other, true);
  role.hasBothVotes = true;
}

/**
 * What is stored with the term and the vote: whether this replica may lead again without the other of two (W6). That
 * ends with the term, unless this replica campaigns itself, and when it hears a leader.
 */
export function mayLeadAlone(replica: Replica): boolean {
  const { id, role, term, writtenHardState: before, configuration, quietRules, options } = replica;
  if (role.name === 'candidate') return role.hasBothVotes;
  if (role.name !== 'leader') return before.mayLeadAlone === true && before.term === term && replica.leader === null;
  // One that leaves no vote may lead again alone while the other is here too, which cannot be elected without it.
  const keepsVote = !options.leavesVote;
  const isAlone = decidesAlone(replica, role, quietRules, keepsVote) || (keepsVote && isOnlyVoter(configuration, id));
  if (!isAlone) return false;
  return quietRules.mayLeadAlone({ hasOpeningChange: openingChange(replica) !== null });
}

/** Whether this replica can win an election of two without an answer (W6). */
export function mayElectAlone(replica: Replica): boolean {
  return otherOfTwo(replica) !== null && mayLeadAlone(replica);
}

/** The change that is not applied, if it lets others be elected without this leader. At most one (M1, E16). */
function openingChange({ id, log }: Replica): Configuration | null {
  const { nextChange } = log;
  const entry = nextChange === null ? undefined : log.entryAt(nextChange);
  const next = entry === undefined ? null : decodeConfiguration(entry.data, entry.index);
  return next === null || isOnlyVoter(next, id) || isPair(next) ? null : next;
}
