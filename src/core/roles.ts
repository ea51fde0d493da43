/** Transitions between the four Raft roles. Term, vote, role and leader change atomically (E12). */
import { announceTiming } from './own-timing.ts';
import { CatchUp, Progress } from './progress.ts';
import { membersOf } from './configuration.ts';
import { type PendingRead, ReadRounds, type ReadBatch } from './read-rounds.ts';
import type { Leader } from './role-state.ts';
import type { ReadFailure } from './effects.ts';
import type { RaftState } from './raft-state.ts';
import type { Entry, NodeId, Term } from './types.ts';

const noData = new Uint8Array(0);

function enterTerm(replica: RaftState, term: Term): void {
  if (term === replica.term) return;
  replica.term = term;
  replica.vote = null;
}

/**
 * Fails the pending reads that depend on the role being left: a leader's unconfirmed reads, or a follower's requests to
 * its leader (Q4).
 */
function leaveRole(replica: RaftState): void {
  const { role } = replica;
  if (role.name === 'leader') failReads(replica, role.reads.takeAll(), 'leader-lost');
  else if (role.name === 'follower' && role.leader !== null) failInflightReads(replica, role.leader);
}

/**
 * Fails all queued reads, and the reads whose `ReadIndex` request was sent to `asked`.
 * @param asked the leader or sync source that will not respond; null to fail the requests to every replica
 */
function failInflightReads(replica: RaftState, asked: NodeId | null): void {
  const { newReads, inflightReads: askedReads } = replica;
  const isLost = ({ to }: ReadBatch): boolean => asked === null || to === asked;
  replica.newReads = [];
  replica.inflightReads = askedReads.filter((batch) => !isLost(batch));
  failReads(replica, [...askedReads.filter(isLost).flatMap(({ reads }) => reads), ...newReads], 'leader-lost');
}

/**
 * Fails reads: local reads are reported in `Ready.failedReads`, and those forwarded by other replicas get a refusal.
 */
export function failReads(replica: RaftState, reads: readonly PendingRead[], reason: ReadFailure): void {
  for (const { from, context } of reads) {
    if (from === replica.id) replica.failedReads.push({ context, reason });
    else refuseRead(replica, from, context);
  }
}

/** Sends a `ReadIndexResponse` that refuses another replica's read. */
export function refuseRead(replica: RaftState, to: NodeId, context: number): void {
  replica.sendWhenTermDurable({
    kind: 'ReadIndexResponse',
    from: replica.id,
    to,
    term: replica.term,
    context,
    index: null,
  });
}

/**
 * Makes this replica a follower in `term`, and draws a new election timeout. Does not reset `ticksSinceContact`, as
 * leader contact or granting a vote does (E5).
 */
export function becomeFollower(replica: RaftState, term: Term, leader: NodeId | null): void {
  leaveRole(replica);
  enterTerm(replica, term);
  replica.role = { name: 'follower', leader };
  replica.drawElectionTimeout();
  if (replica.tracing) replica.emit({ name: 'BecomeFollower' });
}

/** Makes this replica a pre-candidate, without changing its term or vote (E8; dissertation, section 9.6). */
export function becomePreCandidate(replica: RaftState): void {
  leaveRole(replica);
  replica.role = { name: 'pre-candidate', votes: new Map() };
  replica.ticksSinceContact = 0;
  replica.drawElectionTimeout();
  if (replica.tracing) replica.emit({ name: 'BecomePreCandidate' });
}

export function becomeCandidate(replica: RaftState): void {
  leaveRole(replica);
  enterTerm(replica, replica.drawNextTerm());
  replica.vote = replica.id;
  replica.role = { name: 'candidate', votes: new Map(), hasBothVotes: false };
  replica.ticksSinceContact = 0;
  replica.drawElectionTimeout();
  if (replica.tracing) replica.emit({ name: 'BecomeCandidate' });
}

export function becomeLeader(replica: RaftState): void {
  const { log } = replica;
  const hasBothVotes = replica.role.name === 'candidate' && replica.role.hasBothVotes;
  const leader: Leader = {
    name: 'leader',
    progress: new Map(membersOf(replica.configuration).map((id) => [id, newProgress(replica, id, false)])),
    ticksSinceQuorumCheck: 0,
    isQuiet: false,
    lag: { index: 0, round: 0, ticks: 0 },
    uncommittedBytes: 0,
    // M1: any entry in the log may be a pending membership change, so allow no new change until all of them are
    // applied.
    pendingChangeIndex: log.lastIndex,
    offered: 0,
    reads: new ReadRounds(),
    transfer: null,
    // W4, W6: `hasBothVotes` means that the previous leader was already allowed to commit alone, so this one is too.
    pairIndex: hasBothVotes ? 0 : log.lastIndex + 1,
    isOtherSilent: hasBothVotes,
    leavingTicks: null,
  };
  failInflightReads(replica, null);
  replica.role = leader;
  replica.allowsSlowHeartbeats = false;
  replica.source = null;
  // The leader pushes entries to its members, so they are no longer subscribers.
  for (const id of leader.progress.keys()) replica.subscribers.delete(id);
  replica.ticksSinceContact = 0;
  if (replica.tracing) replica.emit({ name: 'BecomeLeader' });
  // E17: append a no-op entry immediately. Until an entry of its own term is committed, the leader's commit index may
  // be stale, so it cannot serve reads.
  const { firstEntry } = replica.options;
  const first: Entry = { index: log.lastIndex + 1, term: replica.term, kind: 'empty', data: noData };
  appendAsLeader(replica, leader, firstEntry ? [first] : []);
  if (!firstEntry) for (const progress of leader.progress.values()) progress.mustProbe = true;
}

/**
 * Creates the leader's initial progress for a member. The match index is unknown, so probing starts at the end of the
 * log.
 * @param isNew whether the member was just added, in which case it counts as active until the next quorum check (M13)
 */
export function newProgress(replica: RaftState, id: NodeId, isNew: boolean): Progress {
  const { log, options, configuration } = replica;
  const isSelf = id === replica.id;
  announceTiming(replica);
  const progress = new Progress(isSelf ? log.durable : 0, log.lastIndex + 1, isSelf || isNew, options);
  if (configuration.learners.includes(id)) progress.catchUp = new CatchUp(log.lastIndex, replica.electionTicks);
  return progress;
}

/** Appends entries to the leader's own log, and schedules their replication to every member. */
export function appendAsLeader(replica: RaftState, leader: Leader, entries: readonly Entry[]): void {
  replica.log.append(entries);
  if (replica.tracing) {
    for (const entry of entries) replica.emit({ name: 'Replicate', entry });
    replica.emit({ name: 'SendSelfAppend', ackIndex: replica.log.lastIndex });
  }
  for (const progress of leader.progress.values()) progress.dirty = true;
}
