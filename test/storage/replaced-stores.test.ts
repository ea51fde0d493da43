/** The stores that a recovery replaces or a crash orphans are deleted, on every kind of database. */
import 'fake-indexeddb/auto';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { replaceMember } from '../../src/features/recovery/new-generation.ts';
import { deleteStored } from '../../src/host/delete-stored.ts';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import type { GroupId } from '../../src/ids.ts';
import { borrowDatabase } from '../../src/storage/borrowed-database.ts';
import { outboxStore } from '../../src/storage/cross-tab-database.ts';
import { type Database, type GroupRecord, storeOf } from '../../src/storage/database.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { createMemoryStore, openDatabase } from '../../src/storage/key-value/index.ts';
import { MemoryDatabase, MemoryStores } from '../../src/storage/memory.ts';
import { orphanedStores } from '../../src/storage/replaced-stores.ts';
import { loadFrom, resultOf } from '../../src/storage/storage.ts';
import { group, otherGroup, record } from './fixtures.ts';
import { indexedDbRows } from './raw-rows.ts';
import { findTexts, type RawRow } from './raw-search.ts';
import { resetIndexedDb } from './reset-indexeddb.ts';
import { stateWith, writeText } from './text-state.ts';

beforeEach(resetIndexedDb);

interface Subject {
  readonly database: Database;
  readonly rows: () => Promise<Iterable<RawRow>>;
}

async function inMemory(): Promise<Subject> {
  const stores = new MemoryStores();
  const rows = () => Promise.resolve([...stores.disks].map(([name, { records }]) => [name, records] as const));
  return { database: new MemoryDatabase(await makeIdentity(), stores), rows };
}

async function inKeyValueStore(): Promise<Subject> {
  const store = createMemoryStore();
  const written = new Map<string, unknown>();
  const write = store.write.bind(store);
  store.write = (operations, ...others) => {
    for (const operation of operations) written.set(operation.key, 'value' in operation ? operation.value : null);
    return write(operations, ...others);
  };
  return { database: await openDatabase({ name: 'test', store }), rows: () => Promise.resolve(written) };
}

async function inIndexedDb(): Promise<Subject> {
  return { database: await IndexedDbDatabase.open('test'), rows: () => indexedDbRows('test') };
}

/** Has only the methods that the `Database` interface requires. */
async function inCustomDatabase(): Promise<Subject> {
  const { database, rows } = await inMemory();
  const required = borrowDatabase(database);
  delete required.removeStore;
  return { database: required, rows };
}

const builtIn = { memory: inMemory, 'a key-value store': inKeyValueStore, IndexedDB: inIndexedDb };
const random = (length: number): Uint8Array => crypto.getRandomValues(new Uint8Array(length));
const texts = ['<first>', '<second>', '<third>'];

async function start(open: () => Promise<Subject>) {
  const { database, rows } = await open();
  onTestFinished(() => database.close());
  await writeText(database, group, '<first>', 'queued');
  await database.addGroup(record(group));
  const stored = async (): Promise<GroupRecord> => (await database.group(group)) ?? expect.unreachable();
  return {
    database,
    stored,
    replace: async (text: string) =>
      replaceMember(database, await stored(), random, { ...stateWith(text), generation: [] }),
    cleanUp: () => deleteStored({ database }, 'storeReplacement', group),
    found: async (wanted = texts) => [...new Set(findTexts(await rows(), wanted).map(({ text }) => text))],
    load: async () => {
      const storage = database.storage(storeOf(await stored()));
      const state = await loadFrom(storage).finally(() => storage.close());
      return [new TextDecoder().decode(state?.entries[0]?.data), storage.outbox.commands.length];
    },
  };
}

describe.each(Object.entries({ ...builtIn, 'a custom database': inCustomDatabase }))('in %s', (name, open) => {
  test('D20 a recovery deletes the store that it replaces, unless other tabs may still be reading it', async () => {
    const { replace, cleanUp, found, load } = await start(open);
    for (const [before, text] of [texts.slice(0, 2), texts.slice(1)] as [string, string][]) {
      await replace(text);
      expect(await found()).toEqual(name === 'IndexedDB' ? [before, text] : [text]);
      await cleanUp();
      expect([await found(), await load()]).toEqual([[text], [text, 1]]);
    }
  });

  test.each([
    [1, '<second>'],
    [2, '<second>'],
    [3, '<third>'],
  ])('D20 a recovery that ends at its update %i of the record leaves one whole store', async (failing, current) => {
    const { database, replace, cleanUp, found, load } = await start(open);
    await replace('<second>');
    await cleanUp();
    const updateGroup = database.updateGroup.bind(database);
    let calls = 0;
    database.updateGroup = (...update) =>
      ++calls === failing ? Promise.reject(new Error('crash')) : updateGroup(...update);
    await replace('<third>').catch(() => undefined);
    database.updateGroup = updateGroup;
    await cleanUp();
    expect([await found(), await load()]).toEqual([[current], [current, 1]]);
  });

  test('deletes the first store that an earlier release has replaced, with its outbox', async () => {
    const { database, cleanUp, found, load } = await start(open);
    await writeText(database, otherGroup, '<second>');
    await database.updateGroup(group, { store: otherGroup });
    await cleanUp();
    await cleanUp();
    expect([await found([...texts, 'queued']), await load()]).toEqual([['<second>'], ['<second>', 1]]);
  });

  test('a recovery does not switch to its new store after another tab has taken over', async () => {
    const { database, stored, found, load } = await start(open);
    const { state, read } = stateWith('<second>');
    const takeOverAndRead: typeof read = (...range) => load().then(() => read(...range));
    const replaced = replaceMember(database, await stored(), random, { state, read: takeOverAndRead, generation: [] });
    await expect(replaced).rejects.toMatchObject({ code: 'STORAGE_LOST' });
    expect([await found(), await load()]).toEqual([['<first>'], ['<first>', 1]]);
  });
});

test.each(Object.entries(builtIn))('finds the stores in %s that no record names', async (_, open) => {
  const { database, replace, found } = await start(open);
  await replace('<second>');
  await writeText(database, outboxStore(otherGroup, 1), 'queued');
  await writeText(database, otherGroup, '<orphan>');
  const halfWritten = 'PPPPPPPPPPPPPPPPPPPPPP' as GroupId;
  const storage = database.storage(halfWritten);
  await loadFrom(storage);
  const part = { snapshot: { index: 1, id: 'half' }, offset: 0, data: new TextEncoder().encode('<half>') };
  await resultOf<null>((done) => storage.stage(part, done));
  const orphans = await orphanedStores(database);
  expect(orphans.sort()).toEqual([otherGroup, halfWritten]);
  for (const store of orphans) await database.removeStore?.(store);
  expect([await orphanedStores(database), await found(['<orphan>', '<half>'])]).toEqual([[], []]);
});

test('no store counts as orphaned while a corrupt record may name it', async () => {
  const { database, replace } = await start(inIndexedDb);
  await replace('<second>');
  await database.updateGroup(group, { member: 'damaged' as never });
  expect(await orphanedStores(database)).toEqual([]);
});
