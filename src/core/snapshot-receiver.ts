/**
 * The receiving side of snapshot transfers (paper, section 7). Chunks come from the leader or the sync source, and the
 * driver persists them in order. Once all are durable, the snapshot atomically replaces the log and the configuration
 * (K6).
 */
import { commitTo } from './commitment.ts';
import { fetchNextPart, checkNotLeading, endOutdatedCandidacy } from './pull-replication.ts';
import type { StagedPart } from './effects.ts';
import { handleAppendEntries } from './following.ts';
import type { RaftState } from './raft-state.ts';
import type { IncomingSnapshot } from './role-state.ts';
import type { AppendEntries, CommittedSnapshot, InstallSnapshot, NodeId, Snapshot } from './types.ts';

/**
 * Handles a snapshot chunk from the current sync source, or from a source that has since become our leader. Chunks from
 * any other previous source are ignored, because they could restart the transfer.
 */
export function handleCommittedSnapshot(replica: RaftState, message: CommittedSnapshot): void {
  if ((replica.source?.id ?? replica.leader) === message.from) handleInstallSnapshot(replica, message);
}

/**
 * Retains an append that continues a completely received snapshot, until that is installed (K29). To the leader, this
 * is a delay of the message, or its loss if the snapshot is dropped. Returns false for any other append.
 */
export function deferAppend({ incoming }: RaftState, message: AppendEntries): boolean {
  if (incoming?.from !== message.from || incoming.term !== message.term) return false;
  if (incoming.received < incoming.snapshot.bytes || incoming.snapshot.index !== message.prevIndex) return false;
  incoming.deferred = message;
  return true;
}

/**
 * Reports an interrupted transfer to a leader whose append this log cannot accept. The report precedes the rejection,
 * so that the leader can resume the transfer without resending the stored chunks (K7).
 */
export function reportIncoming(replica: RaftState, { prevIndex, prevTerm }: AppendEntries): void {
  const { incoming, log } = replica;
  if (incoming === null || prevIndex <= log.commit || log.termAt(prevIndex) === prevTerm) return;
  if (incoming.snapshot.index > log.commit) acknowledgeChunk(replica, incoming, incoming.staged);
}

export function handleInstallSnapshot(replica: RaftState, part: InstallSnapshot | CommittedSnapshot): void {
  const { from, snapshot, offset, data } = part;
  if (isRedundant(replica, snapshot)) {
    respondWithCommit(replica);
    return;
  }
  const incoming = incomingFor(replica, from, snapshot);
  if (incoming === null) return;
  const isNext = offset === incoming.received && offset + data.byteLength <= snapshot.bytes;
  if (!isNext) {
    // Report only durable bytes. The sender takes a later, lower offset for lost data, and would resend from there.
    acknowledgeChunk(replica, incoming, incoming.staged);
    return;
  }
  incoming.received += data.byteLength;
  replica.stagedParts.push({ snapshot: incoming.snapshot, offset, data });
}

/**
 * Returns whether the snapshot need not be installed (K3): it is at or below the commit index, or our log contains its
 * last entry. In the second case, also commits up to that entry. Drops an incoming snapshot that has become obsolete.
 */
function isRedundant(replica: RaftState, { index, term }: Snapshot): boolean {
  const { log, rules } = replica;
  if (rules.isSnapshotNews({ snapshotIndex: index, commit: log.commit })) {
    if (!rules.holdsSnapshot({ snapshotTerm: term, ownTerm: log.termAt(index) })) return false;
    commitTo(replica, index);
  }
  if (replica.incoming !== null && replica.incoming.snapshot.index <= log.commit) dropIncoming(replica);
  return true;
}

/**
 * Reports our commit index to the leader or sync source, which ends its snapshot transfer (K2). Acknowledging that
 * index is safe because committed entries match every leader's log.
 */
function respondWithCommit(replica: RaftState): void {
  const { id: from, term, log, role } = replica;
  const to = role.name === 'follower' ? role.leader : null;
  if (to === null) fetchNextPart(replica);
  else replica.sendWhenDurable({ kind: 'AppendEntriesResponse', from, to, term, index: log.commit, conflict: null });
}

/**
 * Returns the incoming transfer for `snapshot`, replacing any transfer of a different snapshot. Returns null for an
 * older snapshot from the same sender in the same term, whose chunks are stale (K7). An older snapshot from another
 * sender is accepted, because no sender may be left to complete the current one.
 */
function incomingFor(replica: RaftState, from: NodeId, snapshot: Snapshot): IncomingSnapshot | null {
  const { incoming, term } = replica;
  if (incoming !== null) {
    if (isSame(incoming.snapshot, snapshot)) {
      Object.assign(incoming, { from, term });
      return incoming;
    }
    const isSameSender = incoming.from === from && incoming.term === term;
    if (isSameSender && incoming.snapshot.index > snapshot.index) return null;
  }
  dropIncoming(replica);
  // Copy the snapshot, so that its identity is unique to this attempt and the driver's reports about earlier attempts
  // do not match.
  replica.incoming = { snapshot: { ...snapshot }, from, term, received: 0, staged: 0 };
  return replica.incoming;
}

function dropIncoming(replica: RaftState): void {
  replica.incoming = null;
  replica.stagedParts = [];
}

/**
 * Returns whether two snapshots have identical bytes, so that a transfer can resume with chunks from another sender
 * (K7).
 */
function isSame(one: Snapshot, other: Snapshot): boolean {
  return one.index === other.index && one.term === other.term && one.id === other.id && one.bytes === other.bytes;
}

/**
 * Asks the leader to continue the transfer from `offset`. Without a leader, schedules a `Fetch` that reports the stored
 * offset to the sync source.
 */
function acknowledgeChunk(replica: RaftState, { snapshot }: IncomingSnapshot, offset: number): void {
  const { id: from, term, role } = replica;
  const to = role.name === 'follower' ? role.leader : null;
  if (to === null) {
    fetchNextPart(replica);
    return;
  }
  const { index: snapshotIndex, id: snapshotId } = snapshot;
  replica.sendWhenTermDurable({ kind: 'InstallSnapshotResponse', from, to, term, snapshotIndex, snapshotId, offset });
}

/** Acknowledges a snapshot chunk that the driver has persisted, and installs the snapshot after its last chunk. */
export function partStaged(replica: RaftState, { snapshot, offset: start, data }: StagedPart): void {
  const { incoming } = replica;
  const offset = start + data.byteLength;
  // Compare by identity, to ignore late reports about an abandoned attempt to receive the same snapshot.
  if (incoming?.snapshot !== snapshot || offset > incoming.received) return;
  incoming.staged = offset;
  acknowledgeChunk(replica, incoming, offset);
  if (offset < snapshot.bytes) return;
  dropIncoming(replica);
  // Check again, because the log may have caught up to the snapshot during the transfer.
  if (!isRedundant(replica, snapshot)) {
    checkNotLeading(replica, incoming.from, snapshot.index);
    replica.restore(snapshot);
    if (replica.tracing) replica.emit({ name: 'SnapshotInstalled', snapshot });
    endOutdatedCandidacy(replica);
  }
  respondWithCommit(replica);
  const { deferred } = incoming;
  if (deferred?.term === replica.term && deferred.from === replica.leader) handleAppendEntries(replica, deferred);
}

/** Restarts the transfer from offset 0, because the received chunks are corrupt or could not be stored. */
export function partsDamaged(replica: RaftState, snapshot: Snapshot): void {
  const { incoming } = replica;
  if (incoming?.snapshot !== snapshot) return;
  dropIncoming(replica);
  acknowledgeChunk(replica, incoming, 0);
}
