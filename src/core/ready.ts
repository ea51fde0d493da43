/**
 * Collects a replica's effects into `Ready` batches, and handles the driver's completion reports. This module enforces
 * the durability rules (D1 to D7): writes are atomic and ordered, and a message that depends on a write is released
 * only once that write is durable.
 */
import { InvariantViolation } from './invariant-violation.ts';
import type { PeerProtocol } from './peer-protocol.ts';
import { isMember, isOnlyVoter } from './configuration.ts';
import { handleRequestVoteResponse } from './elections.ts';
import { applyChange, leaveJointIfDue } from './joint-consensus.ts';
import {
  sendReadIndex,
  hasReadIndexToSend,
  hasReadyReads,
  hasReadsToRelease,
  releaseReads,
  takeReadyReads,
} from './read-index.ts';
import type { Ready, Write } from './effects.ts';
import type { RaftState } from './raft-state.ts';
import { campaignIfLeaderLeft } from './leadership-transfer.ts';
import { endQuiet, sendHeartbeats, handleHeartbeatResponse } from './heartbeats.ts';
import { commitOffered, scheduleOffers } from './commit-offers.ts';
import { acknowledge } from './commitment.ts';
import { messageEvents } from './trace.ts';
import { mayLeadAlone } from './two-voters.ts';
import type { HardState, Index, Message } from './types.ts';

/**
 * Returns whether `takeReady` has effects to return.
 * @param peerProtocol null until `Raft.enablePeers` is called
 */
export function hasReady(replica: RaftState, peerProtocol: PeerProtocol | null): boolean {
  const { role } = replica;
  return (
    hasOutput(replica) ||
    (role.name === 'leader' && (role.reads.wantsRound || hasReadsToRelease(replica, role))) ||
    hasReadIndexToSend(replica) ||
    peerProtocol?.hasMessagesToSend(replica) === true
  );
}

/** Returns whether any effects are already queued, not counting the messages that `takeReady` builds on demand. */
function hasOutput(replica: RaftState): boolean {
  const { log } = replica;
  return (
    replica.outgoingMessages.length > 0 ||
    replica.outgoingWhenDurable.length > 0 ||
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

export function takeReady(replica: RaftState, peerProtocol: PeerProtocol | null): Ready | null {
  const { role } = replica;
  if (role.name === 'leader') {
    releaseReads(replica, role);
    if (role.reads.wantsRound) sendHeartbeats(replica, role);
  } else {
    sendReadIndex(replica);
  }
  peerProtocol?.sendMessages(replica);
  if (!hasOutput(replica)) return null;
  const write = takeWrite(replica);
  const reads = takeReadyReads(replica);
  const { outgoingMessages: messages, failedReads, stagedParts: snapshotParts, snapshotReads } = replica;
  replica.outgoingMessages = [];
  replica.failedReads = [];
  replica.stagedParts = [];
  replica.snapshotReads = [];
  const committed = replica.log.takeApplicable(replica.options.maxCommittedBytes);
  return { write, messages, committed, reads, failedReads, snapshotParts, snapshotReads };
}

/**
 * Returns the commit index to persist with the next write. For a sole voter, persisting an entry commits it, so the
 * write may include its own entries, and a crash cannot leave them stored but uncommitted. This stops at the first
 * unapplied membership change, because later entries need the new configuration's quorum.
 *
 * No promise may rest on this: a change from an earlier term is not included. Promises use `durableCommit` (W8).
 */
function commitToWrite({ role, configuration, id, log, term }: RaftState): Index {
  if (role.name !== 'leader' || !isOnlyVoter(configuration, id) || !log.hasUnwritten) return log.commit;
  const index = log.nextChange ?? log.lastIndex;
  return log.termAt(index) === term ? Math.max(index, log.commit) : log.commit;
}

/**
 * Returns the last written hard state with the highest commit index that the written entries support, so that a clean
 * shutdown persists the commit index (D14). Returns null if that index is already durable.
 */
export function hardStateWithCommit(replica: RaftState): HardState | null {
  const { log, writtenHardState, durableCommit, snapshotToWrite } = replica;
  const commit = log.hasUnwritten || snapshotToWrite !== null ? log.applicable : log.commit;
  if (commit <= durableCommit) return null;
  return { ...writtenHardState, commit: Math.max(commit, writtenHardState.commit) };
}

/**
 * Returns whether the hard state must be written. A higher commit index is written only along with other data or on
 * request, because a restarted replica can learn it again.
 */
function mustWriteHardState(replica: RaftState): boolean {
  const { term, vote, commit, mayLeadAlone: mayAlone = false } = replica.writtenHardState;
  if (term !== replica.term || vote !== replica.vote || mayAlone !== mayLeadAlone(replica)) return true;
  const { log, mustSaveCommit, startToWrite, snapshotToWrite } = replica;
  const mayWriteCommit = mustSaveCommit || log.hasUnwritten || startToWrite !== null || snapshotToWrite !== null;
  return mayWriteCommit && commit < commitToWrite(replica);
}

function takeWrite(replica: RaftState): Write | null {
  replica.mayLeadAlone = mayLeadAlone(replica);
  const hardState = mustWriteHardState(replica) ? { ...replica.hardState, commit: commitToWrite(replica) } : null;
  const { truncateFrom, entries } = replica.log.takeUnwritten();
  const { outgoingWhenDurable: messages, snapshotToWrite: snapshot, startToWrite: start } = replica;
  replica.outgoingWhenDurable = [];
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

function release(replica: RaftState, messages: readonly Message[]): void {
  for (const message of messages) {
    if (message.to === replica.id) stepOwnMessage(replica, message);
    else replica.send(message);
  }
}

/**
 * Delivers a message that this replica sent to itself, now that it is durable: a candidate's own vote (D2), or a
 * leader's response to its own heartbeat (D13). Ignores the message if the term has changed since.
 */
function stepOwnMessage(replica: RaftState, message: Message): void {
  if (replica.tracing) replica.emit({ name: messageEvents(message.kind).received, message });
  const { term, configuration, id } = replica;
  if (message.term !== term || !isMember(configuration, id)) return;
  if (message.kind === 'RequestVoteResponse') handleRequestVoteResponse(replica, message);
  else if (message.kind === 'HeartbeatResponse') handleHeartbeatResponse(replica, message);
  campaignIfLeaderLeft(replica);
}

/**
 * Records that `write` is durable, and releases the messages that were waiting for it.
 * @throws InvariantViolation if `write` is not the oldest pending write, because writes must complete in order (D5)
 */
export function persisted(replica: RaftState, write: Write): void {
  const pending = replica.pendingWrites.shift();
  if (pending?.write.id !== write.id) {
    throw new InvariantViolation(
      'D5',
      `write ${write.id} completed out of order: the oldest pending write is ${pending?.write.id ?? 'none'}`,
    );
  }
  const { log, role } = replica;
  log.durableTo(pending.durableTo);
  if (write.hardState !== null) replica.durableHardState = write.hardState;
  if (write.snapshot !== null) {
    replica.previousSnapshot = replica.snapshot;
    replica.snapshot = write.snapshot;
  }
  if (replica.tracing) {
    replica.emit({ name: 'Persisted', durable: log.durable, hardState: replica.durableHardState });
  }
  if (role.name === 'leader') {
    // D3: a leader counts its own log only as far as it is durable.
    const own = role.progress.get(replica.id);
    if (own !== undefined && log.durable > own.match) {
      if (replica.tracing) replica.emit({ name: 'ReceiveSelfAppend', ackIndex: log.durable });
      if (replica.options.persistsFirst === true) for (const progress of role.progress.values()) progress.dirty = true;
      scheduleOffers(replica, role);
      acknowledge(replica, role, own, log.durable);
    }
  }
  commitOffered(replica);
  release(replica, pending.messages);
}

/**
 * Records that the state machine has applied the log up to `index`, and applies the membership changes in that range in
 * order.
 */
export function applied(replica: RaftState, index: Index, peerProtocol: PeerProtocol | null): void {
  const { log } = replica;
  const before = log.applied;
  log.appliedTo(index);
  for (let i = before + 1; i <= index; i++) {
    const entry = log.entryAt(i);
    if (entry?.kind !== 'configuration') continue;
    applyChange(replica, entry, peerProtocol?.notifyRemoved);
    endQuiet(replica);
  }
  if (replica.tracingDetails) replica.emit({ name: 'Applied', applied: index });
  const { role } = replica;
  if (role.name === 'leader') leaveJointIfDue(replica, role);
  else campaignIfLeaderLeft(replica);
}
