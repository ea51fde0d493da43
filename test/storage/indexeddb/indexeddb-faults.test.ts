/** The IndexedDB adapter when two tabs race, and when the browser fails a request. */
import 'fake-indexeddb/auto';
import { openDB } from 'idb';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { NodeId } from '../../../src/ids.ts';
import type { GroupRecord } from '../../../src/storage/database.ts';
import { type DatabaseUser, IndexedDbConnection } from '../../../src/storage/indexeddb/indexeddb-connection.ts';
import { IndexedDbRecords } from '../../../src/storage/indexeddb/indexeddb-records.ts';
import { IndexedDbDatabase } from '../../../src/storage/indexeddb/indexeddb.ts';
import { codeOf } from '../../../toolkit/testing/acceptance.ts';
import { hostId } from '../../host/network.ts';
import { group, otherGroup } from '../fixtures.ts';
import { resetIndexedDb } from '../reset-indexeddb.ts';

const name = 'faults';
const record = { group, member: `${hostId(0)}.AAAAAAAAAAA` } as GroupRecord;
const journal = (number: number, ...bytes: number[]) =>
  ({ table: 'hardStates', key: [number], bytes: Uint8Array.from(bytes) }) as const;

beforeEach(resetIndexedDb);
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
});

function failNextAdd(error: string): void {
  vi.spyOn(IDBObjectStore.prototype, 'add').mockImplementationOnce(() => {
    throw new DOMException('injected', error);
  });
}

test.each([
  ['has the same length', [1, 3]],
  ['is a prefix of its own', [1]],
])('a retried commit fails with STORAGE_LOST if the record of a new owner %s', async (_, claim) => {
  const connection = await IndexedDbConnection.open(name);
  const successor = new IndexedDbRecords(connection, group, 'strict');
  const interrupted: DatabaseUser = {
    use: (what, action) =>
      connection.use(what, (database) =>
        action(database).catch(async () => {
          await successor.claim(Uint8Array.from(claim));
          return action(database);
        }),
      ),
  };
  failNextAdd('AbortError');
  const commit = new IndexedDbRecords(interrupted, group, 'strict').commit([journal(1, 1, 2)]);
  expect(await codeOf(commit)).toBe('STORAGE_LOST');
});

test('a commit that a lost connection has aborted is written again', async () => {
  const records = (await IndexedDbDatabase.open(name)).records(group);
  failNextAdd('AbortError');
  await records.commit([journal(1, 7)]);
  expect((await records.read()).hardStates).toEqual([[1, Uint8Array.of(7)]]);
});

test('D13 an owner whose last record a successor has pruned fails its check', async () => {
  const records = (await IndexedDbDatabase.open(name)).records(group);
  await records.commit([journal(2, 7)]);
  expect(await codeOf(records.check(1))).toBe('STORAGE_LOST');
});

test('two simultaneous claims get different numbers', async () => {
  const database = await IndexedDbDatabase.open(name);
  const claims = await Promise.all([1, 2].map((byte) => database.records(group).claim(Uint8Array.of(byte))));
  expect(claims.map(({ claimed }) => claimed)).toEqual([1, 2]);
});

test('a deletion that races with a write succeeds, and fences the writer', async () => {
  const database = await IndexedDbDatabase.open(name);
  const records = database.records(group);
  await database.addGroup(record);
  await Promise.all([database.removeGroup(group), records.commit([journal(1, 7)])]);
  expect(await database.groups()).toEqual([]);
  expect(await codeOf(records.commit([journal(2, 7)]))).toBe('STORAGE_LOST');
});

test('a deletion leaves no entry, snapshot chunk or outbox command', async () => {
  const database = await IndexedDbDatabase.open(name);
  const tables = ['entries', 'chunks', 'commands'] as const;
  await database.records(group).commit(tables.map((table) => ({ table, key: [1], bytes: Uint8Array.of(7) })));
  await database.removeGroup(group);
  const raw = await openDB(name);
  for (const table of tables) expect(await raw.count(table)).toBe(0);
});

test('a retried `addGroup` accepts an existing record only of its own member', async () => {
  const database = await IndexedDbDatabase.open(name);
  await database.addGroup(record);
  failNextAdd('AbortError');
  await database.addGroup(record);
  failNextAdd('AbortError');
  const other = { ...record, member: `${hostId(0)}.BBBBBBBBBBB` as NodeId };
  await expect(database.addGroup(other)).rejects.toThrow('already stored');
});

test.each([{ group: otherGroup }, { member: 'no id' }])('a group record with %j is corrupt', async (damage) => {
  const database = await IndexedDbDatabase.open(name);
  await (await openDB(name)).put('groups', { ...record, ...damage }, group);
  expect(await codeOf(database.group(group))).toBe('STORAGE_CORRUPT');
});

test.each([
  ['DataCloneError', 'NOT_SUPPORTED'],
  ['NotReadableError', 'STORAGE_FAILED'],
  ['QuotaExceededError', 'QUOTA_EXCEEDED'],
])('a %s while storing the host keys fails with %s', async (error, code) => {
  failNextAdd(error);
  expect(await codeOf(IndexedDbDatabase.open(name))).toBe(code);
});

test('a browser that cannot read its keys back, or has no IndexedDB, is not supported', async () => {
  await IndexedDbDatabase.open(name);
  await (await openDB(name)).put('host', null, 'keys');
  expect(await codeOf(IndexedDbDatabase.open(name))).toBe('NOT_SUPPORTED');
  vi.stubGlobal('indexedDB', undefined);
  expect(await codeOf(IndexedDbDatabase.open(name))).toBe('NOT_SUPPORTED');
});

test.each([1, 2])("another application's database is refused and left unchanged by version %i", async (version) => {
  (await openDB(name, 1)).close();
  expect(await codeOf(IndexedDbConnection.open(name, { version }))).toBe('STORAGE_CORRUPT');
  expect(await openDB(name)).toMatchObject({ version: 1, objectStoreNames: { length: 0 } });
});

test('a reconnection that exceeds the quota does not fail later actions', async () => {
  const connection = await IndexedDbConnection.open(name);
  const dropped = await connection.use('connecting', (database) => Promise.resolve(database));
  dropped.close();
  vi.spyOn(indexedDB, 'open').mockImplementationOnce(() => {
    throw new DOMException('injected', 'QuotaExceededError');
  });
  const count = (): Promise<number> => connection.use('counting', (database) => database.count('groups'));
  expect(await codeOf(count())).toBe('QUOTA_EXCEEDED');
  expect(await count()).toBe(0);
});

const largeValue = 'Failed to read large IndexedDB value';

test.each([
  ['NotReadableError', 'Data lost due to missing file', 'STORAGE_CORRUPT'],
  ['NotFoundError', largeValue, 'STORAGE_CORRUPT'],
  ['NotFoundError', 'No such object store', 'STORAGE_FAILED'],
  ['DataError', largeValue, 'STORAGE_FAILED'],
  ['UnknownError', largeValue, 'STORAGE_FAILED'],
])('a read that keeps ending in %s (%s) fails with %s', async (error, message, code) => {
  const records = new IndexedDbRecords(await IndexedDbConnection.open(name, { retryPausesMs: [0] }), group, 'strict');
  // idb passes this promise on, in place of the one that it makes from a request.
  vi.spyOn(IDBObjectStore.prototype, 'getAll').mockRejectedValue(new DOMException(message, error));
  expect(await codeOf(records.read())).toBe(code);
  expect(await codeOf(records.claim(Uint8Array.of(1)))).toBe(code);
  expect(await codeOf(records.chunks(0, 0, 1))).toBe(code);
});

test('a transient failure to read a large value is retried', async () => {
  const records = (await IndexedDbDatabase.open(name)).records(group);
  await records.commit([journal(1, 7)]);
  vi.spyOn(IDBObjectStore.prototype, 'getAll').mockRejectedValueOnce(new DOMException(largeValue, 'UnknownError'));
  expect((await records.read()).hardStates).toEqual([[1, Uint8Array.of(7)]]);
});
