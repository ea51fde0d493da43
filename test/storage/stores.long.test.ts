/** Runs the acceptance suite for the memory store, and for the IndexedDB store on fake-indexeddb. */
import 'fake-indexeddb/auto';
import { describe, test } from 'vitest';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { IndexedDbConnection } from '../../src/storage/indexeddb/indexeddb-connection.ts';
import { IndexedDbRecords } from '../../src/storage/indexeddb/indexeddb-records.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { storageAcceptance } from '../../toolkit/testing/storage-acceptance.ts';
import { faultyHarness, group, otherGroup, record } from './fixtures.ts';

describe('the memory store', () => {
  const fresh = async () => {
    const database = new MemoryDatabase(await makeIdentity());
    for (const id of [group, otherGroup]) await database.addGroup(record(id));
    return {
      open: () => Promise.resolve(database.storage(group)),
      openOther: () => Promise.resolve(database.storage(otherGroup)),
      dispose: () => Promise.resolve(),
    };
  };
  for (const accepted of storageAcceptance(fresh)) test(accepted.name, () => accepted.run());
});

let databases = 0;

describe.each([
  ['the IndexedDB store', false],
  ['the IndexedDB store, when completions come late and out of order', true],
])('%s', (_, isJumbled) => {
  const fresh = () => {
    const name = `acceptance-${++databases}`;
    const connections: IndexedDbConnection[] = [];
    return Promise.resolve(
      faultyHarness(
        async (id) => {
          const connection = await IndexedDbConnection.open(name);
          connections.push(connection);
          return new IndexedDbRecords(connection, id, 'strict');
        },
        async () => {
          await Promise.all(connections.map((connection) => connection.close()));
        },
        isJumbled,
      ),
    );
  };
  for (const accepted of storageAcceptance(fresh)) test(accepted.name, () => accepted.run());
});
