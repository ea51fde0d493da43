/**
 * Migrates a store written by an earlier format version to the current one. Every record contains its version. When a
 * store or backup is loaded, older records pass through the migration steps up to the current version, and the first
 * commit writes them back. That commit is atomic, so an interrupted migration leaves the store unchanged and restarts
 * at the next load. Snapshot chunks are not migrated, because loading does not read them. No step exists yet, so
 * `StoredState` skips this module by default.
 *
 * To change a record's format, increment `formatVersion` and add a step from the previous version. A new table needs
 * only the version increment, which makes IndexedDB create the missing object store.
 */
import { isBytes } from '../realms.ts';
import type { RecordChange, OrderedTable, SingleTable, StoredRecords } from './record-tables.ts';
import {
  addChecksums,
  checksumOf,
  decodeJournal,
  encodeJournal,
  formatVersion,
  isFencingRecord,
  decodeRecord,
  encodeRecord,
  versionOf,
} from './record-format.ts';

type MigratedTable = SingleTable | Exclude<OrderedTable, 'chunks'>;

/**
 * Converts a record's fields to the next format version. It is not called for records without fields, which never
 * change.
 */
export type MigrationStep = (table: MigratedTable, fields: readonly unknown[]) => readonly unknown[];

/** The migration steps, keyed by the format version that each converts from. */
export type MigrationSteps = ReadonlyMap<number, MigrationStep>;

/** The steps for the stored format. Empty, because version 1 is the only version so far. */
export const migrationSteps: MigrationSteps = new Map();

export interface Migration {
  readonly records: StoredRecords;
  /** The changes that write the migrated records back to the store. */
  readonly changes: readonly RecordChange[];
}

/**
 * Converts stored records to the current format version.
 * @throws RaftError STORAGE_CORRUPT if a record of an earlier version is corrupt
 */
export function migrate(stored: StoredRecords, steps: MigrationSteps): Migration {
  const changes: RecordChange[] = [];
  let sum = 0;
  const renew = (table: MigratedTable, record: unknown, change: (bytes: Uint8Array) => RecordChange): unknown => {
    const renewed = migrated(table, record, steps);
    if (renewed === null) return record;
    changes.push(change(renewed.bytes));
    sum = addChecksums(sum, renewed.difference);
    return renewed.bytes;
  };
  const single = (table: SingleTable, record: unknown): unknown => renew(table, record, (bytes) => ({ table, bytes }));
  const ordered = (table: 'entries' | 'commands'): StoredRecords['entries'] =>
    stored[table].map(([number, record]) => [
      number,
      renew(table, record, (bytes) => ({ table, key: [number], bytes })),
    ]);
  const records = {
    start: single('starts', stored.start),
    snapshots: single('snapshots', stored.snapshots),
    entries: ordered('entries'),
    commands: ordered('commands'),
    // Journal records are never overwritten, so every load migrates them again until a checkpoint deletes them.
    hardStates: stored.hardStates.map(
      ([number, record]) => [number, migrated('hardStates', record, steps)?.bytes ?? record] as const,
    ),
  };
  return {
    records: changes.length === 0 ? records : { ...records, hardStates: withAdjustedSum(records.hardStates, sum) },
    changes,
  };
}

/** Returns a record in the current format, and how much its checksum changed; null if it needs no migration. */
function migrated(
  table: MigratedTable,
  record: unknown,
  steps: MigrationSteps,
): { readonly bytes: Uint8Array; readonly difference: number } | null {
  if (!isBytes(record) || versionOf(record) >= formatVersion) return null;
  const before = decodeRecord(`a record of ${table}`, record, (reader) => reader.rest());
  if (before.length === 0) return null;
  let fields = before;
  for (let version = versionOf(record); version < formatVersion; version++) {
    fields = steps.get(version)?.(table, fields) ?? fields;
  }
  const bytes = encodeRecord(fields);
  return { bytes, difference: checksumOf(bytes) - checksumOf(record) };
}

/**
 * Adds `difference` to the checksum total in the newest journal record, so that the total matches the migrated records.
 */
function withAdjustedSum(journal: StoredRecords['hardStates'], difference: number): StoredRecords['hardStates'] {
  const newest = journal.findLastIndex(([, record]) => !isFencingRecord(record));
  return journal.map(([number, record], i) => {
    if (i !== newest) return [number, record];
    const newestRecord = decodeJournal(record);
    return [number, encodeJournal({ ...newestRecord, sum: addChecksums(newestRecord.sum, difference) })];
  });
}
