/**
 * A connection to a host's database in IndexedDB, for `IndexedDbDatabase` and its records. It deals with what happens
 * to connections: another tab upgrades or deletes the database, and must not wait for us; a tab with older code does
 * not let go of it; the browser drops the connection, as Safari does in the background, and it is opened again.
 */
import {
  type DBSchema,
  type IDBPDatabase,
  type IDBPObjectStore,
  type IDBPTransaction,
  openDB,
  type StoreNames,
  unwrap,
} from 'idb';
import type { Index } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import type { GroupId } from '../ids.ts';
import { orderedTables, singleTables } from './record-tables.ts';
import { formatVersion } from './record-format.ts';

const objectStores = ['host', 'groups', ...singleTables, ...orderedTables] as const;

/** How long an older tab may take to let go of the database: it may have to end a transaction first. */
const defaultBlockedGraceMs = 5000;

export interface Schema extends DBSchema {
  /** The id and the keys of the host, as structured clones: pages never see the bytes of the private key. */
  host: { key: 'id' | 'keys'; value: unknown };
  /** The record of each group as it was added, and each field that has changed since. */
  groups: { key: GroupId | [GroupId, field: string]; value: unknown };
  starts: { key: GroupId; value: Uint8Array };
  hardStates: { key: [GroupId, number]; value: Uint8Array };
  snapshots: { key: GroupId; value: Uint8Array };
  entries: { key: [GroupId, Index]; value: Uint8Array };
  chunks: { key: [GroupId, slot: number, offset: number]; value: Uint8Array };
  commands: { key: [GroupId, number]; value: Uint8Array };
}

export type OpenDatabase = IDBPDatabase<Schema>;

/** Errors of a dead connection: it was closed, its transaction was cut off, or Safari lost its server. */
const lostConnection = ['InvalidStateError', 'AbortError', 'UnknownError'];

function nameOf(error: unknown): string {
  return error instanceof Error || error instanceof DOMException ? error.name : '';
}

/** WebKit aborts a transaction like this when the disk is full. */
const noReason = 'the browser gave no reason';

/** On a full disk, WebKit's process for storage may crash as well. After that, only a page that is loaded can store. */
const adviceWhenLost = 'reload the page; the disk may be full';

/** Whether a new connection may help. An error of opening one is the cause of a `RaftError`. */
const isLost = (error: unknown): boolean =>
  lostConnection.includes(nameOf(error instanceof RaftError ? error.cause : error));

/** Waits before further attempts to connect, in ms: half a minute in all. Safari restarts its server in a second. */
const defaultRetryPausesMs = [0, 100, 200, 400, 800, 1500, 3000, 5000, 8000, 10_000];

/** Advice for pages that may store nothing. */
export const storesNothing =
  "IndexedDB is unavailable or site data is blocked; allow site data, or use `storage: 'memory'`";

/**
 * Whether this page may store anything. Where site data is blocked, and in a sandbox without an origin, IndexedDB is
 * there and fails with errors that differ from browser to browser; reading `sessionStorage` throws in all of them.
 */
export function mayStore(): boolean {
  try {
    return (
      typeof indexedDB !== 'undefined' && (globalThis as { readonly sessionStorage?: unknown }).sessionStorage !== null
    );
  } catch {
    return false;
  }
}

export function indexedDbError(what: string, cause: unknown): RaftError {
  if (cause instanceof RaftError) return cause;
  if (!mayStore()) return new RaftError('NOT_SUPPORTED', `${what} failed: ${storesNothing}`, { cause });
  if (nameOf(cause) === 'QuotaExceededError') {
    const message = `${what} failed: the storage quota is exceeded; free some space, or call persistStorage()`;
    return new RaftError('QUOTA_EXCEEDED', message, { cause });
  }
  if (nameOf(cause) === 'VersionError') {
    const message = `${what} failed: newer code has upgraded the database; reload the page`;
    return new RaftError('STORAGE_FAILED', message, { cause });
  }
  const message = `${what} failed: ${String(cause)}${isLost(cause) ? `; ${adviceWhenLost}` : ''}`;
  return new RaftError('STORAGE_FAILED', message, { cause });
}

/** Reads from a table in a transaction that does not wait for this page: all requests are made at once. */
export function readAtOnce<Table extends StoreNames<Schema>, Result>(
  database: OpenDatabase,
  table: Table,
  read: (store: IDBPObjectStore<Schema, [Table], Table>) => Promise<Result>,
): Promise<Result> {
  const transaction = database.transaction(table);
  const result = read(transaction.store);
  commitRead(transaction);
  return result;
}

/** Commits a transaction that only reads: its requests tell how it ends. */
export function commitRead(transaction: Pick<IDBPTransaction<Schema>, 'done' | 'commit'>): void {
  transaction.done.catch(() => undefined);
  transaction.commit();
}

/**
 * Writes to tables in a transaction that does not wait for this page: all requests are made at once, or none takes
 * effect. They get no promises, which would cost time: every acknowledgement waits for this.
 * @returns the durability hint of the transaction; undefined in older browsers, which ignore the hint
 */
export function writeAtOnce(
  database: OpenDatabase,
  tables: readonly StoreNames<Schema>[],
  write: (transaction: IDBTransaction) => void,
  durability: 'strict' | 'relaxed' = 'strict',
): Promise<IDBTransactionDurability | undefined> {
  return new Promise((resolve, reject) => {
    const transaction = unwrap(database).transaction([...tables], 'readwrite', { durability });
    transaction.oncomplete = () => resolve(transaction.durability);
    transaction.onabort = () => reject(transaction.error ?? new DOMException(noReason, 'AbortError'));
    try {
      write(transaction);
      transaction.commit();
    } catch (error) {
      // Or else the browser would commit the changes up to here.
      transaction.abort();
      reject(error instanceof Error ? error : new Error(String(error)));
    }
  });
}

/** A record that was to be added was there already: no other request fails like that. */
export function isTaken(error: unknown): boolean {
  return error instanceof DOMException && error.name === 'ConstraintError';
}

export interface ConnectionOptions {
  /** How long to wait for tabs with older code to let go of the database. */
  readonly blockedGraceMs?: number;
  /** How long to wait before each further attempt with a lost connection. */
  readonly retryPausesMs?: readonly number[];
  /** Whether a database that is not there is made. True by default. */
  readonly mayCreate?: boolean;
  readonly version?: number;
}

/** The part of a connection that the records use. */
export type DatabaseUser = Pick<IndexedDbConnection, 'use'> & Partial<Pick<IndexedDbConnection, 'problem'>>;

export class IndexedDbConnection {
  readonly #name: string;
  readonly #options: Required<ConnectionOptions>;
  /** Null once it was found dead. */
  #database: Promise<OpenDatabase> | null;
  #isClosed = false;
  /** The actions that wait for the browser to give the database back. */
  readonly #waiting: Set<unknown> = new Set();

  private constructor(name: string, options: Required<ConnectionOptions>, database: OpenDatabase) {
    this.#name = name;
    this.#options = options;
    this.#database = Promise.resolve(database);
  }

  /**
   * Opens the database, making it first if need be.
   * @throws RaftError NOT_SUPPORTED where the browser lets this page store nothing, STORAGE_LOST, STORAGE_FAILED,
   * STORAGE_IN_USE when such a tab does not, QUOTA_EXCEEDED
   */
  static async open(
    name: string,
    {
      blockedGraceMs = defaultBlockedGraceMs,
      retryPausesMs = defaultRetryPausesMs,
      mayCreate = true,
      version = formatVersion,
    }: ConnectionOptions = {},
  ): Promise<IndexedDbConnection> {
    const options = { blockedGraceMs, retryPausesMs, mayCreate, version };
    try {
      return new IndexedDbConnection(name, { ...options, mayCreate: false }, await openDatabase(name, options));
    } catch (cause) {
      throw indexedDbError(`opening the database ${name}`, cause);
    }
  }

  /** What the browser does not do now, as a sentence for users; null if there is nothing to say. */
  get problem(): string | null {
    return this.#waiting.size > 0 ? 'this browser is not saving data right now: retrying for 30 seconds' : null;
  }

  /**
   * Runs an action on the database. If the connection turns out to be dead, the action runs again on a new one, and so
   * on for half a minute: it has to be idempotent.
   * @param what the action does, for errors
   * @throws RaftError: one that the action throws, or made of another error
   */
  async use<Result>(what: string, action: (database: OpenDatabase) => Promise<Result>): Promise<Result> {
    try {
      for (const pauseMs of this.#options.retryPausesMs) {
        try {
          return await this.#use(action);
        } catch (error) {
          if (this.#isClosed || !isLost(error)) throw error;
        }
        if (pauseMs === 0) continue;
        this.#waiting.add(action);
        await new Promise((resolve) => setTimeout(resolve, pauseMs));
      }
      return await this.#use(action);
    } catch (cause) {
      throw indexedDbError(what, cause);
    } finally {
      this.#waiting.delete(action);
    }
  }

  async #use<Result>(action: (database: OpenDatabase) => Promise<Result>): Promise<Result> {
    const opened = this.#open();
    try {
      return await action(await opened);
    } catch (error) {
      if (isLost(error) && this.#database === opened) {
        this.#database = null;
        void opened.then(
          (database) => database.close(),
          () => undefined,
        );
      }
      throw error;
    }
  }

  /** Several calls may find the old connection dead: the new one serves them all. */
  #open(): Promise<OpenDatabase> {
    if (this.#isClosed) throw new RaftError('CLOSED', 'the database is closed');
    return (this.#database ??= openDatabase(this.#name, this.#options));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#database?.then(
      (database) => database.close(),
      () => undefined,
    );
  }
}

function openDatabase(
  name: string,
  { blockedGraceMs, mayCreate, version }: Omit<Required<ConnectionOptions>, 'retryPausesMs'>,
): Promise<OpenDatabase> {
  return new Promise((resolve, reject) => {
    let graceTimer: ReturnType<typeof setTimeout> | undefined;
    let isGivenUp = false;
    let refusal: RaftError | null = null;
    openDB<Schema>(name, version, {
      upgrade(database, oldVersion, _newVersion, transaction) {
        // The promise of `openDB` tells how it ends.
        transaction.done.catch(() => undefined);
        if (oldVersion === 0 && !mayCreate) {
          refusal = new RaftError('STORAGE_LOST', `the database ${name} was deleted; rejoin the group as a new member`);
        } else if (oldVersion > 0 && !isOurs(database)) refusal = ofSomethingElse(name);
        if (refusal !== null) {
          transaction.abort();
          return;
        }
        for (const store of objectStores) {
          if (!database.objectStoreNames.contains(store)) database.createObjectStore(store);
        }
      },
      blocking(_current, _blocked, event) {
        // Another tab upgrades or deletes the database: it must not wait for us.
        (event.target as IDBDatabase).close();
      },
      blocked() {
        graceTimer = setTimeout(() => {
          isGivenUp = true;
          const message = `another tab with older code has the database ${name} open; close or reload that tab`;
          reject(new RaftError('STORAGE_IN_USE', message));
        }, blockedGraceMs);
      },
    })
      .then(
        (database) => {
          if (!isGivenUp && isOurs(database)) {
            resolve(database);
            return;
          }
          database.close();
          reject(ofSomethingElse(name));
        },
        (error: unknown) => reject(refusal ?? indexedDbError(`opening the database ${name}`, error)),
      )
      .finally(() => clearTimeout(graceTimer));
  });
}

const isOurs = ({ objectStoreNames }: Pick<OpenDatabase, 'objectStoreNames'>): boolean =>
  objectStoreNames.contains('hardStates');

const ofSomethingElse = (name: string): RaftError =>
  new RaftError(
    'STORAGE_CORRUPT',
    `the database ${name} was not created by Flotilla: other code on this origin must use a different name`,
  );
