/** A store in IndexedDB that changes its owner: races with the previous owner, and the loss of relaxed writes. */
import 'fake-indexeddb/auto';
import { openDB } from 'idb';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { outboxStore } from '../../../src/storage/cross-tab-database.ts';
import { IndexedDbDatabase } from '../../../src/storage/indexeddb/indexeddb.ts';
import { loadFrom } from '../../../src/storage/storage.ts';
import { codeOf, founding, range, start, Store } from '../../../toolkit/testing/acceptance.ts';
import { group } from '../fixtures.ts';
import { resetIndexedDb } from '../reset-indexeddb.ts';

beforeEach(resetIndexedDb);
afterEach(() => vi.restoreAllMocks());

const name = 'takeover';
const hint = { hardState: { term: 1, vote: null, commit: 2 }, isRelaxed: true };

async function createStore(): Promise<{ first: Store; open: () => Promise<Store> }> {
  const database = await IndexedDbDatabase.open(name);
  const open = (): Promise<Store> => Store.open(() => Promise.resolve(database.storage(group)));
  const first = await open();
  await first.write({ ...founding, entries: range(1, 3, 1) });
  await first.write({ entries: range(4, 4, 1) });
  return { first, open };
}

/** Runs `action`, and then deletes each journal record that only relaxed transactions have written. */
async function withPowerCut(action: () => Promise<unknown>): Promise<void> {
  const spies = [vi.spyOn(IDBObjectStore.prototype, 'add'), vi.spyOn(IDBObjectStore.prototype, 'put')];
  await action();
  const writes = spies.flatMap(({ mock }) =>
    mock.calls.map(([, key], i) => ({ key, store: mock.contexts[i] as IDBObjectStore })),
  );
  const synced = writes.filter(({ store }) => store.transaction.durability === 'strict');
  expect(synced.length).toBeLessThan(writes.length);
  const raw = await openDB(name);
  for (const { key, store } of writes) {
    const isSynced = synced.some((other) => other.store.name === store.name && indexedDB.cmp(other.key, key) === 0);
    if (!isSynced && key !== undefined) await raw.delete(store.name, key);
  }
}

/** Freezes the page that starts the next `mode` transaction: it receives the results only after `action`. */
function freezeAfterNext(mode: IDBTransactionMode, action: () => Promise<unknown>): void {
  const listen = Reflect.get<IDBRequest, 'addEventListener'>(IDBRequest.prototype, 'addEventListener');
  const spy = vi.spyOn(IDBRequest.prototype, 'addEventListener');
  spy.mockImplementation(function (this: IDBRequest, type, listener) {
    if (type !== 'success' || this.transaction?.mode !== mode) {
      listen.call(this, type, listener);
      return;
    }
    spy.mockRestore();
    listen.call(this, type, (event) => void action().then(() => (listener as EventListener)(event)));
  });
}

test('D19 a synced write survives the loss of earlier relaxed writes', async () => {
  const { first } = await createStore();
  await withPowerCut(async () => {
    await first.write(hint);
    await first.write({ entries: range(5, 5, 1) });
  });
  expect((await first.reopen())?.entries).toEqual(range(1, 5, 1));
});

test('D19 the hints that a new owner has loaded survive a power cut', async () => {
  const { first, open } = await createStore();
  await withPowerCut(async () => {
    await first.write(hint);
    await first.write(hint);
    await (await open()).write({ entries: range(5, 5, 1) });
  });
  expect(await first.reopen()).toMatchObject({ hardState: hint.hardState, entries: range(1, 5, 1) });
});

test('D19 a new outbox is claimed without a sync, and its first command survives a power cut', async () => {
  const database = await IndexedDbDatabase.open(name);
  const store = outboxStore(group, 1);
  const command = { number: 1, payload: new Uint8Array([7]), time: 1, expires: null };
  const spy = vi.spyOn(IDBDatabase.prototype, 'transaction');
  const storage = database.storage(store);
  await withPowerCut(async () => {
    await loadFrom(storage);
    expect(spy.mock.calls.filter(([, , options]) => options?.durability === 'strict')).toEqual([]);
    await new Promise((done) => storage.keep({ add: [command], remove: [] }, done));
  });
  // The claim is the journal's first record.
  expect(await (await openDB(name)).getAllKeys('hardStates')).toContainEqual([store, 1]);
  const reopened = database.storage(store);
  await loadFrom(reopened);
  expect(reopened.outbox.commands).toMatchObject([command]);
});

test('fences off an owner that writes a checkpoint while its successor is claiming the store', async () => {
  const { first, open } = await createStore();
  freezeAfterNext('readonly', async () => {
    for (const index of [5, 6, 7]) await first.write({ entries: range(index, index, 1) });
    await first.write({ start });
  });
  const second = await open();
  expect(await codeOf(first.write({ entries: range(8, 8, 1) }))).toBe('STORAGE_LOST');
  await second.write({ entries: range(8, 8, 1) });
  expect((await second.reopen())?.entries).toEqual(range(1, 8, 1));
});

test('repeats no stale record if the store is taken over again during a claim', async () => {
  const { first, open } = await createStore();
  await first.write(hint);
  const compacted = { ...start, index: 1, term: 1 };
  freezeAfterNext('readwrite', async () => (await open()).write({ start: compacted }));
  const second = await open();
  expect(await codeOf(second.write({ entries: range(5, 5, 1) }))).toBe('STORAGE_LOST');
  expect((await first.reopen())?.start).toEqual(compacted);
});
