/**
 * The sending side of snapshot transfers (paper, section 7): requests chunks from the driver, sends them, and aborts a
 * transfer that makes no progress. A leader sends snapshots to its members, and any replica to its subscribers.
 */
import type { Progress } from './progress.ts';
import type { SnapshotRead } from './effects.ts';
import type { RaftState } from './raft-state.ts';
import type { SnapshotReceiver } from './role-state.ts';
import { SnapshotProgress } from './snapshot-progress.ts';
import type { Index, NodeId, Snapshot } from './types.ts';

const noData = new Uint8Array(0);

/** Starts sending the newest snapshot to a member, if it needs a compacted entry and has responded recently (S1). */
export function beginTransfer(replica: RaftState, to: NodeId, progress: Progress): void {
  const { log, rules, snapshot } = replica;
  const { recentlyActive } = progress;
  if (!rules.maySendSnapshot({ prevTerm: log.termAt(progress.next - 1), recentlyActive })) return;
  if (snapshot === null) return;
  progress.becomeSnapshot(newTransfer(replica, snapshot));
  requestParts(replica, progress, to);
}

export function newTransfer({ log, options }: RaftState, snapshot: Snapshot): SnapshotProgress {
  return new SnapshotProgress(snapshot, log.appendedBytes, options.snapshotPartBytes, options.snapshotWindowBytes);
}

/**
 * Asks the driver to read as many chunks as the window (S7) and the send budget (R23) allow. An empty chunk is sent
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
  if (role.name === 'leader' && role.progress.has(to)) replica.send({ kind: 'InstallSnapshot', ...part });
  else replica.sendWhenTermDurable({ kind: 'CommittedSnapshot', ...part });
}

/** Sends a chunk that the driver has read, once all earlier chunks are sent. Ignores it if the transfer has ended. */
export function partRead(replica: RaftState, { to, snapshot, offset }: SnapshotRead, data: Uint8Array): void {
  const transfer = receiverOf(replica, to)?.transfer;
  if (transfer?.snapshot !== snapshot) return;
  for (const part of transfer.read(offset, data)) sendPart(replica, to, snapshot, part.offset, part.data);
}

/**
 * Returns the transfer state for `id`: its progress if this replica leads it, its subscriber record otherwise, or
 * undefined.
 */
export function receiverOf({ role, subscribers }: RaftState, id: NodeId): SnapshotReceiver | undefined {
  return (role.name === 'leader' ? role.progress.get(id) : undefined) ?? subscribers.get(id);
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
 * outgrown it.
 */
export function tickTransfer(replica: RaftState, progress: Progress, to: NodeId): void {
  const { transfer } = progress;
  if (transfer === null) return;
  const { snapshotTimeoutTicks } = replica.options;
  transfer.tick(retryTicks(replica, progress.roundTrip.ticks ?? 0));
  if (transfer.idleTicks >= snapshotTimeoutTicks || isOutrun(replica, transfer)) abortTransfer(progress);
  else requestParts(replica, progress, to);
}

/**
 * Returns whether the transfer should restart with a newer snapshot: one exists, and since the transfer began the log
 * has grown by more than both the size of the snapshot being sent and `maxInflightBytes`. The member might otherwise
 * never catch up, and the transfer would block compaction (S8).
 */
function isOutrun({ snapshot, log, options }: RaftState, transfer: SnapshotProgress): boolean {
  if (snapshot === null || transfer.snapshot.index >= snapshot.index) return false;
  return (
    log.appendedBytes - transfer.appendedBytesAtStart > Math.max(transfer.snapshot.bytes, options.maxInflightBytes)
  );
}

/** Ends a member's snapshot transfer. The member is probed, from `next` if given, after its next heartbeat response. */
export function abortTransfer(progress: Progress, next?: Index): void {
  progress.becomeProbe(next);
  progress.sent(0, 0);
}
