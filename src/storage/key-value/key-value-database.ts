/** Builds a `Database` on an application's key-value store, with the record format of LevelDB. */
import { callOptions, oneOf, text, validator, type Validator } from '../../arguments.ts';
import { RaftError } from '../../errors.ts';
import type { GroupId } from '../../ids.ts';
import { withLock } from '../../with-lock.ts';
import type { Database } from '../database.ts';
import type { StoreReport } from '../inspection.ts';
import { BaseLevelDatabase } from './leveldb-base.ts';
import { inLevelDb } from './leveldb-records.ts';
import type { KeyValueStore } from './key-value-store.ts';
import { StoreLevel } from './store-level.ts';
import { StoredIdentities } from './stored-identities.ts';

/** Options of `openDatabase`. */
export interface DatabaseOptions {
  /** Identifies the store. A name can be open only once at a time in a process, or among the tabs of an origin. */
  readonly name: string;
  readonly store: KeyValueStore;
  /**
   * What a completed write of the store survives, as reported by `status().durability`. `strict` (default): a power
   * failure. `relaxed`: only a crash of the tab or process. `memory`: nothing, so the member does not count towards
   * `minDurableCopies`. A store with `isInMemory` always has `memory`.
   */
  readonly durability?: 'strict' | 'relaxed' | 'memory';
}

/** A `Database` on a `KeyValueStore`. */
export interface KeyValueDatabase extends Database, AsyncDisposable {
  /** Describes every group's store and verifies its checksums. */
  inspect(): Promise<StoreReport[]>;
  /**
   * Exports a group's store as a backup file, yielded in chunks. The file is not encrypted.
   * @throws RaftError NO_SUCH_GROUP, STORAGE_FAILED, STORAGE_CORRUPT
   */
  export(group: GroupId): AsyncGenerator<Uint8Array>;
}

export const validateStore: Validator = validator('an object with the methods get, keys and write', (given) => {
  const store = given as KeyValueStore;
  return typeof store.get === 'function' && typeof store.keys === 'function' && typeof store.write === 'function';
});

const validateOptions = callOptions<DatabaseOptions>(
  { name: text(256), store: validateStore, durability: oneOf('strict', 'relaxed', 'memory') },
  'name',
  'store',
);

/**
 * Opens a database on a key-value store. An empty store gets a new host key, which is stored like any other value. The
 * database's `close` also closes the store. If this call fails, the store stays open, and existing data is unchanged.
 * @throws RaftError INVALID_ARGUMENT; STORAGE_IN_USE if `name` is already open; STORAGE_CORRUPT if the store has other
 *   content; STORAGE_FAILED, with the store's error as `cause`; QUOTA_EXCEEDED; NOT_SUPPORTED
 */
export async function openDatabase(options: DatabaseOptions): Promise<KeyValueDatabase> {
  const { name, store, durability: declared } = validateOptions(options);
  const durability = store.isInMemory === true ? 'memory' : declared;
  const unlock = await lockName(name);
  try {
    const level = new StoreLevel(store);
    const database = await BaseLevelDatabase.openWith(() => Promise.resolve(level), name, durability);
    // Claim the store only now, so that a store that cannot be read, for example with a wrong key, is never written.
    await inLevelDb(`opening the database ${name}`, () => level.batch([]));
    const closeRecords = database.close.bind(database);
    const close = async (): Promise<void> => {
      try {
        await closeRecords();
        await level.end();
        await inLevelDb(`closing the database ${name}`, async () => store.close?.());
      } finally {
        unlock();
      }
    };
    let closed: Promise<void> | undefined;
    return Object.assign(database, {
      groupIdentities: new StoredIdentities(database),
      close: () => (closed ??= close()),
    });
  } catch (error) {
    unlock();
    throw error;
  }
}

/** How long to wait for the lock, which a page that was just reloaded may still be releasing. */
const graceMs = 2000;

const heldInProcess = new Set<string>();

const inUse = (name: string): RaftError =>
  new RaftError('STORAGE_IN_USE', `the database "${name}" is open here or in another tab: close it there first`);

/**
 * Locks a name, in the origin if there are Web Locks and otherwise in this process. Returns
 * the function that releases it.
 * @throws RaftError STORAGE_IN_USE, NOT_SUPPORTED
 */
async function lockName(name: string): Promise<() => void> {
  const locks = (globalThis.navigator as Partial<Navigator> | undefined)?.locks;
  if (locks === undefined) {
    if (heldInProcess.has(name)) throw inUse(name);
    heldInProcess.add(name);
    return () => void heldInProcess.delete(name);
  }
  return new Promise((resolve, reject) => {
    // In Node, `AbortSignal.timeout` would let the process exit during the wait.
    const waiting = new AbortController();
    const timer = setTimeout(() => waiting.abort(), graceMs);
    const hold = (): Promise<void> => new Promise((release) => resolve(() => release()));
    withLock(locks, `flotilla.database.${name}`, { signal: waiting.signal }, () => {
      clearTimeout(timer);
      return hold();
    }).catch((cause: unknown) => {
      clearTimeout(timer);
      const failure = `the Web Locks request failed: ${String(cause)}`;
      reject(waiting.signal.aborted ? inUse(name) : new RaftError('NOT_SUPPORTED', failure, { cause }));
    });
  });
}
