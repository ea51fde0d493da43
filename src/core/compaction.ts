/** Local snapshots and log compaction, which work the same in every role (paper, section 7). */
import type { Progress } from './progress.ts';
import type { RaftState } from './raft-state.ts';
import type { Subscriber } from './role-state.ts';
import { entryBytes, type Index, type NodeId, type Snapshot } from './types.ts';

/**
 * Schedules a snapshot that the driver has stored to become the newest with the next write. Returns false, and discards
 * it, if it is ahead of the applied index, is not newer than the current snapshot, or would evict one that is being
 * sent.
 * @param unreadable a snapshot that one with the same index may replace (K11)
 */
export function snapshotTaken(replica: RaftState, snapshot: Snapshot, unreadable: Snapshot | null = null): boolean {
  const newest = newestSnapshot(replica);
  if (snapshot.index > replica.log.applied) return false;
  if (newest !== null && (snapshot.index < newest.index || isSendingOlderSnapshot(replica, newest))) return false;
  if (snapshot.index === newest?.index && newest !== unreadable) return false;
  replica.snapshotToWrite = snapshot;
  if (replica.tracing) replica.emit({ name: 'SnapshotTaken', snapshot });
  return true;
}

/**
 * Returns whether this replica is sending a snapshot older than `newest`. Storage retains only two (K9), so a third
 * would evict it, and a slow transfer might never finish.
 */
export function isSendingOlderSnapshot(replica: RaftState, newest: Snapshot): boolean {
  return receiversOf(replica).some(([, { transfer }]) => transfer !== null && transfer.snapshot.index < newest.index);
}

function receiversOf({ role, subscribers }: RaftState): [NodeId, Progress | Subscriber][] {
  return [...(role.name === 'leader' ? role.progress : []), ...subscribers];
}

/**
 * Returns the newest snapshot, including one that is not durable yet. A snapshot just received from the leader may be
 * ahead of the one that the driver was taking (K9).
 */
export function newestSnapshot({ snapshotToWrite, pendingWrites, snapshot }: RaftState): Snapshot | null {
  return snapshotToWrite ?? pendingWrites.findLast(({ write }) => write.snapshot !== null)?.write.snapshot ?? snapshot;
}

/**
 * Discards entries that the newest durable snapshot covers, up to `index` at most. Retains the entries that replicas
 * will need after their snapshot transfer, and a trailing window if `keepsTail` is true (K8). Returns the index of the
 * last compacted entry.
 */
export function compact(replica: RaftState, index: Index, keepsTail: boolean): Index {
  const { log, rules, snapshot } = replica;
  if (snapshot === null) return log.startIndex;
  const tail = keepsTail ? tailStart(replica, snapshot.index) : snapshot.index;
  const to = Math.min(index, tail, neededByTransfers(replica, snapshot));
  const term = log.termAt(to);
  if (term === undefined || to <= log.startIndex) return log.startIndex;
  if (!rules.mayCompact({ index: to, applied: log.applied, snapshotIndex: snapshot.index })) return log.startIndex;
  log.compact(to);
  if (replica.tracingDetails) replica.emit({ name: 'Compact', start: { index: to, term } });
  replica.startToWrite = { index: to, term, configuration: snapshot.configuration };
  return to;
}

/**
 * Returns the index to compact up to so that `trailingEntries` entries up to `end` are retained, or fewer if they
 * exceed `trailingBytes`.
 */
function tailStart({ log, options }: RaftState, end: Index): Index {
  const first = Math.max(log.startIndex, end - options.trailingEntries);
  let start = end;
  let bytes = 0;
  while (start > first) {
    const entry = log.entryAt(start);
    bytes += entry === undefined ? 0 : entryBytes(entry);
    if (bytes > options.trailingBytes) break;
    start--;
  }
  return start;
}

/**
 * Returns the index after which entries are retained for other replicas. One that is receiving a snapshot needs the
 * entries after it. One that is catching up from a snapshot, or downloading entries, may continue if that takes fewer
 * bytes than starting again with `snapshot`. That is the case whenever its link is faster than the log grows.
 */
function neededByTransfers(replica: RaftState, snapshot: Snapshot): Index {
  const { log, links } = replica;
  let needed = Infinity;
  for (const [id, receiver] of receiversOf(replica)) {
    const { transfer, lastTransfer } = receiver;
    const index = Math.max('match' in receiver ? receiver.match : receiver.commit, lastTransfer?.snapshot.index ?? 0);
    const isCatchingUp = lastTransfer !== null || (index >= log.startIndex && links.isDelivering(id));
    if (transfer !== null || (isCatchingUp && log.bytesBetween(index, snapshot.index) <= snapshot.bytes))
      needed = Math.min(needed, index);
  }
  return needed;
}
