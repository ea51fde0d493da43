/**
 * Leadership transfer (dissertation, section 3.10): the leader brings another voter up to date, then sends it
 * `TimeoutNow` so that it campaigns immediately. A leader that is no longer a voter does the same before it steps down
 * (M11).
 */
import { commitTo } from './commitment.ts';
import { isVoter } from './configuration.ts';
import { campaignForTransfer, hasUnappliedChange } from './elections.ts';
import { countOtherVote, advanceVoteVersion, mayCountLastVote, otherVoterOfPair } from './two-voters.ts';
import type { Leader, Transfer } from './role-state.ts';
import type { RaftState } from './raft-state.ts';
import { becomeFollower } from './roles.ts';
import type { NodeId } from './types.ts';

export type TransferRefusal =
  | 'not-leader'
  | 'is-leader'
  /** The target is not a voter (T1). */
  | 'cannot-lead'
  /** The target has not responded since an earlier transfer to it was aborted (T2). */
  | 'silent';

/** The immediate result of `Raft.transferLeadership`. An accepted transfer can still time out. */
export type TransferResult =
  | { readonly accepted: true }
  | { readonly accepted: false; readonly reason: TransferRefusal };

/** Starts a leadership transfer to `target`, replacing any transfer to another target (T3). */
export function transferLeadership(replica: RaftState, target: NodeId, isWanted = false): TransferResult {
  const { role } = replica;
  if (role.name !== 'leader') return { accepted: false, reason: 'not-leader' };
  if (target === replica.id) return { accepted: false, reason: 'is-leader' };
  if (!isVoter(replica.configuration, target)) return { accepted: false, reason: 'cannot-lead' };
  const { round = 0, nextTransferRound = 0 } = role.progress.get(target) ?? {};
  if (round < nextTransferRound) return { accepted: false, reason: 'silent' };
  if (role.transfer?.target !== target) beginLeadershipTransfer(replica, role, target, isWanted);
  return { accepted: true };
}

function beginLeadershipTransfer(replica: RaftState, leader: Leader, target: NodeId, isWanted: boolean): void {
  leader.transfer = { target, isRequestedByTarget: isWanted, ticks: 0, hasSentTimeoutNow: false };
  if (replica.tracing) replica.emit({ name: 'TransferStart', target });
  const progress = leader.progress.get(target);
  if (progress !== undefined) {
    progress.dirty = true;
    progress.mustProbe = true;
  }
  sendTimeoutNow(replica, leader);
}

/**
 * Sends `TimeoutNow` to the transfer target once it has the whole log.
 *
 * If the other voter of a two-voter group requested the transfer and `leavesVote` is set, the leader also grants its
 * vote in advance and steps down (W4). Otherwise the group would be stuck if the leader's page closed before it could
 * vote.
 */
export function sendTimeoutNow(replica: RaftState, leader: Leader): void {
  const { transfer } = leader;
  if (transfer === null || transfer.hasSentTimeoutNow) return;
  const { id: from, term, log, rules, configuration } = replica;
  const { target: to } = transfer;
  const match = leader.progress.get(to)?.match ?? 0;
  if (!rules.mayTakeOver({ isVoter: isVoter(configuration, to), match, lastIndex: log.lastIndex })) return;
  const givesVote = transfer.isRequestedByTarget && to === otherVoterOfPair(replica) && replica.options.leavesVote;
  const vote = givesVote ? advanceVoteVersion(replica, leader) : null;
  // W5: the vote cannot be granted yet, for example while our store records that we may lead alone. Retry later.
  if (givesVote && vote === null) return;
  transfer.hasSentTimeoutNow = true;
  const { commit } = log;
  replica.send({ kind: 'TimeoutNow', from, to, term, commit, needs: givesVote ? commit : null, vote });
  if (givesVote) becomeFollower(replica, term, null);
}

/**
 * Advances the transfer timers by one tick. Resends `TimeoutNow` once per heartbeat interval, and aborts the transfer
 * after an election timeout (T2). A leader that is no longer eligible steps down after an election timeout.
 */
export function tickLeadershipTransfer(replica: RaftState, leader: Leader): void {
  const { electionTicks } = replica;
  const { heartbeatTicks } = replica.options;
  const { transfer } = leader;
  if (transfer !== null) {
    transfer.ticks++;
    if (transfer.ticks % heartbeatTicks === 0) transfer.hasSentTimeoutNow = false;
    if (transfer.ticks >= electionTicks) abortLeadershipTransfer(leader, transfer);
    else sendTimeoutNow(replica, leader);
  }
  if (leader.leavingTicks === null || replica.role !== leader) return;
  leader.leavingTicks++;
  if (leader.leavingTicks >= electionTicks) becomeFollower(replica, replica.term, null);
  else transferToSuccessor(replica, leader);
}

/**
 * Aborts a transfer, and refuses new ones to the same target until it responds to a heartbeat (T2). Otherwise each
 * retry to an unresponsive target would block proposals for another election timeout.
 */
function abortLeadershipTransfer(leader: Leader, { target }: Transfer): void {
  leader.transfer = null;
  const progress = leader.progress.get(target);
  if (progress !== undefined) progress.nextTransferRound = leader.reads.round + 1;
}

/**
 * Reconciles the transfer after the configuration or the leader's eligibility has changed. Cancels a transfer to a
 * target that is no longer a voter, and starts one if this replica may no longer lead.
 */
export function reconcileLeadershipTransfer(replica: RaftState, leader: Leader): void {
  const { transfer } = leader;
  if (transfer !== null && !isVoter(replica.configuration, transfer.target)) leader.transfer = null;
  if (replica.canLead) {
    leader.leavingTicks = null;
  } else if (leader.leavingTicks === null) {
    leader.leavingTicks = 0;
    transferToSuccessor(replica, leader);
  }
}

/**
 * Makes this replica ineligible to lead until it restarts. A leader tries to transfer leadership, and steps down after
 * an election timeout at the latest.
 */
export function standAside(replica: RaftState): void {
  replica.standsAside = true;
  const { role } = replica;
  if (role.name === 'leader') reconcileLeadershipTransfer(replica, role);
  else if (role.name !== 'follower') becomeFollower(replica, replica.term, null);
}

/** Starts a transfer to the most up-to-date active voter, unless a transfer is already in progress (M11). */
function transferToSuccessor(replica: RaftState, leader: Leader): void {
  const successor = leader.transfer === null ? findSuccessor(replica, leader) : null;
  if (successor !== null) beginLeadershipTransfer(replica, leader, successor, false);
}

/** Returns the other recently active voter with the highest match index; null if there is none. */
function findSuccessor(replica: RaftState, leader: Leader): NodeId | null {
  let best: NodeId | null = null;
  let bestMatch = -1;
  for (const [id, { match, recentlyActive }] of leader.progress) {
    const isEligible = id !== replica.id && recentlyActive && isVoter(replica.configuration, id);
    if (!isEligible || match <= bestMatch) continue;
    best = id;
    bestMatch = match;
  }
  return best;
}

/**
 * Starts an election if a leader that has stepped down chose this replica as its successor, once this replica has the
 * entries that it needs (T1, W4). The leader's `TimeoutNow` may arrive before its last entries, or before this replica
 * has applied its own promotion. This function is therefore called again after messages are handled and entries are
 * applied.
 */
export function campaignIfLeaderLeft(replica: RaftState): void {
  const { departedLeader, log, rules } = replica;
  if (departedLeader === null) return;
  const { term, commit, needs } = departedLeader;
  if (term !== replica.term || needs === null) {
    replica.departedLeader = null;
    return;
  }
  if (!rules.maySucceed({ isCommitted: needs <= log.commit, term, ownTerm: log.termAt(needs) })) return;
  commitTo(replica, Math.min(commit, log.lastIndex));
  if (log.isRestoring || hasUnappliedChange(replica)) return;
  replica.departedLeader = null;
  campaignForTransfer(replica);
  if (mayCountLastVote(replica, departedLeader)) countOtherVote(replica, departedLeader.from);
}

/**
 * Shuts the replica down gracefully because its page is closing. A leader sends `TimeoutNow` to the best successor, if
 * there is one, and steps down without waiting.
 *
 * In a two-voter group the leader grants its vote in advance if it can (W4), so the successor needs only the committed
 * entries. Otherwise the successor must win votes, so it waits for the leader's whole log, which may still be in
 * flight.
 */
export function leave(replica: RaftState): void {
  const { role, id: from, term, log } = replica;
  replica.hasLeft = true;
  if (role.name !== 'leader') return;
  const vote = advanceVoteVersion(replica, role);
  const to = vote === null ? findSuccessor(replica, role) : otherVoterOfPair(replica);
  const { commit, lastIndex } = log;
  const needs = vote === null ? lastIndex : commit;
  if (to !== null) replica.send({ kind: 'TimeoutNow', from, to, term, commit, needs, vote });
  becomeFollower(replica, term, null);
}
