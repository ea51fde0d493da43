/**
 * Leadership transfer (dissertation, section 3.10): a leader brings another voter up to date, then asks it to campaign
 * at once. A leader that was removed from the voters does the same before it steps down (M11).
 */
import { commitTo } from './commitment.ts';
import { isVoter } from './configuration.ts';
import { campaignForTransfer, hasUnappliedChange } from './elections.ts';
import { countOtherVote, lastVote, mayCountLastVote, otherOfTwo } from './two-voters.ts';
import type { Leader, Transfer } from './role-state.ts';
import type { Replica } from './replica.ts';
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

/** Begins a transfer. It replaces an earlier one to another target (T3). */
export function transferLeadership(replica: Replica, target: NodeId, isWanted = false): TransferResult {
  const { role } = replica;
  if (role.name !== 'leader') return { accepted: false, reason: 'not-leader' };
  if (target === replica.id) return { accepted: false, reason: 'is-leader' };
  if (!isVoter(replica.configuration, target)) return { accepted: false, reason: 'cannot-lead' };
  const { round = 0, nextTransferRound = 0 } = role.progress.get(target) ?? {};
  if (round < nextTransferRound) return { accepted: false, reason: 'silent' };
  if (role.transfer?.target !== target) beginLeadershipTransfer(replica, role, target, isWanted);
  return { accepted: true };
}

function beginLeadershipTransfer(replica: Replica, leader: Leader, target: NodeId, isWanted: boolean): void {
  leader.transfer = { target, isWanted, ticks: 0, wasAsked: false };
  if (replica.tracing) replica.emit({ name: 'TransferStart', target });
  const progress = leader.progress.get(target);
  if (progress !== undefined) {
    progress.dirty = true;
    progress.mustProbe = true;
  }
  sendTimeoutNow(replica, leader);
}

/**
 * Asks the target to campaign when it holds the whole log. To the other of two that wants to lead, this leader gives
 * its vote, and steps down as if it had left (W4): else the group would wait for this page if that closed before it
 * voted.
 */
export function sendTimeoutNow(replica: Replica, leader: Leader): void {
  const { transfer } = leader;
  if (transfer === null || transfer.wasAsked) return;
  const { id: from, term, log, rules, configuration } = replica;
  const { target: to } = transfer;
  const match = leader.progress.get(to)?.match ?? 0;
  if (!rules.mayTakeOver({ isVoter: isVoter(configuration, to), match, lastIndex: log.lastIndex })) return;
  const givesVote = transfer.isWanted && to === otherOfTwo(replica) && replica.options.leavesVote;
  const vote = givesVote ? lastVote(replica, leader) : null;
  // It may have its vote to give in a moment (W5).
  if (givesVote && vote === null) return;
  transfer.wasAsked = true;
  const { commit } = log;
  replica.send({ kind: 'TimeoutNow', from, to, term, commit, needs: givesVote ? commit : null, vote });
  if (givesVote) becomeFollower(replica, term, null);
}

/** T2: gives up a transfer after an election timeout, and asks the target again at each heartbeat until then. */
export function tickLeadershipTransfer(replica: Replica, leader: Leader): void {
  const { electionTicks } = replica;
  const { heartbeatTicks } = replica.options;
  const { transfer } = leader;
  if (transfer !== null) {
    transfer.ticks++;
    if (transfer.ticks % heartbeatTicks === 0) transfer.wasAsked = false;
    if (transfer.ticks >= electionTicks) giveUp(leader, transfer);
    else sendTimeoutNow(replica, leader);
  }
  if (leader.leavingTicks === null || replica.role !== leader) return;
  leader.leavingTicks++;
  if (leader.leavingTicks >= electionTicks) becomeFollower(replica, replica.term, null);
  else transferToSuccessor(replica, leader);
}

/** Requests for a transfer are repeated. Without the pause, each to a silent target would stop the group once more. */
function giveUp(leader: Leader, { target }: Transfer): void {
  leader.transfer = null;
  const progress = leader.progress.get(target);
  if (progress !== undefined) progress.nextTransferRound = leader.reads.round + 1;
}

/** Called when a new configuration takes effect: the target or the leader may have lost its vote. */
export function reviewLeadershipTransfer(replica: Replica, leader: Leader): void {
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
 * Gives up leading for the rest of this run. A leader transfers leadership as if it had lost its vote, and steps down
 * after an election timeout in any case.
 */
export function standAside(replica: Replica): void {
  replica.standsAside = true;
  const { role } = replica;
  if (role.name === 'leader') reviewLeadershipTransfer(replica, role);
  else if (role.name !== 'follower') becomeFollower(replica, replica.term, null);
}

/** M11: begins a transfer to the voter that can take over soonest, unless one is in progress. */
function transferToSuccessor(replica: Replica, leader: Leader): void {
  const successor = leader.transfer === null ? findSuccessor(replica, leader) : null;
  if (successor !== null) beginLeadershipTransfer(replica, leader, successor, false);
}

/** The voter with the longest log, of those that answer. */
function findSuccessor(replica: Replica, leader: Leader): NodeId | null {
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
 * Takes over from a leader that has left, as soon as that can succeed (T1, W4). Its last message may overtake the last
 * entries, and the change that made this replica a voter may not be applied yet. So this is called again after each
 * message, and when entries were applied.
 */
export function campaignIfLeaderLeft(replica: Replica): void {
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
 * The page of this replica closes: this run says nothing more. A leader asks the voter that can take over soonest to
 * campaign, without waiting for it. To the other one of two it leaves its vote (W4), so that one needs only what is
 * committed. Others need votes, and so the whole log, whose last entries may still be on their way.
 */
export function leave(replica: Replica): void {
  const { role, id: from, term, log } = replica;
  replica.hasLeft = true;
  if (role.name !== 'leader') return;
  const vote = lastVote(replica, role);
  const to = vote === null ? findSuccessor(replica, role) : otherOfTwo(replica);
  const { commit, lastIndex } = log;
  const needs = vote === null ? lastIndex : commit;
  if (to !== null) replica.send({ kind: 'TimeoutNow', from, to, term, commit, needs, vote });
  becomeFollower(replica, term, null);
}
