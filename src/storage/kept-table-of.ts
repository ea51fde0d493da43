/** Opens the kept rows of a database. These are no methods, so that bundlers omit them from pages that read none. */
import type { GroupId } from '../ids.ts';
import type { Database } from './database.ts';
import { indexedDbKept } from './indexeddb/indexeddb-kept.ts';
import type { KeptRow, KeptTable } from './kept-table.ts';

/** Returns undefined for memory and custom storage. */
export function keptTableOf({ kept }: Database): KeptTable | undefined {
  return kept && 'use' in kept ? indexedDbKept(kept) : kept;
}

/** Returns a group's kept changes. A `result` only describes a saved one. */
export async function keptChanges(database: Database, group: GroupId): Promise<readonly KeptRow[]> {
  const { rows = [], taken = [] } = (await keptTableOf(database)?.read(group)) ?? {};
  const takenIds = new Set(taken);
  return rows.filter(({ id, review }) => review?.fate !== 'result' && review?.fate !== 'needless' && !takenIds.has(id));
}

/** Returns whether deleting a group would lose a kept change. */
export async function hasKeptChanges(database: Database, group: GroupId): Promise<boolean> {
  return (await keptChanges(database, group)).length > 0;
}
