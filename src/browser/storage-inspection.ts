/**
 * Inspects and exports the stores of this origin, inspects exported files, and requests persistent storage. These
 * functions work while other tabs have the stores open, and never modify them.
 */
import { callOptions, flag, text, validateSignal } from '../arguments.ts';
import { browserRequests } from '../browser-requests.ts';
import type { Index } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import { type CallOptions, validateSignalOptions, throwIfAborted, unlessAborted } from '../group/calls.ts';
import { validateFile } from '../host/opening-options.ts';
import type { GroupId } from '../ids.ts';
import { validateCustomDatabase } from '../storage/borrowed-database.ts';
import { exportCustom, inspectCustom } from '../storage/custom-inspection.ts';
import type { Database } from '../storage/database.ts';
import { requestPersistence, type Persistence } from '../storage/browser-quota.ts';
import { indexedDbError } from '../storage/indexeddb/indexeddb-connection.ts';
import { IndexedDbDatabase } from '../storage/indexeddb/indexeddb.ts';
import { inspectDatabase, inspectStore, type StoreReport } from '../storage/inspection.ts';
import { waitForCommitIndex, waitForDiscard } from './stored-commit.ts';
import { exportGroup } from '../storage/write-backup.ts';
import { compressBackup, type CompressionOption } from '../storage/compressed-backup.ts';
import { BackupFile } from '../storage/read-backup.ts';
import { isTabDatabase } from '../storage/indexeddb/database-names.ts';
import { reportDelays } from './report-delays.ts';

/** A report on one group's stored data in this browser. Returned by `inspectStorage`. */
export interface StoredReport extends StoreReport {
  /** The name of the IndexedDB database. Pass it to `exportStore`. Empty for a custom database. */
  readonly database: string;
}

const aName = /* @__PURE__ */ text(1000);

/** Options of the storage inspection functions. */
type Options = Pick<CallOptions, 'signal'>;

/** Options of `inspectStorage`. */
interface InspectOptions extends Options {
  /** A custom database to inspect instead of Flotilla's own IndexedDB databases. */
  readonly database?: Database | undefined;
}

export async function databaseNames(): Promise<string[]> {
  try {
    const databases = await browserRequests.retry('storage', () => indexedDB.databases());
    return databases.flatMap(({ name = '' }) => (isTabDatabase(name) ? [name] : [])).sort();
  } catch (cause) {
    throw indexedDbError('listing the databases of this site', cause);
  }
}

/**
 * Lists every Flotilla store of this origin and verifies its checksums. Reads all snapshots, so it can be slow. The
 * reports contain no keys, secrets or tokens.
 * @throws RaftError NOT_SUPPORTED, STORAGE_FAILED, STORAGE_CORRUPT, ABORTED
 */
export async function inspectStorage(options: InspectOptions = {}): Promise<readonly StoredReport[]> {
  const validate = callOptions<InspectOptions>({ signal: validateSignal, database: validateCustomDatabase });
  const { signal, database } = validate(options);
  throwIfAborted(signal);
  if (database === undefined) return reportDelays({}, () => unlessAborted(signal, inspectAll(signal)));
  const reports = await unlessAborted(signal, inspectCustom(database));
  return reports.map((report) => ({ ...report, database: '' }));
}

async function inspectAll(signal: AbortSignal | undefined): Promise<readonly StoredReport[]> {
  const reports: StoredReport[] = [];
  for (const name of await databaseNames()) {
    throwIfAborted(signal);
    const database = await IndexedDbDatabase.open(name);
    try {
      for (const report of await inspectDatabase(database)) reports.push({ ...report, database: name });
    } finally {
      await database.close();
    }
  }
  return reports;
}

/**
 * Describes a backup file made with `exportStore` and verifies its checksums, without importing it. The report contains
 * no keys, secrets or tokens.
 * @throws RaftError INVALID_ARGUMENT if the file is damaged or not a backup; ABORTED
 */
export async function inspectStoreFile(file: Blob, options: Options = {}): Promise<StoreReport> {
  validateFile(file, 'file');
  const { signal } = validateSignalOptions(options);
  throwIfAborted(signal);
  const inspect = async (): Promise<StoreReport> => {
    const opened = await BackupFile.open(file);
    return inspectStore(opened.record, opened);
  };
  return unlessAborted(signal, inspect());
}

/** Options of `exportStore`. */
export interface ExportOptions extends Pick<CallOptions, 'signal'>, CompressionOption {}

/**
 * Implements `exportStore`.
 * @param applied the index up to which this tab has applied the group's log; 0 if it does not have the group open
 */
export async function exportWithApplied(
  database: string | Database,
  group: GroupId,
  options: ExportOptions,
  applied: Index,
): Promise<Blob> {
  (typeof database === 'object' ? validateCustomDatabase : aName)(database, 'database');
  const { signal, compression } = callOptions<ExportOptions>({ signal: validateSignal, compression: flag })(options);
  throwIfAborted(signal);
  const exported =
    typeof database === 'string'
      ? exportAll(database, group, applied, signal)
      : blobOf(exportCustom(database, group), signal);
  return unlessAborted(signal, compression === true ? exported.then(compressBackup) : exported);
}

async function exportAll(
  database: string,
  group: GroupId,
  applied: Index,
  signal: AbortSignal | undefined,
): Promise<Blob> {
  const opened = await IndexedDbDatabase.open(database, { mustExist: true });
  try {
    await waitForCommitIndex(opened, group, applied);
    await waitForDiscard(opened, group);
    return await blobOf(exportGroup(opened, group), signal).catch((error: unknown) => {
      if (!(error instanceof RaftError) || error.code !== 'STORAGE_FAILED') throw error;
      // A member in another tab sees no pin. Read each snapshot in one transaction, which takes more memory.
      return blobOf(exportGroup(opened, group, Infinity), signal);
    });
  } finally {
    await opened.close();
  }
}

async function blobOf(file: AsyncIterable<Uint8Array>, signal: AbortSignal | undefined): Promise<Blob> {
  const pieces: BlobPart[] = [];
  // Wrap each piece in a blob, which the browser can move from memory to disk.
  for await (const piece of file) {
    throwIfAborted(signal);
    pieces.push(new Blob([piece as Uint8Array<ArrayBuffer>]));
  }
  return new Blob(pieces, { type: 'application/octet-stream' });
}

/**
 * Requests persistent storage, so that the browser does not evict this site's data when disk space is low. The browser
 * may prompt the user, so call this once they have created something worth keeping, not on every page load.
 * @throws RaftError ABORTED, with outcome `unknown` because the browser's prompt stays open
 */
export async function persistStorage(options: Options = {}): Promise<Persistence> {
  const { signal } = validateSignalOptions(options);
  throwIfAborted(signal);
  return unlessAborted(signal, requestPersistence(), 'unknown');
}
