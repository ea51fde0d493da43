/**
 * The sending side of snapshot transfers (paper, section 7): requests chunks from the driver, sends them, and aborts a
 * transfer that makes no progress. A leader sends snapshots to its members, and any replica to its subscribers.
 */
import { newestSnapshot } from './compaction.ts';
import { maxMessageEntries } from './options.ts';
import type { Progress } from './progress.ts';
import type { SnapshotRead } from './effects.ts';
import type { RaftState } from './raft-state.ts';
import type { SnapshotReceiver } from './role-state.ts';
import { SnapshotProgress } from './snapshot-progress.ts';
import { entryBytes, type Index, type NodeId, type Snapshot } from './types.ts';

const noData = new Uint8Array(0);

/** Starts sending a snapshot to a member, if it needs a compacted entry and has responded recently (K1). */
export function beginTransfer(replica: RaftState, to: NodeId, progress: Progress): void {
  const { log, rules } = replica;
  const { recentlyActive } = progress;
  if (!rules.maySendSnapshot({ prevTerm: log.termAt(progress.next - 1), recentlyActive })) return;
  startTransfer(replica, to, progress, replica.snapshot);
}

/**
 * Serves a member without a log with a snapshot, if that is preferable (K16). Returns whether the member must get no
 * append now, because a transfer has begun, or its snapshot is being prepared.
 */
export function offerSnapshot(replica: RaftState, to: NodeId, progress: Progress): boolean {
  if (progress.next !== 1 || replica.subscribers.has(to)) return false;
  const { newcomerOffers } = replica;
  if (newcomerOffers.isPreparing(to)) return true;
  const offered = newcomerOffers.take(to);
  if (offered !== null) startTransfer(replica, to, progress, offered);
  if (progress.transfer === null) return false;
  progress.transfer.isAppendDue = true;
  return true;
}

function startTransfer(replica: RaftState, to: NodeId, progress: Progress, snapshot: Snapshot | null): void {
  if (snapshot === null || replica.subscribers.has(to)) return;
  progress.lastTransfer = newTransfer(replica, progress, snapshot);
  progress.becomeSnapshot(progress.lastTransfer);
  requestParts(replica, progress, to);
}

/**
 * Creates a transfer that continues where the receiver's last one was interrupted (K7), and otherwise sends `newest`
 * from its beginning. The second-newest snapshot is resumed only while the log has the entries after it.
 */
export function newTransfer(replica: RaftState, receiver: SnapshotReceiver, newest: Snapshot): SnapshotProgress {
  const { log, options, previousSnapshot: previous } = replica;
  const { held } = receiver;
  const create = (snapshot: Snapshot, grownBytes: number): SnapshotProgress => {
    const begunAt = log.appendedBytes - grownBytes;
    const transfer = new SnapshotProgress(snapshot, begunAt, options.snapshotPartBytes, options.snapshotWindowBytes);
    if (held?.id === snapshot.id) transfer.acknowledge(held.offset);
    return transfer;
  };
  // A snapshot that is being written would evict the second-newest.
  if (previous && previous.id === held?.id && previous.index >= log.startIndex && newestSnapshot(replica) === newest) {
    const resumed = create(previous, log.bytesBetween(previous.index, log.lastIndex));
    if (!isOutrun(replica, resumed)) return resumed;
  }
  return create(newest, 0);
}

/**
 * Asks the driver to read as many chunks as the window (K7) and the send budget (R23) allow. An empty chunk is sent
 * directly.
 */
export function requestParts(replica: RaftState, { transfer, budget }: SnapshotReceiver, to: NodeId): void {
  if (transfer === null) return;
  const { snapshot } = transfer;
  while (!budget.isSpent(snapshot.bytes)) {
    const part = transfer.nextPart();
    if (part === null) return;
    budget.sent(part.length);
    if (part.length === 0) sendPart(replica, to, snapshot, part.offset, noData);
    else replica.snapshotReads.push({ to, snapshot, ...part });
  }
}

function sendPart(replica: RaftState, to: NodeId, snapshot: Snapshot, offset: number, data: Uint8Array): void {
  const { id: from, term, role } = replica;
  const part = { from, to, term, snapshot, offset, data };
  const isPushed = role.name === 'leader' && role.progress.has(to) && !replica.subscribers.has(to);
  if (isPushed) replica.send({ kind: 'InstallSnapshot', ...part });
  else replica.sendWhenTermDurable({ kind: 'CommittedSnapshot', ...part });
}

/** Sends a chunk that the driver has read, once all earlier chunks are sent. Ignores it if the transfer has ended. */
export function partRead(replica: RaftState, { to, snapshot, offset }: SnapshotRead, data: Uint8Array): void {
  const transfer = receiverOf(replica, to)?.transfer;
  if (transfer?.snapshot !== snapshot) return;
  for (const part of transfer.read(offset, data)) sendPart(replica, to, snapshot, part.offset, part.data);
  if (transfer.isAppendDue && transfer.isSent) sendFollowingEntries(replica, to, transfer);
}

/**
 * Sends the committed entries after a newcomer's snapshot right behind its last chunk (K29). They include its
 * admission, which would otherwise take another round trip. Flow control ignores this one append: if it is lost, the
 * member acknowledges only the snapshot, and the leader continues from there.
 */
function sendFollowingEntries(replica: RaftState, to: NodeId, transfer: SnapshotProgress): void {
  const { id: from, term, log, options } = replica;
  const { index: prevIndex, term: prevTerm } = transfer.snapshot;
  transfer.isAppendDue = false;
  const last = Math.min(log.commit, prevIndex + maxMessageEntries);
  if (last <= prevIndex || prevIndex < log.startIndex) return;
  const entries = log.slice(prevIndex + 1, last, options.maxMessageBytes);
  // A single entry can exceed the limit, and must then wait for the send budget (R23).
  if (entries.some((entry) => entryBytes(entry) > options.maxMessageBytes)) return;
  replica.send({ kind: 'AppendEntries', from, to, term, prevIndex, prevTerm, entries, commit: log.commit });
}

/** Returns the transfer state for `id`: its subscriber record, or else its progress if this replica leads it. */
export function receiverOf({ role, subscribers }: RaftState, id: NodeId): SnapshotReceiver | undefined {
  return subscribers.get(id) ?? (role.name === 'leader' ? role.progress.get(id) : undefined);
}

/**
 * Returns the ticks after which unacknowledged chunks are resent: four heartbeat intervals, or two round trips if that
 * is longer.
 */
export function retryTicks({ options, roundTrip }: RaftState, receiversRoundTrip: number): number {
  return Math.max(4 * options.heartbeatTicks, 2 * roundTrip, Math.ceil(2 * receiversRoundTrip));
}

/**
 * Advances a member's snapshot transfer by one tick: resends lost chunks, and aborts if it has stalled or the log has
 * outgrown it. Chunks that the link is still delivering are not lost, however long they take.
 */
export function tickTransfer(replica: RaftState, progress: Progress, to: NodeId): void {
  const { transfer } = progress;
  tickCatchUp(replica, progress, progress.match);
  if (transfer === null) return;
  if (!replica.links.isDelivering(to)) transfer.tick(retryTicks(replica, progress.roundTrip.ticks ?? 0));
  transfer.retryIfDue();
  if (hasFailed(replica, transfer)) abortTransfer(progress);
  else requestParts(replica, progress, to);
}

/**
 * Stops retaining entries for a receiver whose transfer has ended, once it has caught up or the log has outgrown it.
 * @param index the last entry that the receiver is known to have
 */
export function tickCatchUp(replica: RaftState, receiver: SnapshotReceiver, index: Index): void {
  const { transfer, lastTransfer } = receiver;
  if (transfer !== null || lastTransfer === null) return;
  const isBehind = index >= lastTransfer.snapshot.index && index < replica.log.commit;
  if (!isBehind || isOutrun(replica, lastTransfer)) receiver.lastTransfer = null;
}

/** Returns whether a transfer has stalled, or should restart with a newer snapshot. */
export function hasFailed(replica: RaftState, transfer: SnapshotProgress): boolean {
  return transfer.idleTicks >= replica.options.snapshotTimeoutTicks || isOutrun(replica, transfer);
}

/** The additional growth of the log that a complete transfer may cause, as a multiple of `maxInflightBytes`. */
const earnedGrowthFactor = 32;

/**
 * Returns whether a newer snapshot exists, and the log has grown too much to retain it for this transfer (K8). The log
 * may grow by the size of the snapshot or `maxInflightBytes`, plus an allowance in proportion to the transfer's
 * progress. A slow receiver thus finishes while others write, but a stalled one cannot block compaction.
 */
function isOutrun({ snapshot, log, options }: RaftState, transfer: SnapshotProgress): boolean {
  if (snapshot === null || transfer.snapshot.index >= snapshot.index) return false;
  const earned = earnedGrowthFactor * options.maxInflightBytes * transfer.share;
  const allowed = Math.max(transfer.snapshot.bytes, options.maxInflightBytes) + earned;
  return log.appendedBytes - transfer.appendedBytesAtStart > allowed;
}

/** Ends a member's snapshot transfer. The member is probed, from `next` if given, after its next heartbeat response. */
export function abortTransfer(progress: Progress, next?: Index): void {
  progress.lastTransfer = null;
  progress.becomeProbe(next);
  progress.sent(0, 0);
}
