/** A `KeyValueStore` in memory, for tests and as the reference implementation. */
import type { KeyValueStore } from './key-value-store.ts';

/** Creates an empty store in memory. Its data outlives a database that is closed, but not the page or process. */
export function createMemoryStore(): KeyValueStore {
  const values = new Map<string, Uint8Array>();
  return {
    isInMemory: true,
    get: (key) => values.get(key)?.slice(),
    keys: (from, to) => [...values.keys()].filter((key) => from <= key && key < to),
    write: (changes) => {
      for (const { key, value } of changes) {
        if (value === null) values.delete(key);
        else values.set(key, new Uint8Array(value));
      }
    },
  };
}
