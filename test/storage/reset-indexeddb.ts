import { IDBFactory } from 'fake-indexeddb';

/** Discards all IndexedDB databases, so that `npm run guards` can repeat a test that uses fixed names. */
export function resetIndexedDb(): void {
  globalThis.indexedDB = new IDBFactory();
}
