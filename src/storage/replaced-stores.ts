/**
 * Deletes the stores that a member no longer uses. A member's first store is named after its group, and each recovery
 * writes another one under a random name. No release reads a store that the group's record does not name.
 */
import { RaftError } from '../errors.ts';
import { type GroupId, isGroupId } from '../ids.ts';
import { type Database, type GroupRecord, storeOf } from './database.ts';
import type { RecordDatabase } from './record-storage.ts';
import { loadFrom, resultOf } from './storage.ts';

type StoreFields = Pick<GroupRecord, 'group' | 'store' | 'spareStores'>;

/** Returns the unused stores that have a name of their own. */
export function spareStoresOf(record: StoreFields): readonly GroupId[] {
  return (record.spareStores ?? []).filter((store) => store !== storeOf(record) && store !== record.group);
}

/**
 * Deletes all stores of a group but its member's. The caller has excluded a running recovery, whose new store is spare
 * until the record names it.
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, QUOTA_EXCEEDED
 */
export async function deleteReplacedStores(database: Database, record: StoreFields): Promise<void> {
  const { group, spareStores = [] } = record;
  for (const store of spareStoresOf(record)) await database.removeGroup(store);
  if (spareStores.length > 0) await database.updateGroup(group, { spareStores: undefined });
  if (storeOf(record) !== group) await (database.removeStore?.(group) ?? overwriteStore(database, group));
}

/**
 * Returns the stores that belong to no record. They include those that are just being written. While a record is
 * corrupt, it returns none, because that record may name any store.
 */
export async function orphanedStores(database: Database & Partial<Pick<RecordDatabase, 'listed'>>): Promise<GroupId[]> {
  // The stores come first: one that gets its record in between is then no orphan.
  const stores = (await database.storeIds?.()) ?? [];
  const listed = await database.listed?.();
  if (listed === undefined) return [];
  const named = new Set<GroupId>();
  for (const record of listed.values()) {
    if (record instanceof RaftError) return [];
    for (const store of [record.group, storeOf(record), ...spareStoresOf(record)]) named.add(store);
  }
  // The outbox of a tab has no such name, and is sent if its group is joined again.
  return stores.filter((store) => isGroupId(store) && !named.has(store));
}

/** Empties a store of a custom database, whose `removeGroup` would also delete the group's record. */
async function overwriteStore(database: Database, store: GroupId): Promise<void> {
  const storage = database.storage(store);
  try {
    const state = await loadFrom(storage);
    const remove = storage.outbox.commands.map(({ number }) => number);
    if (remove.length > 0) await resultOf<null>((done) => storage.keep({ add: [], remove, placement: null }, done));
    if (state === null || state.snapshot?.id === emptyIds.at(-1)) return;
    const { index: last, term } = state.entries.at(-1) ?? state.start;
    let index = Math.max(last, state.snapshot?.index ?? 0);
    for (const id of emptyIds) {
      index++;
      const start = { ...state.start, index, term };
      const snapshot = { index, term, configuration: start.configuration, id, bytes: 0, checksum: 0 };
      await resultOf<null>((done) =>
        storage.write({ snapshot, start, hardState: null, truncateFrom: null, entries: [] }, done),
      );
    }
  } finally {
    storage.close();
  }
}

/** The ids of the empty snapshots that overwrite a store. It takes two, because a store retains the previous one. */
const emptyIds = ['emptying', 'emptied'];
