/**
 * `flotilla/storage`: custom storage for pages and Node. Implement `KeyValueStore` and call `openDatabase`, or for full
 * control implement `Database`. Pass the result as the `database` option.
 */
export { openIndexedDbStore } from './indexeddb-store.ts';
export { type DatabaseOptions, type KeyValueDatabase, openDatabase } from './key-value-database.ts';
export type { KeyValueChange, KeyValueStore } from './key-value-store.ts';
export { createMemoryStore } from './memory-store.ts';

export type { Entry, HardState, LogStart, PersistentState, Snapshot } from '../../core/types.ts';
export { RaftError } from '../../errors.ts';
export { type HostIdentity, type HostKeys, identityOf, type KeyBytes, makeKeyBytes } from '../../identity/host-keys.ts';
export type { GroupId, HostId } from '../../ids.ts';
export type { Database, GroupChange, GroupRecord } from '../database.ts';
export type { SnapshotReport, StoreReport } from '../inspection.ts';
export { RecordDatabase } from '../record-storage.ts';
export type {
  RecordChange,
  ClaimedRecords,
  OrderedTable,
  RecordReader,
  RecordTables,
  SingleTable,
  StoredRecords,
} from '../record-tables.ts';
export type {
  Batch,
  Durability,
  OutboxChange,
  OutboxContent,
  Placement,
  SnapshotName,
  SnapshotPart,
  Storage,
  StoredProposal,
  WriteOptions,
} from '../storage.ts';
