/**
 * Names the pace of a member, from which `TickPacer` derives its timer and the core's rest. "The pace of a group" in
 * docs/internals/member.md has the intervals and timeouts of each.
 */

export type Pace =
  /** Recent activity or unfinished work: every component receives every tick. */
  | 'busy'
  /** Only the core needs regular ticks, as in all of the following. Heartbeats have their usual interval. */
  | 'idle'
  /** The leader of a visible group that is not being used (E25). */
  | 'visible-rest'
  /** All pages are hidden, so a slow failover is acceptable. */
  | 'hidden-rest'
  /** A server leads, and no other voter could take over anyway (E22). */
  | 'slow-heartbeats'
  /** A server's member that has long been idle. A server has many, so they wake up half as often. */
  | 'dormant';

export interface PaceFacts {
  /** The election timeouts since the last activity. Heartbeats and their responses do not count as activity. */
  readonly inactiveTimeouts: number;
  /** Whether a component other than the core is waiting for ticks. */
  readonly hasWork: boolean;
  /** Whether this member leads and sends slow heartbeats. */
  readonly isSlowLeader: boolean;
  /** Whether this member may send slow heartbeats, or receives them. */
  readonly hasSlowHeartbeats: boolean;
  readonly areAllHidden: boolean;
  /** See `RestTimer.isUnusedLeader`. */
  readonly isUnusedLeader: boolean;
  /** See `RestTimer.hasConsent`. */
  readonly hasConsentToRest: boolean;
}

const timeoutsUntilIdle = 2;
/** Exceeds the delays of the last commit write and the last report. */
const timeoutsUntilDormant = 8;

export function paceOf(facts: PaceFacts): Pace {
  if (facts.inactiveTimeouts <= timeoutsUntilIdle || facts.hasWork) return 'busy';
  if (facts.isSlowLeader && facts.inactiveTimeouts > timeoutsUntilDormant) return 'dormant';
  if (facts.hasSlowHeartbeats) return 'slow-heartbeats';
  if (facts.areAllHidden) return 'hidden-rest';
  return facts.isUnusedLeader && facts.hasConsentToRest ? 'visible-rest' : 'idle';
}

// On the wire, a rest is only an inflated round-trip time (E21). The next two functions infer it from
// `Raft.baselineTicks`, so both also hold on slow links.

/** Returns whether timeouts are as long as in a rest, so that a late tick does no harm. Errs towards false. */
export function hasRestingTimeouts(baselineTicks: number, electionTicks: number): boolean {
  return baselineTicks > 1.5 * electionTicks;
}

/** Returns whether the group may be resting, so that a member's silence proves less. Errs towards true. */
export function mayBeResting(baselineTicks: number, electionTicks: number): boolean {
  return baselineTicks > electionTicks;
}
