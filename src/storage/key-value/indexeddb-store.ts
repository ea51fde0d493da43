/** A `KeyValueStore` on IndexedDB, which an application can wrap, for example to encrypt the values. */
import { text } from '../../arguments.ts';
import { indexedDbError, rethrowReadError } from '../indexeddb/indexeddb-connection.ts';
import type { KeyValueStore } from './key-value-store.ts';

const table = 'values';

function resultOf<Result>(request: IDBRequest<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error ?? new Error('the request failed'));
  });
}

async function connect(name: string): Promise<IDBDatabase> {
  const request = indexedDB.open(name, 1);
  request.onupgradeneeded = () => request.result.createObjectStore(table);
  const database = await resultOf(request);
  if (!database.objectStoreNames.contains(table)) {
    database.close();
    throw new Error('it has other content, so choose another name');
  }
  // Let another tab delete the database. Later calls on this store then fail.
  database.onversionchange = () => database.close();
  return database;
}

/**
 * Opens the IndexedDB database `name` as a key-value store, and creates it if necessary. Writes use strict durability.
 * @throws RaftError INVALID_ARGUMENT, NOT_SUPPORTED, STORAGE_FAILED
 */
export async function openIndexedDbStore(name: string): Promise<KeyValueStore> {
  text(256)(name, 'name');
  const database = await connect(name).catch((cause: unknown) => {
    throw indexedDbError(`opening the database ${name}`, cause);
  });
  const values = (): IDBObjectStore => database.transaction(table).objectStore(table);
  return {
    get: (key) => resultOf(values().get(key) as IDBRequest<Uint8Array | undefined>).catch(rethrowReadError),
    keys: async (from, to) =>
      from < to ? ((await resultOf(values().getAllKeys(IDBKeyRange.bound(from, to, false, true)))) as string[]) : [],
    write: (changes) =>
      new Promise((resolve, reject) => {
        const transaction = database.transaction(table, 'readwrite', { durability: 'strict' });
        transaction.oncomplete = () => resolve();
        transaction.onabort = () => reject(transaction.error ?? new Error('the transaction was aborted'));
        try {
          for (const { key, value } of changes) {
            if (value === null) transaction.objectStore(table).delete(key);
            // Copy the value, because IndexedDB stores the whole buffer of a view.
            else transaction.objectStore(table).put(new Uint8Array(value), key);
          }
        } catch (error) {
          transaction.abort();
          throw error;
        }
      }),
    close: () => database.close(),
  };
}
