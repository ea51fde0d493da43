/** Finds the next tick that must be on time, so that a driver can sleep and deliver the earlier ticks late. */
import { isVoter } from './configuration.ts';
import { heartbeatTicks } from './heartbeats.ts';
import type { RaftState } from './raft-state.ts';
import type { Leader } from './role-state.ts';

/**
 * Returns the number of ticks until the next heartbeat, election or failing quorum check, unless an input comes first.
 * Returns 1 during elections, transfers and chained replication, which have further timers.
 */
export function ticksUntilDeadline(replica: RaftState): number {
  const { role, leader, links } = replica;
  if (leader === null || replica.source !== null || replica.subscribers.size > 0) return 1;
  if (role.name === 'leader') return leaderDeadline(replica, role);
  // E23: each tick samples the progress of a large message.
  if (links.isReceiving(leader) || links.isDelivering(leader)) return 1;
  return replica.electionTimeout - replica.ticksSinceContact;
}

function leaderDeadline(replica: RaftState, leader: Leader): number {
  const { log, configuration } = replica;
  if (leader.transfer !== null || leader.leavingTicks !== null || log.commit < log.lastIndex) return 1;
  const interval = heartbeatTicks(replica);
  let ticks = interval - (replica.tickNumber % interval);
  for (const [id, progress] of leader.progress) {
    if (id === replica.id) continue;
    if (progress.transfer !== null) return 1;
    if (!progress.recentlyActive && isVoter(configuration, id))
      ticks = Math.min(ticks, replica.electionTicks - leader.ticksSinceQuorumCheck);
  }
  return ticks;
}
