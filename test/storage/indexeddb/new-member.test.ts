/** Storing a new member in IndexedDB. */
import 'fake-indexeddb/auto';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { emptyState } from '../../../src/core/initial-state.ts';
import { randomBytes } from '../../../src/identity/crypto.ts';
import type { GroupRecord } from '../../../src/storage/database.ts';
import { IndexedDbDatabase } from '../../../src/storage/indexeddb/indexeddb.ts';
import { newMemberId, storeNewMember } from '../../../src/storage/new-member.ts';
import { loadFrom, resultOf } from '../../../src/storage/storage.ts';
import { group } from '../fixtures.ts';
import { resetIndexedDb } from '../reset-indexeddb.ts';

beforeEach(resetIndexedDb);

async function open() {
  const database = await IndexedDbDatabase.open('new-member');
  const record = { group, member: newMemberId(database.host, randomBytes) } as GroupRecord;
  return { database, record, state: emptyState([record.member]) };
}

test('a new database takes one write for its identity, and one for a member', async () => {
  const transaction = vi.spyOn(IDBDatabase.prototype, 'transaction');
  onTestFinished(() => transaction.mockRestore());
  const { database, record, state } = await open();
  await storeNewMember(database, record, state);
  const writes = transaction.mock.calls.filter(([, mode]) => mode === 'readwrite');
  expect(writes.map(([, , options]) => options?.durability)).toEqual(['strict', 'strict']);
  expect(await database.group(group)).toEqual(record);
  expect(await loadFrom(database.storage(group))).toMatchObject(state);
});

test('a new member replaces a store without a record, and fences off its owner', async () => {
  const { database, record, state } = await open();
  const earlier = database.storage(group);
  await loadFrom(earlier);
  const batch = { ...emptyState([]), hardState: { term: 7, vote: null, commit: 0 }, truncateFrom: null };
  const write = () => resultOf((done) => earlier.write(batch, done));
  await write();
  await storeNewMember(database, record, state);
  await expect(write()).rejects.toMatchObject({ code: 'STORAGE_LOST' });
  expect(await loadFrom(database.storage(group))).toMatchObject(state);
});

test('M15 of two tabs that add a member at once, one stores its record and state, and the other nothing', async () => {
  const tabs = [await open(), await open()];
  const added = await Promise.all(tabs.map(({ database, record, state }) => database.addMember(record, state)));
  expect(added.filter(Boolean)).toHaveLength(1);
  const { database, record, state } = tabs[added.indexOf(true)] ?? expect.fail();
  expect(await database.group(group)).toEqual(record);
  expect(await loadFrom(database.storage(group))).toMatchObject(state);
});
