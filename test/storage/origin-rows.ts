import type { RawRow } from './raw-search.ts';

/** The storage of an origin, as one of its pages has it. */
export interface OriginStorage {
  readonly indexedDB: IDBFactory;
  readonly localStorage: object;
  readonly sessionStorage: object;
}

/**
 * Returns every row of every object store of every IndexedDB database, and all items of Web Storage, for `findTexts`.
 * It refers to nothing outside its body, so that Playwright can run it in a page.
 */
export async function originRows(origin?: OriginStorage): Promise<RawRow[]> {
  const { indexedDB, localStorage, sessionStorage } = origin ?? globalThis;
  const resultOf = <Result>(request: IDBRequest<Result>): Promise<Result> =>
    new Promise((resolve, reject) => {
      request.onsuccess = () => resolve(request.result);
      request.onerror = () => reject(new Error(String(request.error)));
    });
  const isBlob = (value: unknown): value is Blob => typeof (value as Partial<Blob> | null)?.arrayBuffer === 'function';

  const rows: RawRow[] = [];
  for (const [area, items] of Object.entries({ localStorage, sessionStorage })) {
    for (const [key, value] of Object.entries(items)) rows.push([[area, key], value]);
  }
  for (const { name = '' } of await indexedDB.databases()) {
    const database = await resultOf(indexedDB.open(name));
    // One transaction, or a text that moves between two object stores could be missed in both.
    const transaction = database.transaction([...database.objectStoreNames]);
    const reads = [...database.objectStoreNames].map(async (table) => {
      const store = transaction.objectStore(table);
      const [keys, values] = await Promise.all([resultOf(store.getAllKeys()), resultOf<unknown[]>(store.getAll())]);
      return { table, keys, values };
    });
    for (const { table, keys, values } of await Promise.all(reads)) {
      for (const [i, value] of values.entries()) {
        rows.push([[name, table, keys[i]], isBlob(value) ? new Uint8Array(await value.arrayBuffer()) : value]);
      }
    }
    database.close();
  }
  return rows;
}
