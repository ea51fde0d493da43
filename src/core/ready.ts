/**
 * The output of a replica, and what the driver reports back. The order of effects is the promise: each batch is written
 * atomically and in order, and messages that depend on a write are released when it is durable, not before (D1 to D7).
 */
import { InvariantViolation } from './invariant-violation.ts';
import type { PeerProtocol } from './deferred-peer-code.ts';
import { isMember, isOnlyVoter } from './configuration.ts';
import { handleRequestVoteResponse } from './elections.ts';
import { applyChange, leaveJointIfDue } from './joint-consensus.ts';
import { sendReadIndex, hasReadIndexToSend, hasReadyReads, takeReadyReads } from './read-index.ts';
import type { Ready, Write } from './effects.ts';
import type { Replica } from './replica.ts';
import { campaignIfLeaderLeft } from './leadership-transfer.ts';
import { sendHeartbeats, handleHeartbeatResponse } from './heartbeats.ts';
import { acknowledge } from './commitment.ts';
import { messageEvents } from './trace.ts';
import { mayLeadAlone } from './two-voters.ts';
import type { HardState, Index, Message } from './types.ts';

/** @param peerProtocol null while this replica is alone */
export function hasReady(replica: Replica, peerProtocol: PeerProtocol | null): boolean {
  const { role } = replica;
  return (
    hasOutput(replica) ||
    (role.name === 'leader' && role.reads.wantsRound) ||
    hasReadIndexToSend(replica) ||
    peerProtocol?.hasMessagesToSend(replica) === true
  );
}

/** Whether there is output, apart from messages that are built when output is taken. */
function hasOutput(replica: Replica): boolean {
  const { log } = replica;
  return (
    replica.outbox.length > 0 ||
    replica.outboxWhenDurable.length > 0 ||
    log.hasUnwritten ||
    log.hasApplicable ||
    replica.failedReads.length > 0 ||
    replica.stagedParts.length > 0 ||
    replica.snapshotReads.length > 0 ||
    replica.snapshotToWrite !== null ||
    replica.startToWrite !== null ||
    mustWriteHardState(replica) ||
    hasReadyReads(replica)
  );
}

export function takeReady(replica: Replica, peerProtocol: PeerProtocol | null): Ready | null {
  const { role } = replica;
  if (role.name !== 'leader') sendReadIndex(replica);
  else if (role.reads.wantsRound) sendHeartbeats(replica, role);
  peerProtocol?.sendMessages(replica);
  if (!hasOutput(replica)) return null;
  const write = takeWrite(replica);
  const reads = takeReadyReads(replica);
  const { outbox: messages, failedReads, stagedParts: snapshotParts, snapshotReads } = replica;
  replica.outbox = [];
  replica.failedReads = [];
  replica.stagedParts = [];
  replica.snapshotReads = [];
  const committed = replica.log.takeApplicable(replica.options.maxCommittedBytes);
  return { write, messages, committed, reads, failedReads, snapshotParts, snapshotReads };
}

/**
 * The commit index to store. The write that stores an entry of the only voter commits it as well, so it may say so:
 * then no crash leaves the entry without its commitment. What follows a change of membership is decided under that.
 */
function commitToWrite({ role, configuration, id, log, term }: Replica): Index {
  if (role.name !== 'leader' || !isOnlyVoter(configuration, id) || !log.hasUnwritten) return log.commit;
  const index = log.nextChange ?? log.lastIndex;
  return log.termAt(index) === term ? Math.max(index, log.commit) : log.commit;
}

/**
 * D14: the hard state that was last handed to storage, with the highest commit index that the entries handed to storage
 * support. Null if that index is already durable.
 */
export function hardStateWithCommit(replica: Replica): HardState | null {
  const { log, writtenHardState, durableHardState, snapshotToWrite } = replica;
  const commit = log.hasUnwritten || snapshotToWrite !== null ? log.applicable : log.commit;
  if (commit <= durableHardState.commit) return null;
  return { ...writtenHardState, commit: Math.max(commit, writtenHardState.commit) };
}

/** A new commit index alone causes no write, unless the driver asks for one: a restarted replica learns it again. */
function mustWriteHardState(replica: Replica): boolean {
  const { term, vote, commit, mayLeadAlone: mayAlone = false } = replica.writtenHardState;
  if (term !== replica.term || vote !== replica.vote || mayAlone !== mayLeadAlone(replica)) return true;
  const { log, mustSaveCommit, startToWrite, snapshotToWrite } = replica;
  const mayWriteCommit = mustSaveCommit || log.hasUnwritten || startToWrite !== null || snapshotToWrite !== null;
  return mayWriteCommit && commit < commitToWrite(replica);
}

function takeWrite(replica: Replica): Write | null {
  replica.mayLeadAlone = mayLeadAlone(replica);
  const hardState = mustWriteHardState(replica) ? { ...replica.hardState, commit: commitToWrite(replica) } : null;
  const { truncateFrom, entries } = replica.log.takeUnwritten();
  const { outboxWhenDurable: messages, snapshotToWrite: snapshot, startToWrite: start } = replica;
  replica.outboxWhenDurable = [];
  const isLogTheSame = entries.length === 0 && truncateFrom === null && start === null;
  const isEmpty = isLogTheSame && hardState === null && snapshot === null;
  const hasNothingToWaitFor = messages.length === 0 || replica.pendingWrites.length === 0;
  if (isEmpty && hasNothingToWaitFor && !replica.mustCheckStore) {
    release(replica, messages);
    return null;
  }
  if (hardState !== null) replica.writtenHardState = hardState;
  replica.mustSaveCommit = false;
  replica.mustCheckStore = false;
  replica.snapshotToWrite = null;
  replica.startToWrite = null;
  replica.writes++;
  const write: Write = { id: replica.writes, hardState, snapshot, start, truncateFrom, entries };
  replica.pendingWrites.push({ write, durableTo: entries.at(-1)?.index ?? start?.index ?? 0, messages });
  return write;
}

function release(replica: Replica, messages: readonly Message[]): void {
  for (const message of messages) {
    if (message.to === replica.id) stepOwnMessage(replica, message);
    else replica.send(message);
  }
}

/** Counts a candidate's own vote (D2), and a leader's answer to its own heartbeat (D13), in that role only. */
function stepOwnMessage(replica: Replica, message: Message): void {
  if (replica.tracing) replica.emit({ name: messageEvents(message.kind).received, message });
  const { term, configuration, id } = replica;
  if (message.term !== term || !isMember(configuration, id)) return;
  if (message.kind === 'RequestVoteResponse') handleRequestVoteResponse(replica, message);
  else if (message.kind === 'HeartbeatResponse') handleHeartbeatResponse(replica, message);
  campaignIfLeaderLeft(replica);
}

/** A write is durable, and so are all before it. Writes complete in order (D5). */
export function persisted(replica: Replica, write: Write): void {
  const pending = replica.pendingWrites.shift();
  if (pending?.write.id !== write.id) {
    throw new InvariantViolation(
      'D5',
      `write ${write.id} completed, but the oldest on its way is ${pending?.write.id ?? 'none'}`,
    );
  }
  const { log, role } = replica;
  log.durableTo(pending.durableTo);
  if (write.hardState !== null) replica.durableHardState = write.hardState;
  if (write.snapshot !== null) replica.snapshot = write.snapshot;
  if (replica.tracing) {
    replica.emit({ name: 'Persisted', durable: log.durable, hardState: replica.durableHardState });
  }
  if (role.name === 'leader') {
    // D3: a leader counts its own log only as far as it is durable.
    const own = role.progress.get(replica.id);
    if (own !== undefined && log.durable > own.match) {
      if (replica.tracing) replica.emit({ name: 'ReceiveSelfAppend', ackIndex: log.durable });
      acknowledge(replica, role, own, log.durable);
    }
  }
  release(replica, pending.messages);
}

/** The machine has applied the log up to `index`. Changes of membership up to there take effect, one by one. */
export function applied(replica: Replica, index: Index, peerProtocol: PeerProtocol | null): void {
  const { log } = replica;
  const before = log.applied;
  log.appliedTo(index);
  for (let i = before + 1; i <= index; i++) {
    const entry = log.entryAt(i);
    if (entry?.kind === 'configuration') applyChange(replica, entry, peerProtocol?.notifyRemoved);
  }
  if (replica.tracingDetails) replica.emit({ name: 'Applied', applied: index });
  const { role } = replica;
  if (role.name === 'leader') leaveJointIfDue(replica, role);
  else campaignIfLeaderLeft(replica);
}
