/**
 * Slow heartbeats (E22). If no other member could replace the leader, frequent heartbeats speed up no failover, and
 * they are most of a server's load. While the driver allows it, the leader marks its heartbeats with `slowPeriod`, and
 * a follower extends its election timeout unless it expects a response.
 *
 * While all members keep up, the leader is quiet: it sends one heartbeat per period, and suspends CheckQuorum. When a
 * member lags, CheckQuorum resumes with two heartbeats per election timeout. The period continues meanwhile, so that an
 * overloaded server does not bring back the reports and digests that would add to its load.
 */
import { electionTicksFor } from './options.ts';
import type { RaftState } from './raft-state.ts';
import type { Leader } from './role-state.ts';

/** The interval of slow heartbeats, in election timeouts. */
export const slowIntervalTimeouts = 4;

/** How much longer than usual a follower waits for a slow heartbeat, in election timeouts. */
const extensionTimeouts = 6;

/** Returns the number of the current period of slow heartbeats; null if the leader sends normal ones. */
export function slowPeriodOf(replica: RaftState, leader: Leader): number | null {
  if (!replica.allowsSlowHeartbeats || leader.transfer !== null || leader.leavingTicks !== null) return null;
  return Math.floor(replica.tickNumber / (slowIntervalTimeouts * replica.options.electionTicks));
}

/**
 * Advances the lag timer, and returns whether the leader may be quiet. It may not once an entry or a
 * heartbeat has been unacknowledged for half an election timeout. Members that are already known to be offline or
 * silent do not count, or one closed page would keep the group busy.
 */
export function tickLag(replica: RaftState, leader: Leader): boolean {
  const { log, options } = replica;
  const { lag } = leader;
  if (slowPeriodOf(replica, leader) === null) return false;
  lag.ticks++;
  let isBehind = log.commit < lag.index;
  let isOverdue = isBehind && 2 * lag.ticks >= replica.electionTicks;
  for (const [id, progress] of leader.progress) {
    if (id === replica.id || !progress.recentlyActive || progress.isDisconnected) continue;
    if (progress.match >= lag.index && progress.round >= lag.round && !progress.paused) continue;
    isBehind = true;
    if (2 * lag.ticks < electionTicksFor(options, Math.max(replica.roundTrip, progress.roundTrip.ticks ?? 0))) continue;
    isOverdue = true;
    if (!leader.isQuiet) continue;
    // Resume CheckQuorum as if it had started when the member fell behind, so that it takes no longer than usual.
    progress.recentlyActive = false;
    leader.ticksSinceQuorumCheck = lag.ticks;
  }
  if (!isBehind) {
    lag.index = log.lastIndex;
    lag.round = leader.reads.round;
    lag.ticks = 0;
  }
  return !isOverdue;
}

/** Returns whether a follower's election timer skips this tick, because the leader sends slow heartbeats. */
export function skipsElectionTick({ role, options, allowsSlowHeartbeats, inflightReads }: RaftState): boolean {
  if (role.name !== 'follower' || role.slowPeriod === undefined || !allowsSlowHeartbeats || inflightReads.length > 0)
    return false;
  role.skippedTicks = (role.skippedTicks ?? 0) + 1;
  return role.skippedTicks <= extensionTimeouts * options.electionTicks;
}
