/** Reads every row of a database for `findTexts`, without the library's code. */
import { openDB } from 'idb';
import type { RawRow } from './raw-search.ts';

export async function indexedDbRows(name: string): Promise<RawRow[]> {
  const database = await openDB(name);
  const rows: RawRow[] = [];
  for (const table of database.objectStoreNames) {
    const values: unknown[] = await database.getAll(table);
    for (const [at, key] of (await database.getAllKeys(table)).entries()) rows.push([[table, key], values[at]]);
  }
  database.close();
  return rows;
}
