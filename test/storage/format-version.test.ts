/** The version of the storage format: stores of a later version, and object stores that a version adds. */
import 'fake-indexeddb/auto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { openDB } from 'idb';
import { beforeEach, describe, expect, test } from 'vitest';
import { crc32c } from '../../src/encoding/crc32c.ts';
import { IndexedDbConnection } from '../../src/storage/indexeddb/indexeddb-connection.ts';
import { IndexedDbRecords } from '../../src/storage/indexeddb/indexeddb-records.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { LevelDatabase } from '../../src/storage/key-value/leveldb.ts';
import { encodeRecord, formatVersion } from '../../src/storage/record-format.ts';
import { group } from './fixtures.ts';
import { resetIndexedDb } from './reset-indexeddb.ts';

beforeEach(resetIndexedDb);

function recordAs(version: number, fields: readonly unknown[]): Uint8Array {
  const record = encodeRecord(fields);
  record[4] = version;
  new DataView(record.buffer).setUint32(0, crc32c(record.subarray(4)), true);
  return record;
}

test('the storage format is at version 1, so no record needs a migration', () => {
  expect(formatVersion).toBe(1);
});

describe('a store of an earlier version', () => {
  test('in IndexedDB gets the object stores that were added since', async () => {
    const older = await openDB('fewer-tables', formatVersion, {
      upgrade(database) {
        for (const table of ['host', 'groups', 'starts', 'hardStates', 'entries']) database.createObjectStore(table);
      },
    });
    older.close();
    const connection = await IndexedDbConnection.open('fewer-tables', { version: formatVersion + 1 });
    const records = new IndexedDbRecords(connection, group, 'strict');
    expect(await records.read()).toMatchObject({ commands: [], snapshots: undefined });
  });
});

describe('D11 a store of a later version is refused, and the error says what to do', () => {
  test('in IndexedDB', async () => {
    const newer = await openDB('newer', formatVersion + 1);
    newer.close();
    const opening = IndexedDbDatabase.open('newer');
    await expect(opening).rejects.toMatchObject({ code: 'STORAGE_FAILED' });
    await expect(opening).rejects.toThrow('newer code has upgraded the database; reload the page');
  });

  test('in LevelDB', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'flotilla-newer-'));
    await (await LevelDatabase.open(directory)).close();
    const raw = new ClassicLevel<string, Uint8Array>(directory, { keyEncoding: 'utf8', valueEncoding: 'view' });
    await raw.put('format', recordAs(formatVersion + 1, []));
    await raw.close();
    const opening = LevelDatabase.open(directory);
    await expect(opening).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
    await expect(opening).rejects.toThrow(
      `format version ${formatVersion + 1}, but this code supports up to ${formatVersion}`,
    );
    rmSync(directory, { recursive: true });
  });
});
