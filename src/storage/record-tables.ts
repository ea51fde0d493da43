/**
 * The `RecordTables` interface, which a storage backend implements so that `RecordStorage` can build a store on it:
 * tables of ordered records, updated atomically by one owner at a time. The records are opaque to the backend.
 */
import type { Durability, WriteOptions } from './storage.ts';

export const singleTables = ['starts', 'snapshots'] as const;

/** A table with at most one record per store. */
export type SingleTable = (typeof singleTables)[number];

export const orderedTables = ['hardStates', 'entries', 'chunks', 'commands'] as const;

/**
 * A table with many records per store, sorted by key. The key is a counter (`hardStates`), the first log index
 * (`entries`), a slot and offset (`chunks`), or an outbox slot (`commands`).
 */
export type OrderedTable = (typeof orderedTables)[number];

/**
 * Puts one record, or deletes the records whose first key part is in [`from`, `to`). `hardStates` records are never
 * overwritten.
 */
export type RecordChange =
  | { readonly table: SingleTable; readonly bytes: Uint8Array }
  | { readonly table: OrderedTable; readonly key: readonly number[]; readonly bytes: Uint8Array }
  | { readonly table: OrderedTable; readonly from: number; readonly to: number };

/** All of a store's records except snapshot chunks, not yet verified. A missing record is undefined. */
export interface StoredRecords {
  readonly start: unknown;
  readonly snapshots: unknown;
  /** The hard state records in key order, excluding the fencing record that `claim` has just written. */
  readonly hardStates: readonly (readonly [number: number, record: unknown])[];
  readonly entries: readonly (readonly [firstIndex: number, record: unknown])[];
  readonly commands: readonly (readonly [number: number, record: unknown])[];
}

/** The result of `RecordTables.claim`. */
export interface ClaimedRecords extends StoredRecords {
  /** The key of this owner's fencing record in `hardStates`. */
  readonly claimed: number;
}

/** Read-only access to a store's records, which does not fence off their current owner. */
export interface RecordReader {
  /** Reads all records except snapshot chunks. */
  read(): Promise<StoredRecords>;

  /** Reads the snapshot chunks of a slot that overlap the byte range [`from`, `to`). */
  chunks(slot: number, from: number, to: number): Promise<readonly (readonly [offset: number, record: unknown])[]>;
}

/** Read and write access to a store's records. Each storage backend implements it. */
export interface RecordTables extends RecordReader {
  /** The durability of completed commits. */
  readonly durability: Durability;
  /** See `Storage.problem`. */
  readonly problem?: string | null;

  /**
   * Takes ownership of the store and reads it. Durably appends the fencing record `claim` to the hard states, which
   * makes writes by the previous owner fail.
   * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, QUOTA_EXCEEDED
   */
  claim(claim: Uint8Array): Promise<ClaimedRecords>;

  /**
   * Applies the changes in order, atomically and durably. Only one commit runs at a time, and each adds a hard state.
   * @throws RaftError STORAGE_LOST if another owner has claimed the store; QUOTA_EXCEEDED if storage is full and
   *   nothing was written; STORAGE_FAILED if the result is unknown
   */
  commit(changes: readonly RecordChange[], options?: WriteOptions): Promise<void>;

  /**
   * Verifies that no other owner has claimed the store.
   * @param last the key of this owner's latest hard state
   * @throws RaftError STORAGE_LOST, STORAGE_FAILED
   */
  check(last: number): Promise<void>;
}
