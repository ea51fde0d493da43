/**
 * The leader's periodic work. Heartbeat rounds keep followers from campaigning, show whether a quorum still responds
 * (CheckQuorum; dissertation, section 6.2), and confirm reads (section 6.4). Even a sole voter runs them. To confirm
 * reads, a leader responds to its own heartbeat, once its store has verified that no other instance has taken over
 * (D13).
 */
import { announceTiming, baselineRoundTrip, leaderRoundTrip, ownHeartbeatTicks } from './own-timing.ts';
import { isQuorum, quorumIndex } from './quorum.ts';
import type { Progress } from './progress.ts';
import { respondToHeartbeat, confirmReads } from './read-index.ts';
import type { RaftState } from './raft-state.ts';
import type { Leader } from './role-state.ts';
import type { HeartbeatResponse, NodeId } from './types.ts';
import { advanceCommit } from './commitment.ts';
import { leaveJointIfDue } from './joint-consensus.ts';
import { decidesAlone, isLeavingPair, otherVoterOfPair } from './two-voters.ts';
import { becomeFollower } from './roles.ts';
import { slowIntervalTimeouts, slowPeriodOf, tickLag } from './slow-heartbeats.ts';
import { tickLeadershipTransfer } from './leadership-transfer.ts';

export function tickLeader(replica: RaftState, leader: Leader, isHeartbeatDue: boolean): void {
  if (!leader.isQuiet) leader.ticksSinceQuorumCheck++;
  leader.reads.tick();
  tickLeadershipTransfer(replica, leader);
  if (replica.role !== leader) return;
  leaveJointIfDue(replica, leader);
  const keepsUp = tickLag(replica, leader);
  const wasQuiet = leader.isQuiet;
  leader.isQuiet &&= keepsUp;
  if (leader.ticksSinceQuorumCheck >= replica.electionTicks) {
    leader.isQuiet = keepsUp;
    leader.ticksSinceQuorumCheck = 0;
    if (replica.options.checkQuorum && !checkQuorum(replica, leader)) {
      becomeFollower(replica, replica.term, null);
      return;
    }
    advanceCommit(replica, leader);
  }
  // W3: no further response may arrive for a read that began before this leader could act alone.
  if (leader.reads.isAwaited && decidesAlone(replica, leader, replica.untracedRules)) confirmReads(replica, leader);
  if (isHeartbeatDue || leader.isQuiet !== wasQuiet) sendHeartbeats(replica, leader);
}

/** Makes a quiet leader send a heartbeat now, and check on its members for at least one election timeout (E22). */
export function endQuiet(replica: RaftState): void {
  const { role } = replica;
  if (role.name !== 'leader' || !role.isQuiet) return;
  role.isQuiet = false;
  sendHeartbeats(replica, role);
}

export function heartbeatTicks(replica: RaftState): number {
  const { role, isResting, options } = replica;
  const isSlow = role.name === 'leader' && slowPeriodOf(replica, role) !== null;
  const timeouts = isSlow ? (role.isQuiet ? slowIntervalTimeouts : 0.5) : isResting ? 1 : 0;
  return Math.max(ownHeartbeatTicks(replica), Math.floor(timeouts * options.electionTicks));
}

/**
 * Starts or ends a rest; see `Raft.rest`. A leader sends a heartbeat immediately, so that followers adjust their
 * timeouts before the interval changes. A follower that ends its rest restarts its election timer with the normal
 * timeout.
 */
export function setResting(replica: RaftState, isResting: boolean): void {
  if (replica.isResting === isResting) return;
  replica.isResting = isResting;
  const { role } = replica;
  if (role.name === 'leader') {
    announceTiming(replica);
    sendHeartbeats(replica, role);
  } else if (!isResting) {
    replica.ticksSinceContact = 0;
    // Discard the round-trip time that a rest inflated. A value above `electionTicks` is a real measurement, so keep
    // it.
    if (replica.roundTrip <= replica.options.electionTicks) replica.adoptRoundTrip(baselineRoundTrip(replica.options));
  }
}

/**
 * Returns whether the leader may stay in office: a quorum has responded since the last check (dissertation, section
 * 6.2), or it may act alone in a two-voter group (W1). Resets every member's `recentlyActive` flag, unless the
 * leader becomes quiet: the flags then keep the result of this check.
 */
function checkQuorum(replica: RaftState, leader: Leader): boolean {
  const isActive = (id: NodeId): boolean => id === replica.id || leader.progress.get(id)?.recentlyActive === true;
  const other = otherVoterOfPair(replica);
  leader.isOtherSilent = other !== null && !isActive(other);
  const quorumIsActive =
    isQuorum(replica.configuration, isActive) || (decidesAlone(replica, leader) && !isLeavingPair(replica));
  if (!leader.isQuiet) for (const progress of leader.progress.values()) progress.recentlyActive = false;
  return replica.rules.mayGoOnLeading({ quorumIsActive });
}

/**
 * Starts a new heartbeat round by sending a heartbeat to every other member. A quorum of responses confirms the reads
 * that are waiting.
 */
export function sendHeartbeats(replica: RaftState, leader: Leader): void {
  const round = leader.reads.begin();
  const slowPeriod = slowPeriodOf(replica, leader);
  const confirmsReads = leader.reads.isAwaited || undefined;
  measureRoundTrip(replica, leader, slowPeriod !== null);
  for (const [to, progress] of leader.progress) {
    if (to === replica.id) {
      if (leader.reads.hasReadsIn(round)) respondToHeartbeat(replica, replica.id, round, true);
      continue;
    }
    // Use the match index only while replicating. Until a reconnected member responds to a probe, it may be another
    // instance with a different log.
    const match = progress.state === 'replicate' ? progress.match : 0;
    const commit = replica.rules.heartbeatCommit({ commit: replica.log.commit, match });
    const roundTrip = roundTripTo(replica, progress);
    progress.roundTrip.sent(round, replica.ticks);
    const { id: from, term } = replica;
    const heartbeat = { kind: 'Heartbeat', from, to, term, commit, round, roundTrip, confirmsReads } as const;
    replica.send(slowPeriod === null ? heartbeat : { slowPeriod, ...heartbeat });
  }
}

/**
 * Updates `replica.roundTrip` to the time in which a quorum responds to heartbeats (E21). Until a quorum has responded,
 * the previous estimate is retained. During a rest the value is at least `restRoundTrip`, so that followers wait
 * longer. The leader's own timing can raise it too (E24).
 */
function measureRoundTrip(replica: RaftState, { progress }: Leader, isSlow: boolean): void {
  const { options } = replica;
  const ticksOf = (id: NodeId): number => (id === replica.id ? 0 : (progress.get(id)?.roundTrip.ticks ?? Infinity));
  const slowest = 0 - quorumIndex(replica.configuration, (id) => -ticksOf(id));
  if (Number.isFinite(slowest)) replica.roundTrip = slowest;
  const resting = replica.isResting ? Math.max(replica.restRoundTrip, options.timing?.heartbeatTicks ?? 0) : 0;
  replica.roundTrip = Math.max(
    replica.roundTrip,
    leaderRoundTrip(options),
    resting,
    isSlow ? baselineRoundTrip(options) : 0,
  );
}

/**
 * Returns the round-trip time in ticks on which a member should base its election timeout: the leader's round-trip time
 * to that member or to a quorum, whichever is longer (E21).
 */
export function roundTripTo(replica: RaftState, progress: Progress): number {
  return Math.max(replica.roundTrip, progress.roundTrip.ticks ?? 0);
}

export function handleHeartbeatResponse(replica: RaftState, message: HeartbeatResponse): void {
  const { role: leader } = replica;
  if (leader.name !== 'leader') return;
  const progress = leader.progress.get(message.from);
  if (progress === undefined) return;
  progress.markActive();
  // R13: each heartbeat allows one probe, so ignore duplicate responses, and responses to a round that has not started.
  if (message.round <= progress.round || message.round > leader.reads.round) return;
  progress.round = message.round;
  progress.roundTrip.acknowledged(message.round, replica.ticks);
  progress.transfer?.allowNext();
  if (progress.match < replica.log.lastIndex || progress.state === 'probe') probe(progress);
  else progress.allowNext();
  confirmReads(replica, leader);
}

/** Schedules an append to the member, to be sent even if it has no entries. */
function probe(progress: Progress): void {
  progress.allowNext();
  progress.dirty = true;
  progress.mustProbe = true;
}

/**
 * Makes a leader probe a member that has reconnected, without waiting for the next heartbeat. See
 * `Raft.reportReachable`.
 */
export function reportReachable(replica: RaftState, id: NodeId): void {
  const { role } = replica;
  const progress = role.name === 'leader' ? role.progress.get(id) : undefined;
  if (progress === undefined) return;
  progress.roundTrip.reconnected();
  announceTiming(replica);
  probe(progress);
  endQuiet(replica);
}
