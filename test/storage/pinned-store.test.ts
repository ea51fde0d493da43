/** An export pins and verifies the snapshots that it reads, and an import needs only the newest. */
import 'fake-indexeddb/auto';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { randomBytes } from '../../src/identity/crypto.ts';
import { exportStore, inspectStoreFile } from '../../src/index.ts';
import { IndexedDbRecords } from '../../src/storage/indexeddb/indexeddb-records.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { BackupFile } from '../../src/storage/read-backup.ts';
import { RecordDatabase } from '../../src/storage/record-storage.ts';
import { createMemoryStore, openDatabase } from '../../src/storage/key-value/index.ts';
import { restoreStore, verifiedStateIn } from '../../src/storage/restore-backup.ts';
import { SnapshotReaders } from '../../src/storage/snapshot-readers.ts';
import { encodeFencingRecord } from '../../src/storage/record-format.ts';
import type { RecordChange } from '../../src/storage/record-tables.ts';
import { exportGroup } from '../../src/storage/write-backup.ts';
import { codeOf, type Store } from '../../toolkit/testing/acceptance.ts';
import { openDatabase as openLevel } from '../server/hosting/fixture.ts';
import { group } from './fixtures.ts';
import { data, fillSample, snapshot } from './sample.ts';

let names = 0;

async function openCustom(): Promise<RecordDatabase> {
  const database = await openDatabase({ name: `pinned-${++names}`, store: createMemoryStore() });
  onTestFinished(() => database.close());
  return database instanceof RecordDatabase ? database : expect.unreachable();
}

async function take(store: Store, ...indexes: readonly number[]): Promise<void> {
  for (const index of indexes) {
    const next = { ...snapshot, index, id: `at ${index}` };
    await store.stage({ snapshot: next, offset: 0, data });
    await store.write({ snapshot: next });
  }
}

/** Exports the group, and runs `meanwhile` after the first piece. */
async function fileOf(database: RecordDatabase, meanwhile?: () => Promise<void>): Promise<Blob> {
  const pieces: BlobPart[] = [];
  for await (const piece of exportGroup(database, group, 70_000)) {
    if (pieces.push(new Uint8Array(piece)) === 1) await meanwhile?.();
  }
  return new Blob(pieces);
}

async function damage(database: RecordDatabase, change: RecordChange): Promise<void> {
  const records = database.records(group);
  const bytes = encodeFencingRecord();
  const { claimed } = await records.claim(bytes);
  await records.commit([change, { table: 'hardStates', key: [claimed + 1], bytes }]);
}

const garbled = (slot: number): RecordChange => ({ table: 'chunks', key: [slot, 0], bytes: new Uint8Array(9) });
const missing = (slot: number): RecordChange => ({ table: 'chunks', from: slot, to: slot + 1 });

describe.each<[string, () => Promise<RecordDatabase>]>([
  ['IndexedDB', () => IndexedDbDatabase.open(`pinned-${++names}`)],
  ['LevelDB', openLevel],
  ['a custom store', openCustom],
])('K12 an export from %s', (_name, open) => {
  test.each([false, true])('retains its snapshot until it ends (the member restarts: %s)', async (restarts) => {
    const database = await open();
    const store = await fillSample(database);
    const file = await fileOf(database, async () => {
      await take(store, 9, 10);
      if (restarts) await store.reopen();
      await take(store, 11);
    });
    expect(await inspectStoreFile(file)).toMatchObject({ problems: [], snapshots: [{ index: 8 }] });
    await take(store, 12);
    expect(await database.records(group).chunks(1, 0, 1)).toHaveLength(0);
  });

  test('releases its snapshot when it is cancelled', async () => {
    const database = await open();
    const store = await fillSample(database);
    await expect(fileOf(database, () => Promise.reject(new Error('cancelled')))).rejects.toThrow('cancelled');
    await take(store, 9, 10);
    expect(await database.records(group).chunks(1, 0, 1)).toHaveLength(0);
  });

  test('fails if the group is deleted meanwhile', async () => {
    const database = await open();
    await fillSample(database);
    expect(await codeOf(fileOf(database, () => database.removeGroup(group)))).toBe('STORAGE_FAILED');
  });

  test.each([garbled, missing])('and its import need only the newest snapshot: %o', async (fault) => {
    const database = await open();
    await take(await fillSample(database), 9);
    await damage(database, fault(1));
    const elsewhere = await open();
    await restoreStore(elsewhere, await BackupFile.open(await fileOf(database)), 'member', randomBytes);
    expect(await inspectStoreFile(await fileOf(elsewhere))).toMatchObject({ problems: [], snapshots: [{ index: 9 }] });
    await damage(database, fault(2));
    expect(await codeOf(fileOf(database))).toBe('STORAGE_CORRUPT');
  });
});

test('an import refuses a file whose newest snapshot is unreadable', async () => {
  const database = await openCustom();
  await take(await fillSample(database), 9);
  const file = await BackupFile.open(await fileOf(database));
  vi.spyOn(file, 'chunks').mockResolvedValue([]);
  expect(await codeOf(verifiedStateIn(file))).toBe('STORAGE_CORRUPT');
});

test.each([
  ['this tab', [{ index: 8 }]],
  ['another tab', [{ index: 9 }, { index: 10 }]],
])('K12 `exportStore` succeeds while a member in %s takes snapshots', async (where, snapshots) => {
  const name = `pinned-${++names}`;
  const database = await IndexedDbDatabase.open(name);
  if (where === 'another tab') database.readers = new SnapshotReaders();
  const store = await fillSample(database);
  await store.write({ hardState: { term: 3, vote: null, commit: 12 } });
  const reads = vi.spyOn(IndexedDbRecords.prototype, 'chunks').mockImplementationOnce(async (...range) => {
    await take(store, 9, 10);
    return database.records(group).chunks(...range);
  });
  onTestFinished(() => reads.mockRestore());
  expect(await inspectStoreFile(await exportStore(name, group))).toMatchObject({ problems: [], snapshots });
});
