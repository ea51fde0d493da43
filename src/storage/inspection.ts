/**
 * Reports the contents and integrity of a store, without fencing off the member that writes it. Used by `flotilla
 * inspect` and `inspectStorage`, and to verify a backup before it is restored.
 */
import type { Configuration, HardState, Index, PersistentState, Term } from '../core/types.ts';
import { checkState } from '../core/initial-state.ts';
import { crc32c } from '../encoding/crc32c.ts';
import { RaftError } from '../errors.ts';
import { isError } from '../realms.ts';
import { type GroupRecord, storeOf } from './database.ts';
import type { RecordReader } from './record-tables.ts';
import type { RecordDatabase } from './record-storage.ts';
import { StoredState } from './stored-state.ts';

/** The result of verifying one stored snapshot. */
export interface SnapshotReport {
  /** The index of the last log entry that the snapshot includes. */
  readonly index: Index;
  /** The term of that entry. */
  readonly term: Term;
  /** The snapshot's size in bytes. */
  readonly bytes: number;
  /** Why the snapshot is corrupt; null if it is intact. */
  readonly problem: string | null;
}

/** The contents and integrity of one group's store. */
export interface StoreReport {
  /**
   * The group's metadata, without secrets: `access`, `rooms` and `keys` are absent, and `signaling` has no query or
   * credentials. Contains only `group` if the record is corrupt.
   */
  readonly record: Pick<GroupRecord, 'group'> & Partial<Omit<GroupRecord, 'access' | 'rooms'>>;
  /** The persisted Raft term, vote and commit index; null if the store is new or unreadable. */
  readonly hardState: HardState | null;
  /** The membership at the start of the stored log; null if the store is new or unreadable. */
  readonly configuration: Configuration | null;
  /** The range of stored log entries; null if there are none. */
  readonly log: { readonly first: Index; readonly last: Index; readonly lastTerm: Term } | null;
  /** The stored snapshots, oldest first. */
  readonly snapshots: readonly SnapshotReport[];
  /**
   * The number of commands in this store's outbox, whose outcome is not yet known. Excludes the separate outboxes of
   * secondary tabs.
   */
  readonly outbox: number;
  /** Descriptions of any corruption found; empty if the store is intact. */
  readonly problems: readonly string[];
}

/** The number of snapshot bytes read at a time. */
const pieceBytes = 1024 * 1024;

function messageOf(error: unknown): string {
  return isError(error) ? error.message : String(error);
}

export async function inspectDatabase(database: RecordDatabase): Promise<StoreReport[]> {
  const reports: StoreReport[] = [];
  for (const [group, record] of await database.listed()) {
    const report = await inspectStore(
      record instanceof RaftError ? { group } : record,
      database.records(record instanceof RaftError ? group : storeOf(record)),
    );
    const problems = record instanceof RaftError ? [record.message, ...report.problems] : report.problems;
    reports.push({ ...report, problems });
  }
  return reports;
}

type KnownRecord = Pick<GroupRecord, 'group'> & Partial<GroupRecord>;

/** Removes a record's secrets, because reports end up in logs and bug reports. */
function withoutSecrets({ access: _, rooms: _rooms, keys: _keys, ...record }: KnownRecord): StoreReport['record'] {
  if (typeof record.signaling !== 'string') return record;
  // A server's `authorize` function can read a token from any query parameter. The fragment is a public key.
  return { ...record, signaling: record.signaling.replace(/^([^?#]*)\?[^#]*/, '$1').replace(/\/\/[^/#]*@/, '//') };
}

/** Describes a store and verifies its checksums. A corrupt store is described as far as it is readable. */
export async function inspectStore(record: KnownRecord, records: RecordReader): Promise<StoreReport> {
  const problems: string[] = [];
  const stored = await records.read().catch((error: unknown) => {
    if (!(error instanceof RaftError) || error.code !== 'STORAGE_CORRUPT') throw error;
    problems.push(error.message);
    return null;
  });
  let state: PersistentState | null = null;
  const reader = new StoredState();
  try {
    state = stored && reader.load(stored, Number.MAX_SAFE_INTEGER);
    if (state !== null) checkState(state);
  } catch (error) {
    problems.push(messageOf(error));
  }
  const snapshots: SnapshotReport[] = [];
  for (const { snapshot } of reader.snapshots.retained) {
    let problem: string | null = null;
    try {
      let checksum = 0;
      for (let offset = 0; offset < snapshot.bytes; offset += pieceBytes) {
        checksum = crc32c(await reader.snapshots.read(records, snapshot, offset, pieceBytes), checksum);
      }
      if (checksum !== snapshot.checksum) problem = 'checksum mismatch';
    } catch (error) {
      problem = messageOf(error);
    }
    if (problem !== null) problems.push(`the snapshot at index ${snapshot.index}: ${problem}`);
    snapshots.push({ index: snapshot.index, term: snapshot.term, bytes: snapshot.bytes, problem });
  }
  const first = state?.entries.at(0);
  const last = state?.entries.at(-1);
  return {
    record: withoutSecrets(record),
    hardState: state?.hardState ?? null,
    configuration: state?.start.configuration ?? null,
    log: first && last ? { first: first.index, last: last.index, lastTerm: last.term } : null,
    snapshots,
    outbox: reader.outbox.loaded.commands.length,
    problems,
  };
}
