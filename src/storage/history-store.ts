/** The store of a group's version history. IndexedDB and `flotilla/testing` implement it. */
import type { Index } from '../core/types.ts';

/** A place in a group's log. Indexes can be compared only within one generation. */
export interface LogPosition {
  /** The id of the last recovery; empty if there was none. */
  readonly generation: string;
  readonly index: Index;
}

/** Describes a stored state. It has none of the state's content. */
export interface HistoryRecord {
  /** See `HistoryEntry.at`. It increases from each record to the next. */
  readonly at: number;
  /** The index of the last erasure before this state; 0 if there was none. */
  readonly erasedAt: Index;
  /** With `erasedAt` as the index, the state's `Stamp`. Release 0.9.0 writes records without it. */
  readonly recoveries?: number | undefined;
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
  /** Whether a replay that differs (C19), or the group's state after a divergence (C32), has replaced this state. */
  readonly isBeforeReplay?: boolean;
  /** An entry at which the group had this state. Release 0.9.0 writes records without it. */
  readonly position?: LogPosition;
}

/** What the tabs that write one history must agree on. It has no content of any state. */
export interface HistoryHead {
  /** Increases by one with each write. Each number can be written once, which makes a write a compare-and-set. */
  readonly revision: number;
  /** Identifies this history. It is deleted with the group, and no late write of a head brings it back. */
  readonly epoch?: string | undefined;
  /** The tab that is encoding a state, and the wall-clock time at which it has started. */
  readonly claim?: { readonly tab: string; readonly at: number } | undefined;
  /** The time of a `clear`, and how far the browser had come in the log by then. */
  readonly cleared?: { readonly at: number; readonly position: LogPosition };
}

export interface HistoryChange {
  /** The successor of the head from which this change was derived. A change that only deletes needs none. */
  readonly head?: Omit<HistoryHead, 'epoch'>;
  /** Set if that head had no epoch. */
  readonly newEpoch?: string | undefined;
  readonly remove: readonly HistoryRecord[];
  /** New records with their data, and updated ones without. */
  readonly put: readonly { readonly record: HistoryRecord; readonly data?: Uint8Array | undefined }[];
}

export interface HistoryStore {
  /** Returns the head with the highest revision; null if there is none. It is deleted only with the group. */
  head(): Promise<HistoryHead | null>;
  /** Returns the records that have their data, in any order. */
  list(): Promise<HistoryRecord[]>;
  /** Returns null if the data has been deleted. */
  read(record: HistoryRecord): Promise<Uint8Array | null>;
  /**
   * Writes atomically, if `mayWrite` still returns true when the transaction starts. Deletes nothing else to make room.
   * @returns false, having changed nothing, if another tab has written the revision of `change.head`
   * @throws RaftError QUOTA_EXCEEDED, STORAGE_FAILED, CLOSED
   */
  write(change: HistoryChange, mayWrite: () => boolean): Promise<boolean>;
  /** Deletes all states, and records the wall-clock time `now` for `clearedAt`. */
  clear(now: number): Promise<void>;
  /** Returns when a tab has last cleared the history; 0 if none has. */
  clearedAt(): Promise<number>;
  /** Lets the page run between two slices of work. A `Clock` would not call back once its host has closed. */
  nextTask(): Promise<void>;
}
