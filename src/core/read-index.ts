/**
 * Linearizable reads without a log entry (ReadIndex; dissertation, section 6.4). A leader confirms by a round of
 * heartbeats that it still leads, and returns its commit index. A follower asks its leader for that index, once for all
 * reads since its last question, and serves them from its own state. A replica that does not hear the leader asks its
 * source, which passes the question on. `read-rounds.ts` keeps the leader's rounds.
 */
import { knowsCommit } from './commitment.ts';
import { isMember } from './configuration.ts';
import { roundConfirmedAlone } from './two-voters.ts';
import { quorumIndex } from './quorum.ts';
import type { PendingRead } from './read-rounds.ts';
import type { Leader } from './role-state.ts';
import type { ReadyRead } from './effects.ts';
import type { Replica } from './replica.ts';
import { failReads, refuseRead } from './roles.ts';
import type { Index, NodeId, ReadIndex, ReadIndexResponse } from './types.ts';

export type ReadRefusal =
  /** No leader is known that could confirm the read (Q6). */
  | 'no-leader'
  /** The `maxPendingReads` limit has been reached. */
  | 'too-many';

/** The immediate result of `Raft.readIndex`. `context` identifies the read in a later `Ready`. */
export type ReadRequestResult =
  | { readonly accepted: true; readonly context: number }
  | { readonly accepted: false; readonly reason: ReadRefusal };

/** Begins a read. Its context comes back with its read index, or with a failure. */
export function requestRead(replica: Replica): ReadRequestResult {
  const { role, id } = replica;
  if (replica.upstream === null) return { accepted: false, reason: 'no-leader' };
  if (pendingReads(replica) >= replica.options.maxPendingReads) return { accepted: false, reason: 'too-many' };
  const context = replica.nextReadContext++;
  if (replica.tracing) replica.emit({ name: 'ReadStart', context });
  if (role.name === 'leader')
    role.reads.request({ from: id, context }, knowsCommit(replica) ? replica.log.commit : null);
  else replica.newReads.push({ from: id, context });
  return { accepted: true, context };
}

export function pendingReads({ role, newReads, askedReads, confirmedReads }: Replica): number {
  const unconfirmed =
    role.name === 'leader'
      ? role.reads.pending
      : askedReads.reduce((sum, { reads }) => sum + reads.length, newReads.length);
  return unconfirmed + confirmedReads.length;
}

/** Another replica asks for a read index. One question to the leader serves all subscribers, and this replica. */
export function handleReadIndex(replica: Replica, { from, context }: ReadIndex): void {
  const { role, log, options, configuration } = replica;
  const pending = role.name === 'leader' ? role.reads.pending : pendingReads(replica);
  const isFull = pending >= options.maxPendingReads;
  if (role.name === 'leader' && !isFull) {
    const isOfReader = !isMember(configuration, from) || configuration.readers.includes(from);
    role.reads.request({ from, context }, knowsCommit(replica) ? log.commit : null, isOfReader);
  } else if (replica.mayPassOn(from) && !isFull) {
    replica.newReads.push({ from, context });
  } else {
    refuseRead(replica, from, context);
  }
}

/** Answers the reads whose round a quorum has answered: a majority of voters, of both halves while joint (M4, Q8). */
export function confirmReads(replica: Replica, leader: Leader): void {
  const { rules } = replica;
  const answered = quorumIndex(replica.configuration, (id) => leader.progress.get(id)?.round ?? 0);
  const quorumRound = Math.max(answered, roundConfirmedAlone(replica, leader));
  for (const read of leader.reads.confirm((round) => rules.isConfirmed({ round, quorumRound }))) {
    confirm(replica, read, read.index);
  }
}

function confirm(replica: Replica, { from: to, context }: PendingRead, index: Index): void {
  const { id: from, term } = replica;
  if (to === from) replica.confirmedReads.push({ context, index });
  else replica.answer({ kind: 'ReadIndexResponse', from, to, term, context, index });
}

/** Whether a question for new reads is due. Those of subscribers alone cause one in a tick at the most (Q9). */
export function hasReadIndexToSend({ id, role, newReads, hasAskedForOthers }: Replica): boolean {
  if (role.name === 'leader' || newReads.length === 0) return false;
  return !hasAskedForOthers || newReads.some(({ from }) => from === id);
}

/** Sends one question for all new reads. */
export function sendReadIndex(replica: Replica): void {
  if (!hasReadIndexToSend(replica)) return;
  const { id: from, term, newReads: reads, upstream: to } = replica;
  replica.newReads = [];
  if (to === null) {
    failReads(replica, reads, 'leader-lost');
    return;
  }
  const own = reads.findLast((read) => read.from === from);
  const context = own?.context ?? replica.nextReadContext++;
  replica.hasAskedForOthers ||= own === undefined;
  replica.askedReads.push({ to, context, reads, ticks: 0 });
  replica.answer({ kind: 'ReadIndex', from, to, term, context });
}

export function handleReadIndexResponse(replica: Replica, message: ReadIndexResponse): void {
  const { from, context, index } = message;
  const answered = replica.askedReads.find((batch) => batch.to === from && batch.context === context);
  if (answered === undefined) return;
  replica.askedReads = replica.askedReads.filter((batch) => batch !== answered);
  if (index === null) failReads(replica, answered.reads, 'refused');
  else for (const read of answered.reads) confirm(replica, read, index);
}

/** Questions and answers get lost. After an election timeout the reads fail, and can be asked again. */
export function tickReads(replica: Replica): void {
  replica.hasAskedForOthers = false;
  if (replica.askedReads.length === 0) return;
  const { electionTicks } = replica;
  for (const batch of replica.askedReads) {
    batch.ticks++;
    if (batch.ticks >= electionTicks) failReads(replica, batch.reads, 'timed-out');
  }
  replica.askedReads = replica.askedReads.filter(({ ticks }) => ticks < electionTicks);
}

export function hasReadyReads({ confirmedReads, quietRules, log }: Replica): boolean {
  return confirmedReads.some(({ index }) => quietRules.mayServeRead({ readIndex: index, applied: log.applied }));
}

/** Takes the reads whose read index is applied (Q5). */
export function takeReadyReads(replica: Replica): ReadyRead[] {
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
 * D13: an answer that confirms reads waits for the store. Another run of this member may have taken that over while
 * this one slept, and may have elected another leader since, or lead itself.
 */
export function answerHeartbeat(replica: Replica, to: NodeId, round: number, confirmsReads: boolean): void {
  const { id: from, term } = replica;
  const response = { kind: 'HeartbeatResponse', from, to, term, round } as const;
  replica.mustCheckStore ||= confirmsReads;
  if (confirmsReads) replica.sendWhenDurable(response);
  else replica.answer(response);
}
