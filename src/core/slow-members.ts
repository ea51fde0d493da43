/**
 * Tells a slow link from a dead one. Heartbeats and their responses can wait behind large messages for longer than an
 * election timeout, so bytes that arrive during a transfer count as contact, for a limited time (E23). A server does
 * not let a voter with a slow link delay the other members (W7).
 */
import { advanceCommit } from './commitment.ts';
import { maxTimeoutFactor } from './options.ts';
import type { Progress } from './progress.ts';
import type { RaftState } from './raft-state.ts';
import type { Leader } from './role-state.ts';
import { otherVoterOfPair } from './two-voters.ts';
import type { NodeId } from './types.ts';

/**
 * Restarts a follower's election timer while a large message is moving from or to its leader. An idle leader sends
 * slow heartbeats until a command has arrived, but its proposer already uses the normal timeout. Called on each tick.
 */
export function tickLeaderLink(replica: RaftState): void {
  const { leader, links, options } = replica;
  if (leader === null) return;
  if (replica.ticksSinceContact === 0) replica.lastContactAt = replica.ticks;
  // The link also carries other groups, so it can be busy although this group's leader has stepped down.
  if (replica.ticks - replica.lastContactAt > maxTimeoutFactor * options.electionTicks) return;
  // The timer restarts at 1, because 0 marks a message from the leader.
  if (links.isTransferring(leader) && (links.isReceiving(leader) || links.isDelivering(leader)))
    replica.ticksSinceContact = Math.min(replica.ticksSinceContact, 1);
}

/** Updates what a leader knows about the link to a member. Called on each tick. */
export function tickMemberLink(replica: RaftState, leader: Leader, id: NodeId, progress: Progress): void {
  const { options, links, configuration } = replica;
  if (id === replica.id) return;
  // A server with at most two voters needs no response to remain the leader.
  if (!options.leavesVote && configuration.voters.length <= 2) {
    tickBacklog(replica, leader, id, progress);
    return;
  }
  progress.backlogTicks = 0;
  progress.silentTicks++;
  if (links.isTransferring(id) && progress.silentTicks <= maxTimeoutFactor * options.electionTicks)
    progress.recentlyActive = true;
}

/**
 * Counts the ticks for which the link to the other voter has been delivering an entry. After an election timeout the
 * leader commits alone, until the link has drained or the voter has all committed entries.
 */
function tickBacklog(replica: RaftState, leader: Leader, id: NodeId, progress: Progress): void {
  const { log, electionTicks } = replica;
  const awaited = progress.backlogTicks >= electionTicks ? Math.max(log.commit, progress.awaited) : progress.awaited;
  if (progress.match >= awaited || id !== otherVoterOfPair(replica) || !replica.links.isDelivering(id)) {
    progress.awaited = log.lastIndex;
    progress.backlogTicks = 0;
  } else if (++progress.backlogTicks >= electionTicks) {
    advanceCommit(replica, leader);
  }
}
