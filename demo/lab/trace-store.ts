/**
 * Stores the files of opened traces in IndexedDB, since they can exceed the quota of `sessionStorage`. A stored trace
 * is never overwritten, so a duplicated tab can share it with its original.
 */
import { type DBSchema, type IDBPDatabase, openDB } from 'idb';
import { maxTraceMegabytes } from '../../toolkit/trace/formats/trace-files.ts';

/** Sorts by age, and lets `prune` decide without loading the files. */
export type TraceKey = [storedAt: number, bytes: number, random: number];

interface Schema extends DBSchema {
  /** Safari's private windows cannot store a `File`. */
  traces: { key: TraceKey; value: { name: string; bytes: ArrayBuffer }[] };
}

const maxAgeMs = 7 * 24 * 60 * 60_000;
const maxTotalBytes = 5 * maxTraceMegabytes * 1e6;

async function withDatabase<Result>(use: (database: IDBPDatabase<Schema>) => Promise<Result>): Promise<Result> {
  const database = await openDB<Schema>('flotilla lab traces', 1, {
    upgrade: (created) => void created.createObjectStore('traces'),
  });
  return use(database).finally(() => database.close());
}

/** Deletes the oldest traces, because a tab that closes cannot delete its own. */
async function prune(database: IDBPDatabase<Schema>): Promise<void> {
  let total = 0;
  for (const key of (await database.getAllKeys('traces')).toReversed()) {
    const [storedAt, bytes] = key;
    total += bytes;
    if (total > maxTotalBytes || Date.now() - storedAt > maxAgeMs) await database.delete('traces', key);
  }
}

/** Returns the key of the stored files, or null if the storage is full or blocked. */
export async function storeTrace(files: readonly File[]): Promise<TraceKey | null> {
  const key: TraceKey = [Date.now(), files.reduce((sum, { size }) => sum + size, 0), Math.random()];
  return withDatabase(async (database) => {
    const contents = await Promise.all(
      files.map(async (file) => ({ name: file.name, bytes: await file.arrayBuffer() })),
    );
    await prune(database);
    return database.put('traces', contents, key);
  }).catch(() => null);
}

/** @throws Error if the trace is not stored */
export async function loadTrace(key: TraceKey | null): Promise<File[]> {
  const contents = key === null ? undefined : await withDatabase((database) => database.get('traces', key));
  if (contents === undefined) throw new Error('this browser has not kept the trace. Open its files again.');
  return contents.map(({ name, bytes }) => new File([bytes], name));
}
