/** Kept rows in IndexedDB: their transactions, and how they leave with their group. */
import { openPage } from '../calls/page.ts';
import { expect, onTestFinished, test } from 'vitest';
import { sharedDatabase } from '../../src/storage/indexeddb/database-names.ts';
import { createGroup, signOut } from '../../src/index.ts';
import { outboxStore } from '../../src/storage/cross-tab-database.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { hasKeptChanges, keptTableOf } from '../../src/storage/kept-table-of.ts';
import { loadFrom, resultOf } from '../../src/storage/storage.ts';
import { list } from '../host/tabs.ts';
import { group, otherGroup } from '../storage/fixtures.ts';
import { resetIndexedDb } from '../storage/reset-indexeddb.ts';

const row = { id: 'row', time: 1, payload: Uint8Array.of(1) };

async function open() {
  resetIndexedDb();
  const database = await IndexedDbDatabase.open(sharedDatabase);
  onTestFinished(() => database.close());
  return { database, table: keptTableOf(database) ?? expect.fail() };
}

test('a row enters only the first outbox that takes it', async () => {
  const { database, table } = await open();
  async function takeInto(outbox: number): Promise<null> {
    const storage = database.storage(outboxStore(group, outbox));
    await loadFrom(storage);
    const add = [{ number: 1, time: 1, expires: null, payload: row.payload }];
    return resultOf<null>((done) => storage.keep({ add, remove: [], kept: [{ group, take: row.id }] }, done));
  }
  await table.write([{ group, put: row }]);
  await takeInto(1);
  await expect(takeInto(2)).rejects.toMatchObject({ code: 'STORAGE_LOST' });
  expect(
    await table.write([
      { group, put: { ...row, id: 'other' } },
      { group, take: row.id },
    ]),
  ).toBe(false);
  expect(await table.read(group)).toEqual({ rows: [], taken: [row.id] });
  expect(await database.outboxes(group)).toEqual([1]);
});

test.each([
  ['removeKept', ['earlier']],
  ['removeGroup', []],
] as const)('%s deletes the rows of one group', async (method, taken) => {
  const { database, table } = await open();
  await table.write([
    { group, put: row },
    { group, take: 'earlier' },
    { group: otherGroup, put: row },
  ]);
  await database[method](group);
  expect(await table.read(group)).toEqual({ rows: [], taken });
  expect((await table.read(otherGroup)).rows).toEqual([row]);
});

test('neither a result nor a row with a tombstone is an unsaved change', async () => {
  const { database, table } = await open();
  const result = { id: 'result', time: 1, review: { fate: 'result' } } as const;
  await table.write([
    { group, take: row.id },
    { group, put: row },
    { group, put: result },
  ]);
  expect(await hasKeptChanges(database, group)).toBe(false);
});

test('signOut deletes a kept change only with `discard`', async () => {
  openPage();
  const { table } = await open();
  const created = await createGroup({ machine: list });
  const { id } = created;
  created.close();
  await table.write([{ group: id, put: row }]);
  await expect(signOut({ id })).rejects.toMatchObject({ code: 'UNSENT_COMMANDS' });
  await signOut({ id, discard: true });
  expect((await table.read(id)).rows).toEqual([]);
});
