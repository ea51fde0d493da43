/** Finds the groups of a directory that were created in development mode. Called by `flotilla/vite`. */
import { isDevelopmentName } from '../../machine/define/development-name.ts';
import { LevelDatabase } from '../../storage/key-value/leveldb.ts';
import type { CatalogEntry } from '../namespaces/namespace-store.ts';
import { DirectoryStore } from './directory-store.ts';

/** @throws RaftError as `LevelDatabase.open` does */
export async function developmentGroupsIn(directory: string): Promise<readonly CatalogEntry[]> {
  const store = await DirectoryStore.open(await LevelDatabase.open(directory, { mustExist: true }));
  try {
    const found: CatalogEntry[] = [];
    for (const entry of await store.listGroups()) {
      const claim = await store.claim(entry.name);
      // The server reports a damaged record when it loads the group.
      const record = await claim.database.group(entry.group).catch(() => null);
      await claim.release('keep');
      if (record !== null && isDevelopmentName(record.machine)) found.push(entry);
    }
    return found;
  } finally {
    await store.close();
  }
}
