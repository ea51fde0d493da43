/** Whether a copy's store shows that it has applied an erasure. A copy that does not is deleted. */
import { describe, expect, test, vi } from 'vitest';
import { bootstrapConfiguration } from '../../../src/core/configuration.ts';
import { crc32c } from '../../../src/encoding/crc32c.ts';
import { RaftError } from '../../../src/errors.ts';
import { hasApplied, reaches } from '../../../src/features/access-control/erasure/erased-copies.ts';
import { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import type { PersonId } from '../../../src/ids.ts';
import { encodeSnapshotHeader } from '../../../src/machine/snapshot/snapshot-header.ts';
import { splitIntoChunks } from '../../../src/machine/snapshot/snapshot-stream.ts';
import type { Database } from '../../../src/storage/database.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { recordBytes } from '../../../src/storage/record-format.ts';
import { loadFrom, resultOf } from '../../../src/storage/storage.ts';
import { hostId, keys } from '../../host/tabs.ts';
import { group, otherGroup, record } from '../../storage/fixtures.ts';

const copy = record(otherGroup);
const start = { index: 10, term: 1, configuration: bootstrapConfiguration([copy.member]) };

/** Returns a table in which `count` accounts are erased. */
function tableWith(count: number): AccessTable {
  const table = new AccessTable();
  table.backend = 'backend' as PersonId;
  table.erasedAt = 5;
  for (let i = 0; i < count; i++) {
    const account = { role: null, authorizedRole: null, authorizedName: '', removedAt: 5 };
    table.accounts.set(table.hashedId(`user${i}` as PersonId), account);
  }
  return table;
}

describe.each(['built-in', 'custom'])('a copy in a %s database', (kind) => {
  /** Stores a log that ends at `start`, with a snapshot if there is a table. */
  async function stored(table: AccessTable | null): Promise<Database> {
    const database = new MemoryDatabase({ host: hostId(0), keys });
    const storage = database.storage(copy.group);
    await loadFrom(storage);
    const fields = { time: 0, version: 1, form: 1, minimum: null, dueSince: null, streak: null, overruledAt: 0 };
    const header = encodeSnapshotHeader(
      { ...fields, sealing: { kind: 'open' }, policy: table?.encode() ?? null },
      { erasedAt: 5 },
    );
    const data = Uint8Array.from([...splitIntoChunks([header], recordBytes)].flatMap((chunk) => [...chunk]));
    const snapshot = table && { ...start, id: 'snapshot', bytes: data.length, checksum: crc32c(data) };
    if (snapshot !== null) await resultOf((done) => storage.stage({ snapshot, offset: 0, data }, done));
    const hardState = { term: 1, vote: null, commit: start.index };
    await resultOf((done) => storage.write({ snapshot, start, hardState, truncateFrom: null, entries: [] }, done));
    storage.close();
    return kind === 'custom' ? Object.assign(database, { wholeLog: undefined }) : database;
  }

  test.each([
    { inCopy: null, inGroup: 1, isApplied: false },
    { inCopy: 1, inGroup: 2, isApplied: false },
    { inCopy: 1, inGroup: 1, isApplied: true },
    // This header is longer than one record.
    { inCopy: 3000, inGroup: 3000, isApplied: true },
  ])('P45 has applied the erasures only if its snapshot has all erased users: %o', async (given) => {
    const database = await stored(given.inCopy === null ? null : tableWith(given.inCopy));
    const generation = [{ id: otherGroup, index: 10, term: 1 }];
    const now = { generation, erasedAt: 5, users: tableWith(given.inGroup).erasedUsers };
    expect(await hasApplied(database, group, copy, now)).toBe(given.isApplied);
  });

  test('P45 reaches a cutoff only if its log does, also without a snapshot', async () => {
    const database = await stored(null);
    const reachesIndex = (index: number): Promise<boolean> => reaches(database, group, copy, { recoveries: 0, index });
    expect([await reachesIndex(10), await reachesIndex(11)]).toEqual([true, false]);
  });
});

test.each([
  [new RaftError('STORAGE_CORRUPT', 'a wrong checksum'), false],
  [new RangeError('a malformed table'), false],
  [new RaftError('STORAGE_FAILED', 'no disk'), 'undecided'],
])('P45 a damaged copy proves nothing, and an unreadable one is judged later: %s', async (error, verdict) => {
  const database = new MemoryDatabase({ host: hostId(0), keys });
  vi.spyOn(database, 'wholeLog').mockRejectedValue(error);
  expect(await reaches(database, group, copy, { recoveries: 0, index: 1 }).catch(() => 'undecided')).toBe(verdict);
});
