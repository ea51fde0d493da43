/**
 * Linearizable reads without a log entry (ReadIndex; dissertation, section 6.4). The leader confirms its leadership
 * with a heartbeat round, and returns its commit index as the read index. A follower requests one read index for a
 * batch of reads, and serves them from its own state. A replica without leader contact sends the request to its sync
 * source, which forwards it. `read-rounds.ts` tracks the leader's rounds.
 */
import { knowsCommit } from './commitment.ts';
import { isMember } from './configuration.ts';
import { roundConfirmedAlone } from './two-voters.ts';
import { maxTimeoutFactor } from './options.ts';
import { quorumIndex } from './quorum.ts';
import type { ConfirmedRead, PendingRead, ReadBatch } from './read-rounds.ts';
import type { Leader } from './role-state.ts';
import type { ReadyRead } from './effects.ts';
import type { RaftState } from './raft-state.ts';
import { failReads, refuseRead } from './roles.ts';
import type { Index, NodeId, ReadIndex, ReadIndexResponse } from './types.ts';

/** How often a request is sent at most. It allows for four hops with the longest round trip that a leader tolerates. */
const maxAttempts = 4 * maxTimeoutFactor;

export type ReadRefusal =
  /** No leader is known that could confirm the read (Q6). */
  | 'no-leader'
  /** The `maxPendingReads` limit has been reached. */
  | 'too-many';

/** The immediate result of `Raft.readIndex`. `context` identifies the read in a later `Ready`. */
export type ReadRequestResult =
  | { readonly accepted: true; readonly context: number }
  | { readonly accepted: false; readonly reason: ReadRefusal };

/** Starts a linearizable read. If it is accepted, a later `Ready` reports its `context` as confirmed or failed. */
export function requestRead(replica: RaftState): ReadRequestResult {
  const { role, id } = replica;
  if (replica.upstream === null) return { accepted: false, reason: 'no-leader' };
  if (pendingReads(replica) >= replica.options.maxPendingReads) return { accepted: false, reason: 'too-many' };
  const context = replica.nextReadContext++;
  if (replica.tracing) replica.emit({ name: 'ReadStart', context });
  if (role.name === 'leader') role.reads.request({ from: id, context }, readIndexOf(replica, role));
  else replica.newReads.push({ from: id, context });
  return { accepted: true, context };
}

/** Returns the highest index that any member may have committed (Q10); null while that is unknown (Q1). */
function readIndexOf(replica: RaftState, { offered }: Leader): Index | null {
  return knowsCommit(replica) ? replica.offerRules.readIndex({ commit: replica.log.commit, offered }) : null;
}

export function pendingReads({ role, newReads, inflightReads: askedReads, confirmedReads }: RaftState): number {
  const unconfirmed =
    role.name === 'leader'
      ? role.reads.pending
      : askedReads.reduce((sum, { reads }) => sum + reads.length, newReads.length);
  return unconfirmed + confirmedReads.length;
}

/**
 * Handles another replica's request for a read index. The leader queues it for a heartbeat round. A sync source batches
 * a subscriber's request with its own reads and forwards it. Any other request is refused, as is one beyond
 * `maxPendingReads`.
 */
export function handleReadIndex(replica: RaftState, { from, context }: ReadIndex): void {
  const { role, options, configuration } = replica;
  const isSame = (read: PendingRead): boolean => read.from === from && read.context === context;
  // Q11: forwarding a repeated request again would multiply the requests at each hop.
  if (replica.inflightReads.some(({ reads }) => reads.some(isSame))) return;
  const pending = role.name === 'leader' ? role.reads.pending : pendingReads(replica);
  const isFull = pending >= options.maxPendingReads;
  if (role.name === 'leader' && !isFull) {
    const isOfReader = !isMember(configuration, from) || configuration.readers.includes(from);
    role.reads.request({ from, context }, readIndexOf(replica, role), isOfReader);
  } else if (replica.mayForward(from) && !isFull) {
    replica.newReads.push({ from, context });
  } else {
    refuseRead(replica, from, context);
  }
}

/**
 * Confirms the reads whose heartbeat round a quorum has acknowledged, or that the leader of a two-voter group may
 * confirm alone (W3). Learners do not count, and a joint configuration needs both majorities (M4, Q8).
 */
export function confirmReads(replica: RaftState, leader: Leader): void {
  const { rules } = replica;
  const answered = quorumIndex(replica.configuration, (id) => leader.progress.get(id)?.round ?? 0);
  const quorumRound = Math.max(answered, roundConfirmedAlone(replica, leader));
  leader.reads.confirm((round) => rules.isConfirmed({ round, quorumRound }));
  releaseReads(replica, leader);
}

/** A confirmed read waits only if its index is that of an uncommitted offer (Q10). */
function mayRelease({ offerRules, log }: RaftState, { index }: ConfirmedRead): boolean {
  return offerRules.mayReleaseRead({ readIndex: index, commit: log.commit });
}

/** Returns whether `releaseReads` has work to do. The oldest read has the lowest index. */
export function hasReadsToRelease(replica: RaftState, { reads }: Leader): boolean {
  const [oldest] = reads.confirmed;
  return oldest !== undefined && mayRelease(replica, oldest);
}

/** Hands out the read indexes that are confirmed and committed. */
export function releaseReads(replica: RaftState, leader: Leader): void {
  if (!hasReadsToRelease(replica, leader)) return;
  const { confirmed } = leader.reads;
  leader.reads.confirmed = [];
  for (const read of confirmed) {
    if (mayRelease(replica, read)) confirm(replica, read, read.index);
    else leader.reads.confirmed.push(read);
  }
}

function confirm(replica: RaftState, { from: to, context }: PendingRead, index: Index): void {
  const { id: from, term } = replica;
  if (to === from) replica.confirmedReads.push({ context, index });
  else replica.sendWhenTermDurable({ kind: 'ReadIndexResponse', from, to, term, context, index });
}

/**
 * Returns whether a `ReadIndex` request is due. Batches with only subscribers' reads are limited to one per tick (Q9).
 */
export function hasReadIndexToSend({ id, role, newReads, hasForwardedReads: hasAskedForOthers }: RaftState): boolean {
  if (role.name === 'leader' || newReads.length === 0) return false;
  return !hasAskedForOthers || newReads.some(({ from }) => from === id);
}

/** Sends one `ReadIndex` request upstream for all queued reads, or fails them if there is no route to a leader. */
export function sendReadIndex(replica: RaftState): void {
  if (!hasReadIndexToSend(replica)) return;
  const { id: from, term, newReads: reads, upstream: to } = replica;
  replica.newReads = [];
  if (to === null) {
    failReads(replica, reads, 'leader-lost');
    return;
  }
  const own = reads.findLast((read) => read.from === from);
  const context = own?.context ?? replica.nextReadContext++;
  replica.hasForwardedReads ||= own === undefined;
  replica.inflightReads.push({ to, context, reads, ticks: 0, attempts: 1 });
  replica.sendWhenTermDurable({ kind: 'ReadIndex', from, to, term, context });
}

export function handleReadIndexResponse(replica: RaftState, message: ReadIndexResponse): void {
  const { from, context, index } = message;
  const answered = replica.inflightReads.find((batch) => batch.to === from && batch.context === context);
  if (answered === undefined) return;
  replica.inflightReads = replica.inflightReads.filter((batch) => batch !== answered);
  if (index === null) failReads(replica, answered.reads, 'refused');
  else for (const read of answered.reads) confirm(replica, read, index);
}

/**
 * Repeats each `ReadIndex` request that has had no response for an election timeout, or fails its reads (Q11). Called
 * on each tick.
 */
export function tickReads(replica: RaftState): void {
  replica.hasForwardedReads = false;
  if (replica.inflightReads.length === 0) return;
  const { id: from, term, electionTicks } = replica;
  const failed = new Set<ReadBatch>();
  for (const batch of replica.inflightReads) {
    if (++batch.ticks < electionTicks) continue;
    if (mayRepeat(replica, batch)) {
      batch.ticks = 0;
      batch.attempts++;
      // The context stays, so a late response counts. That is safe, because every attempt follows all of the reads.
      replica.sendWhenTermDurable({ kind: 'ReadIndex', from, to: batch.to, term, context: batch.context });
    } else {
      failReads(replica, batch.reads, 'timed-out');
      failed.add(batch);
    }
  }
  replica.inflightReads = replica.inflightReads.filter((batch) => !failed.has(batch));
}

/** The election timeout does not bound the delay through a sync source, so that request is always repeated. */
function mayRepeat({ upstream, leader, options }: RaftState, { to, attempts }: ReadBatch): boolean {
  if (to !== upstream || attempts >= maxAttempts) return false;
  return to !== leader || options.repeatsReads === true;
}

export function hasReadyReads({ confirmedReads, untracedRules: quietRules, log }: RaftState): boolean {
  return confirmedReads.some(({ index }) => quietRules.mayServeRead({ readIndex: index, applied: log.applied }));
}

/** Removes and returns the confirmed reads whose read index has been applied (Q5). */
export function takeReadyReads(replica: RaftState): ReadyRead[] {
  if (replica.confirmedReads.length === 0) return [];
  const { rules, log } = replica;
  const ready: ReadyRead[] = [];
  const waiting: ReadyRead[] = [];
  for (const read of replica.confirmedReads) {
    const mayServe = rules.mayServeRead({ readIndex: read.index, applied: log.applied });
    if (!mayServe) {
      waiting.push(read);
    } else {
      if (replica.tracing) replica.emit({ name: 'ReadReady', ...read });
      ready.push(read);
    }
  }
  replica.confirmedReads = waiting;
  return ready;
}

/**
 * Responds to a heartbeat. A response that confirms reads first waits for a write, which verifies that this instance
 * still owns its store (D13). Another instance of this member may have taken over while this one was suspended, and
 * helped elect a new leader.
 */
export function respondToHeartbeat(replica: RaftState, to: NodeId, round: number, confirmsReads: boolean): void {
  const { id: from, term } = replica;
  const response = { kind: 'HeartbeatResponse', from, to, term, round } as const;
  replica.mustCheckStore ||= confirmsReads;
  if (confirmsReads) replica.sendWhenDurable(response);
  else replica.sendWhenTermDurable(response);
}
