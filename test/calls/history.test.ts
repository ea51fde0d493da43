/** The version history in a page's IndexedDB: how it yields to other writes, and how it leaves with its group. */
import { openPage } from './page.ts';
import { openDB } from 'idb';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { createGroup, forgetGroup, openGroup, signOut } from '../../src/index.ts';
import { outboxStore } from '../../src/storage/cross-tab-database.ts';
import { IndexedDbHistory } from '../../src/storage/indexeddb/indexeddb-history.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { keptTableOf } from '../../src/storage/kept-table-of.ts';
import { loadFrom, resultOf } from '../../src/storage/storage.ts';
import { notes as machine, statesOf } from '../features/history/notes.ts';
import { resetIndexedDb } from '../storage/reset-indexeddb.ts';

const name = 'flotilla-stores';

beforeEach(() => {
  resetIndexedDb();
  openPage();
});
afterEach(() => vi.restoreAllMocks());

async function openWithHistory() {
  const group = await createGroup({ machine, history: true, outbox: true });
  onTestFinished(() => group.close());
  for (const note of ['a', 'b']) {
    await group.propose(note);
    await group.history.list();
  }
  expect(await storedKeys()).toHaveLength(2);
  return group;
}

async function storedKeys(): Promise<IDBValidKey[][]> {
  const keys = (await (await openDB(name)).getAllKeys('chunks')) as IDBValidKey[][];
  return keys.filter(([, kind]) => kind === 'history');
}

/** Makes each `put` and `add` throw for which `fails` returns true. */
function failWrites(error: string, fails: (table: string, value: unknown) => boolean): void {
  for (const method of ['put', 'add'] as const) {
    const write = Reflect.get(IDBObjectStore.prototype, method);
    vi.spyOn(IDBObjectStore.prototype, method).mockImplementation(function (this: IDBObjectStore, value: unknown, key) {
      if (fails(this.name, value)) throw new DOMException('injected', error);
      return write.call(this, value, key);
    });
  }
}

/** Refuses writes to a table until the data of a state has been deleted. */
function fillQuota(table: string): void {
  const { mock } = vi.spyOn(IDBObjectStore.prototype, 'delete');
  const hasRoom = (): boolean => mock.calls.some(([key]) => Array.isArray(key) && key[1] === 'history');
  failWrites('QuotaExceededError', (written) => written === table && !hasRoom());
}

test.each([
  ['the log', 'hardStates'],
  ['a snapshot', 'chunks'],
  ['the record', 'groups'],
])('K20 yields to a write of %s, in a page without the option', async (_, table) => {
  (await openWithHistory()).close();
  const group = await openGroup({ machine, outbox: true });
  onTestFinished(() => group.close());
  fillQuota(table);
  await Promise.all([group.propose('c'), group.rename('renamed')]);
  await group.snapshot();
  expect(group.state).toEqual(['a', 'b', 'c']);
  expect(await storedKeys()).toEqual([]);
});

test('K20 yields to a write of an outbox', async () => {
  const { id } = await openWithHistory();
  const database = await IndexedDbDatabase.open(name);
  const outbox = database.storage(outboxStore(id, 9));
  await loadFrom(outbox);
  fillQuota('commands');
  const add = [{ number: 1, time: 1, expires: null, payload: Uint8Array.of(1) }];
  await resultOf<null>((done) => outbox.keep({ add, remove: [] }, done));
  expect(await database.outboxes(id)).toEqual([9]);
  expect(await storedKeys()).toEqual([]);
});

test('K20 a repeated write undoes neither a later update nor a deletion', async () => {
  const group = await openWithHistory();
  const database = await IndexedDbDatabase.open(name);
  const row = { id: 'row', time: 1 };
  const refused = new Set<unknown>(['older', row]);
  failWrites('QuotaExceededError', (_, value) => refused.delete(value));
  await Promise.all([group.rename('older'), group.rename('newer')]);
  expect((await database.group(group.id))?.name).toBe('newer');

  const table = keptTableOf(database) ?? expect.fail();
  const writing = table.write([{ group: group.id, put: row }]);
  await new Promise(setImmediate);
  await Promise.all([database.removeKept(group.id), writing]);
  expect((await table.read(group.id)).rows).toEqual([]);
});

test('K20 yields to simultaneous kept changes, also in other databases, and then starts again', async () => {
  const group = await openWithHistory();
  const databases = await Promise.all(['flotilla-1', 'flotilla-2'].map((each) => IndexedDbDatabase.open(each)));
  fillQuota('chunks');
  const writes = databases.map(async (each) =>
    keptTableOf(each)?.write([{ group: group.id, put: { id: 'row', time: 1 } }]),
  );
  expect(await Promise.all(writes)).toEqual([true, true]);
  expect(await statesOf(group)).toEqual([['a', 'b']]);
});

test('K20 a state that meets the quota deletes no earlier one, warns once, and is kept later', async () => {
  const group = await openWithHistory();
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  fillQuota('chunks');
  await group.propose('c');
  await group.history.list();
  expect(await statesOf(group)).toEqual([['a'], ['a', 'b']]);
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/could not keep a state.*quota/)]]);
  vi.restoreAllMocks();
  expect(await statesOf(group)).toHaveLength(3);
});

test.each([
  [2, 2],
  [3, 0],
])('K20 %i aborts without a reason, by which WebKit reports a full disk, leave %i states', async (aborts, states) => {
  const group = await openWithHistory();
  const commit = Reflect.get(IDBTransaction.prototype, 'commit');
  let left = aborts;
  vi.spyOn(IDBTransaction.prototype, 'commit').mockImplementation(function (this: IDBTransaction) {
    if (this.mode === 'readwrite' && this.objectStoreNames.contains('groups') && left-- > 0) this.abort();
    else commit.call(this);
  });
  await group.rename('renamed');
  expect(await storedKeys()).toHaveLength(states);
});

test('stores bytes in a browser that refuses a Blob', async () => {
  failWrites('UnknownError', (_, value) => value instanceof Blob);
  expect(await statesOf(await openWithHistory())).toEqual([['a'], ['a', 'b']]);
});

test('a damaged state fails with STORAGE_CORRUPT, and the others stay readable', async () => {
  const { history } = await openWithHistory();
  await (await openDB(name)).put('chunks', new Blob(['damaged']), (await storedKeys())[0]);
  const [newer = expect.fail(), older = expect.fail()] = await history.list();
  await expect(history.read(older)).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
  expect(await history.read(newer)).toEqual(['a', 'b']);
});

test('a large state is encoded, compressed and read in a task for each slice', async () => {
  const group = await openWithHistory();
  await group.propose(Array.from({ length: 700 }, (_, i) => String(i).padEnd(1000)));
  const { mock } = vi.spyOn(IndexedDbHistory.prototype, 'nextTask');
  expect((await statesOf(group)).at(-1)).toEqual(group.state);
  expect(mock.calls.length).toBeGreaterThanOrEqual(38);
});

test.each(['clear', 'forgetGroup', 'signOut'])('K21 `%s` deletes the history, even during a write', async (call) => {
  const group = await openWithHistory();
  await group.propose('x'.repeat(300_000));
  const writing = group.history.list().catch(() => undefined);
  if (call === 'clear') await group.history.clear();
  if (call === 'signOut') await signOut({ id: group.id, discard: true });
  group.close();
  if (call === 'forgetGroup') await forgetGroup(group.id);
  await writing;
  expect(await storedKeys()).toEqual([]);
});

test('K21 removes the keys of erased states, and a write after the deletion of the group keeps none', async () => {
  const group = await openWithHistory();
  group.close();
  const database = await IndexedDbDatabase.open(name);
  const store = new IndexedDbHistory(database.history, group.id);
  const [record = expect.fail()] = await store.list();
  const put = [4, 5, 6].map((erasedAt) => ({ record: { ...record, erasedAt }, data: Uint8Array.of(1) }));
  const erasures = async (): Promise<unknown[]> => (await storedKeys()).map((key) => key[2]);
  await store.write({ remove: [], put }, () => true);
  const remove = (await store.list()).filter(({ erasedAt }) => erasedAt < 5);
  await store.write({ remove, put: [] }, () => true);
  expect(await erasures()).toEqual([5, 6]);
  await forgetGroup(group.id);
  await store.write({ remove: [], put }, () => true);
  expect(await erasures()).toEqual([]);
});

test('K22 of two writes that are derived from one head, only the first has an effect', async () => {
  const group = await openWithHistory();
  group.close();
  const store = new IndexedDbHistory((await IndexedDbDatabase.open(name)).history, group.id);
  const { revision, epoch } = (await store.head()) ?? expect.fail();
  const head = { revision: revision + 1 };
  const records = await store.list();
  const writes = records.map((record) => store.write({ head, remove: [record], put: [] }, () => true));
  expect(await Promise.all(writes)).toEqual([true, false]);
  expect(await store.list()).toEqual(records.slice(1));
  await store.clear(1);
  expect(epoch).toBeDefined();
  expect(await store.head()).toEqual({ ...head, epoch });

  await forgetGroup(group.id);
  await store.write({ head, newEpoch: 'late', remove: [], put: [] }, () => true);
  expect(await store.head()).toBeNull();
});

test('memory storage keeps no history, and says so', async () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  const group = await createGroup({ machine, history: true, storage: 'memory' });
  onTestFinished(() => group.close());
  await expect(group.history.list()).rejects.toMatchObject({ code: 'NOT_SUPPORTED' });
  expect(warn).toHaveBeenCalledWith(expect.stringMatching(/keeps no history.*IndexedDB/));
});
