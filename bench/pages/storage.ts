/** The page of `npm run bench -- storage`: our store, and plain IndexedDB as a baseline. */
import type { Entry } from '../../src/core/types.ts';
import type { GroupId } from '../../src/ids.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { founding, Store } from '../../toolkit/testing/acceptance.ts';
import { openBare, transact } from './bare-database.ts';

const group = 'GGGGGGGGGGGGGGGGGGGGGG' as GroupId;
const entryBytes = 128;

export interface Samples {
  /** Milliseconds. */
  readonly ours: number[];
  readonly floor: number[];
}

export interface StorageBench {
  /**
   * Measures flushes of a given number of entries, alternating with a plain one-record transaction of the same size.
   */
  flush(entries: number, rounds: number): Promise<Samples>;
  /** Loads a log of `entries`, with `together` in each flush, in turns with plain reads of the same records. */
  load(entries: number, together: number, rounds: number): Promise<Samples>;
}

/** Random bytes, which cannot be compressed. */
function randomBytes(length: number): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at += 65_536) crypto.getRandomValues(bytes.subarray(at, at + 65_536));
  return bytes;
}

function entriesFrom(index: number, count: number): Entry[] {
  const bytes = randomBytes(count * entryBytes);
  return Array.from({ length: count }, (_, i) => ({
    index: index + i,
    term: 1,
    kind: 'command' as const,
    data: bytes.subarray(i * entryBytes, (i + 1) * entryBytes),
  }));
}

let databases = 0;

async function openStore(): Promise<{ name: string; database: IndexedDbDatabase; store: Store }> {
  const name = `bench-${++databases}-${Date.now()}`;
  const database = await IndexedDbDatabase.open(name);
  const store = await Store.open(() => Promise.resolve(database.storage(group)));
  await store.write(founding);
  return { name, database, store };
}

function readAll(database: IDBDatabase, name: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const transaction = database.transaction(name);
    const records = transaction.objectStore(name);
    records.getAllKeys();
    records.getAll();
    transaction.oncomplete = () => resolve();
    transaction.onabort = () => reject(transaction.error ?? new Error('the transaction was aborted'));
  });
}

async function time(action: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await action();
  return performance.now() - start;
}

const warmUps = 20;

const bench: StorageBench = {
  async flush(count, rounds) {
    const { store, database } = await openStore();
    const bare = await openBare(`bare-${databases}-${Date.now()}`);
    const samples: Samples = { ours: [], floor: [] };
    let index = 1;
    for (let round = -warmUps; round < rounds; round++) {
      const entries = entriesFrom(index, count);
      const hardState = { term: 1, vote: null, commit: index - 1 };
      const bytes = randomBytes(count * entryBytes);
      index += count;
      const write = (): Promise<number> => time(() => store.write({ hardState, entries }));
      const put = (): Promise<number> => time(() => transact(bare, (records) => records.put(bytes, index)));
      // The second write may find the disk busy with the first, so alternate which goes first.
      const isFirst = round % 2 === 0;
      const before = isFirst ? await write() : await put();
      const after = isFirst ? await put() : await write();
      const [ours, floor] = isFirst ? [before, after] : [after, before];
      if (round < 0) continue;
      samples.ours.push(ours);
      samples.floor.push(floor);
    }
    bare.close();
    await database.close();
    return samples;
  },

  async load(count, together, rounds) {
    const { name, store, database } = await openStore();
    const entries = entriesFrom(1, count);
    const writes: Promise<void>[] = [];
    for (let at = 0; at < count; at += together) {
      const written = store.write({ entries: entries.slice(at, at + together) });
      writes.push(written);
      // One at a time: entries that wait together would be written together.
      await written;
    }
    await Promise.all(writes);
    const samples: Samples = { ours: [], floor: [] };
    const bare = await openBare(name);
    for (let round = 0; round < rounds; round++) {
      samples.floor.push(await time(() => readAll(bare, 'entries')));
      samples.ours.push(await time(() => store.reopen()));
      if (store.state?.entries.length !== count) throw new Error('the log was not loaded');
    }
    bare.close();
    await database.close();
    return samples;
  },
};

Object.assign(globalThis, { bench });
