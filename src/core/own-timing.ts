/**
 * Keeps a group live whose replicas have different `timing` options (E24). All replicas share a baseline,
 * `electionTicks` and `heartbeatTicks`, on which every timeout rests that two replicas must agree on. `timing` replaces
 * only a replica's own election timeout and heartbeat interval.
 *
 * A leader whose heartbeats are less frequent than the baseline extends its followers' timeouts, by reporting a longer
 * round-trip time (E21). That needs no field of its own.
 */
import type { RaftOptions } from './options.ts';
import type { RaftState } from './raft-state.ts';

/**
 * Returns the round-trip time that raises a shortened election timeout to the baseline. Slow heartbeats (E22) and
 * a rest assume at least that timeout.
 */
export function baselineRoundTrip({ timing, electionTicks }: RaftOptions): number {
  return timing ? electionTicks >> 2 : 0;
}

/**
 * Returns the lowest round-trip time that a leader reports. Its followers then wait for four heartbeat intervals, or
 * for the leader's election timeout if that is shorter.
 */
export function leaderRoundTrip({ timing, heartbeatTicks }: RaftOptions): number {
  return timing && timing.heartbeatTicks > heartbeatTicks
    ? Math.min(timing.heartbeatTicks, timing.electionTicks >> 2)
    : 0;
}

/** Makes a leader send heartbeats at least at the baseline's rate for a while, until all members know its timing. */
export function announceTiming(replica: RaftState): void {
  replica.announcesUntil = replica.ticks + replica.options.electionTicks;
}

/** Returns the interval of the leader's heartbeats while its group is in use. */
export function ownHeartbeatTicks({ options, ticks, announcesUntil }: RaftState): number {
  const { heartbeatTicks } = options.timing ?? options;
  return ticks < announcesUntil ? Math.min(heartbeatTicks, options.heartbeatTicks) : heartbeatTicks;
}
