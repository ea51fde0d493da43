/**
 * Deletes the stores that no record names. Up to release 0.9.0, a crash during a recovery or a deletion could leave
 * one. No release can read it, and nothing says whose it was, so every erasure and deletion in its namespace takes it.
 */
import { RaftError } from '../../../errors.ts';
import type { GroupId } from '../../../ids.ts';
import { storeOf } from '../../../storage/database.ts';
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';

/** A search reads all records, and cannot find more when it is repeated on the same open database. */
const searched = new WeakSet<LevelDatabase>();

/** Other groups may be running. Deletes nothing while a record is damaged, because any store could be its member's. */
export async function deleteOrphanedStores(database: LevelDatabase): Promise<void> {
  if (searched.has(database)) return;
  const stores = await database.storeIds();
  const named = new Set<GroupId>();
  for (const record of (await database.listed()).values()) {
    if (record instanceof RaftError) return;
    named.add(storeOf(record));
  }
  for (const store of stores) {
    // A new member's store is written before its record.
    if (!named.has(store) && !database.hasUsed(store)) await database.removeStore(store);
  }
  searched.add(database);
}
