/** The store of a group's version history. IndexedDB and `flotilla/testing` implement it. */
import type { Index } from '../core/types.ts';

/** Describes a stored state. It has none of the state's content. */
export interface HistoryRecord {
  /** See `HistoryEntry.at`. It increases from each record to the next. */
  readonly at: number;
  /** The index of the last erasure before this state; 0 if there was none. */
  readonly erasedAt: Index;
  /** The machine version that the group ran. */
  readonly version: number;
  /** The machine version whose shape the state has. */
  readonly form: number;
  readonly bytes: number;
  readonly storedBytes: number;
  /** The CRC-32C of the uncompressed data, by which an unchanged state is recognized. */
  readonly checksum: number;
  /** A `peak` is a size from which losses are measured. A `fall` is smaller than the state before it. */
  readonly trend: 'peak' | 'level' | 'fall';
  /** The `at` of the next state. Absent in the newest. */
  readonly replacedAt?: number;
  /** The size of the large loss that has followed this state, if any. */
  readonly lostBytes?: number;
  /** Whether a replay that differs (C19) has followed this state. */
  readonly isBeforeReplay?: boolean;
}

export interface HistoryChange {
  readonly remove: readonly HistoryRecord[];
  /** New records with their data, and updated ones without. */
  readonly put: readonly { readonly record: HistoryRecord; readonly data?: Uint8Array | undefined }[];
}

export interface HistoryStore {
  /** Returns the records that have their data, in any order. */
  list(): Promise<HistoryRecord[]>;
  /** Returns null if the data has been deleted. */
  read(record: HistoryRecord): Promise<Uint8Array | null>;
  /**
   * Writes atomically, if `mayWrite` still returns true when the transaction starts. Deletes nothing else to make room.
   * @throws RaftError QUOTA_EXCEEDED, STORAGE_FAILED, CLOSED
   */
  write(change: HistoryChange, mayWrite: () => boolean): Promise<void>;
  /** Deletes all states, and records the wall-clock time `now` for `clearedAt`. */
  clear(now: number): Promise<void>;
  /** Returns when a tab has last cleared the history; 0 if none has. */
  clearedAt(): Promise<number>;
  /** Lets the page run between two slices of work. A `Clock` would not call back once its host has closed. */
  nextTask(): Promise<void>;
}
