import { Table } from '../encoding/immutable-sorted-map.ts';

let empty: Table<never, never> | undefined;

/**
 * Returns the same empty table on every call. Two calls of a ready-made machine then have equal options, and can share
 * an open group without a warning.
 */
export function emptyTable<Key, Value>(): Table<Key, Value> {
  return (empty ??= new Table<never, never>());
}
