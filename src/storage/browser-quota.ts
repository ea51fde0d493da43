/** How much a browser lets this site store, and whether it may evict that when space is short: for reports. */

/** The storage usage of the whole origin, as estimated by the browser. */
export interface StorageUse {
  /** Bytes in use. */
  readonly usage: number;
  /** The origin's quota in bytes. An estimate that is often far above the actual free disk space. */
  readonly quota: number;
  /** Whether storage is persistent, that is, protected from automatic eviction. */
  readonly isPersistent: boolean;
}

/**
 * The result of `persistStorage`. `granted`: the browser will not evict this site's data. `refused`: it may. `unknown`:
 * the browser does not support the request.
 */
export type Persistence = 'granted' | 'refused' | 'unknown';

function manager(): StorageManager | null {
  return typeof navigator === 'undefined' || !('storage' in navigator) ? null : navigator.storage;
}

/** Asks the browser to keep this site's storage when space is short. */
export async function askToPersist(): Promise<Persistence> {
  const storage = manager();
  if (storage === null || !('persist' in storage)) return 'unknown';
  try {
    return (await storage.persist()) ? 'granted' : 'refused';
  } catch {
    // A page that may store nothing may not ask either.
    return 'refused';
  }
}

/** Null where the browser does not tell, as in a page that is not secure. */
export async function estimateStorage(): Promise<StorageUse | null> {
  const storage = manager();
  if (storage === null || !('estimate' in storage)) return null;
  const [{ usage, quota }, isPersistent] = await Promise.all([storage.estimate(), storage.persisted()]);
  return usage === undefined || quota === undefined ? null : { usage, quota, isPersistent };
}
