/**
 * The IndexedDB databases of a cluster's members. Each member has one that is named after its cluster, so no other page
 * can take it. Until 0.6.0, members used the numbered databases of `member: 'tab'`, which any tab may take.
 */
import { tabStorage } from '../shared/page-storage.ts';

/** How long a reloaded page waits for a database, which the previous page may still be releasing. */
const reloadGraceMs = 2000;

/** Returns the prefix for the databases of a new cluster in the slot with this key. */
export const newStores = (slotKey: string): string => `${slotKey} store ${crypto.randomUUID().slice(0, 8)}`;

async function databaseNames(): Promise<readonly string[]> {
  try {
    return (await indexedDB.databases()).flatMap(({ name }) => name ?? []);
  } catch {
    // Firefox before 126 cannot list them.
    return [];
  }
}

/** Returns the databases of all clusters that a slot has had. */
export async function storesOfSlot(slotKey: string): Promise<readonly string[]> {
  return (await databaseNames()).filter((name) => name.startsWith(`${slotKey} store `));
}

/** Resolves with the host id in a numbered database; null if it cannot be read. */
function hostOf(name: string): Promise<string | null> {
  return new Promise((resolve) => {
    const opening = indexedDB.open(name);
    opening.onerror = () => resolve(null);
    // It has been deleted meanwhile, and must not be created without its tables.
    opening.onupgradeneeded = () => opening.transaction?.abort();
    opening.onsuccess = () => {
      const database = opening.result;
      if (database.objectStoreNames.contains('host')) {
        const reading = database.transaction('host').objectStore('host').get('id');
        reading.onsuccess = () => resolve(typeof reading.result === 'string' ? reading.result : null);
        reading.onerror = () => resolve(null);
      } else resolve(null);
      database.close();
    };
  });
}

function becomesFree(lock: string): Promise<boolean> {
  const signal = AbortSignal.timeout(reloadGraceMs);
  return navigator.locks.request(lock, { signal }, () => true).catch(() => false);
}

/**
 * Directs each frame of a cluster that 0.6.0 saved to the numbered database of its member. The library would give the
 * frames of a new tab the first free ones. Resolves with false if another tab is using one of them.
 * @param members the member id of each frame, by name
 */
export async function findNumberedStores(members: Readonly<Record<string, string>>): Promise<boolean> {
  const locks: string[] = [];
  for (const database of await databaseNames()) {
    const number = /^flotilla-(\d+)$/.exec(database)?.[1];
    if (number === undefined) continue;
    const host = await hostOf(database);
    const [name] = Object.entries(members).find(([, id]) => host !== null && id.startsWith(host)) ?? [];
    if (name === undefined) continue;
    tabStorage.setItem(`flotilla.slot.member ${name}`, number);
    locks.push(`${database}.host`, `${database}.reserved`);
  }
  return (await Promise.all(locks.map(becomesFree))).every(Boolean);
}
