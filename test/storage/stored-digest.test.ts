import { expect, test, vi } from 'vitest';
import { emptyState } from '../../src/core/initial-state.ts';
import { MemoryRecords, MemoryTables } from '../../src/storage/memory-records.ts';
import { RecordStorage } from '../../src/storage/record-storage.ts';
import { type Batch, loadFrom, resultOf } from '../../src/storage/storage.ts';

test('persists the digest in the next commit, and drops it when its index is compacted', async () => {
  const disk = new MemoryTables();
  const { start, hardState } = emptyState([]);
  const digest = { index: 3, time: 1_700_000_000_000, form: 2, substitute: 0, digest: 0xffff_ffff };
  const open = async () => {
    const records = new MemoryRecords(disk, 'strict', null);
    const storage = new RecordStorage(records);
    await loadFrom(storage);
    const write = (batch: Partial<Batch>) =>
      resultOf((done) => storage.write({ hardState, truncateFrom: null, entries: [], ...batch }, done));
    return { slot: storage.digestSlot, write, commit: vi.spyOn(records, 'commit') };
  };
  const first = await open();
  await first.write({ start });
  first.slot.digest = digest;
  await first.write({});
  await first.write({});
  const writesStart = first.commit.mock.calls.map(([changes]) => changes.some(({ table }) => table === 'starts'));
  expect(writesStart).toEqual([true, true, false]);

  await (await open()).write({ start: { ...start, index: 2 } });
  const third = await open();
  expect(third.slot.digest).toEqual(digest);
  await third.write({ start: { ...start, index: 4 } });
  expect((await open()).slot.digest).toBeNull();
});
