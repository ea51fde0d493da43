/** Helpers for write batches: merging queued batches into one commit, and classifying batches after a failed write. */
import type { Entry, HardState, Index, LogStart, Snapshot } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import type { Batch } from './storage.ts';

/** A truncation of the log's tail followed by an append. It does not move the start of the log. */
export interface LogChange {
  readonly truncateFrom: Index | null;
  readonly entries: readonly Entry[];
}

export interface MergedBatch extends LogChange {
  /** The snapshots to promote, oldest first. */
  readonly snapshots: readonly Snapshot[];
  readonly start: LogStart | null;
  readonly hardState: HardState | null;
}

/**
 * Creates the error for a batch that would move the start of the log backwards, into entries that have been compacted.
 */
export function startMovedBackError(now: Index, wanted: Index): RaftError {
  return new RaftError(
    'STORAGE_FAILED',
    `the log is compacted up to index ${now}, so its start cannot move back to ${wanted}`,
  );
}

/**
 * Creates the error for a batch that follows one that failed on a full disk. Writing it would leave a gap in the stored
 * state (rule D8).
 */
export function earlierWriteFailedError(): RaftError {
  return new RaftError('QUOTA_EXCEEDED', 'an earlier write failed because storage is full');
}

/**
 * Returns whether a batch only frees space, by compacting or promoting a snapshot. It then does not depend on earlier
 * failed batches.
 */
export function onlyFreesSpace({ hardState, truncateFrom, entries }: Batch): boolean {
  return hardState === null && truncateFrom === null && entries.length === 0;
}

/**
 * Merges batches into one that has the same effect as applying them in order.
 * @throws RaftError STORAGE_FAILED if a batch would move the start of the log backwards
 */
export function mergeBatches(batches: readonly Batch[]): MergedBatch {
  const snapshots: Snapshot[] = [];
  let start: LogStart | null = null;
  let hardState: HardState | null = null;
  let truncateFrom: Index | null = null;
  let entries: Entry[] = [];
  for (const batch of batches) {
    if (batch.snapshot) snapshots.push(batch.snapshot);
    if (batch.start) {
      const { index } = batch.start;
      if (start !== null && index < start.index) throw startMovedBackError(start.index, index);
      start = batch.start;
      entries = entries.filter((entry) => entry.index > index);
    }
    hardState = batch.hardState ?? hardState;
    if (batch.truncateFrom !== null) {
      const cut = batch.truncateFrom;
      while ((entries.at(-1)?.index ?? -1) >= cut) entries.pop();
      if (entries.length === 0) truncateFrom = Math.min(cut, truncateFrom ?? cut);
    }
    for (const entry of batch.entries) entries.push(entry);
  }
  return { snapshots, start, hardState, truncateFrom, entries };
}
