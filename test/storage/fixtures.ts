/** Shared fixtures of the storage tests: sample ids, and harnesses for the acceptance suite. */
import { seededRandom } from '../../src/core/random.ts';
import type { NodeId } from '../../src/core/types.ts';
import type { AccessSecret } from '../../src/identity/derived-keys.ts';
import type { GroupId, HostId } from '../../src/ids.ts';
import type { GroupRecord } from '../../src/storage/database.ts';
import type { RecordTables } from '../../src/storage/record-tables.ts';
import { RecordStorage } from '../../src/storage/record-storage.ts';
import type { Storage } from '../../src/storage/storage.ts';
import type { StorageHarness } from '../../toolkit/testing/storage-acceptance.ts';
import { Faults, FaultyRecords } from './faulty-records.ts';

export const host = 'HHHHHHHHHHHHHHHHHHHHHH' as HostId;
export const group = 'GGGGGGGGGGGGGGGGGGGGGG' as GroupId;
export const otherGroup = 'OOOOOOOOOOOOOOOOOOOOOO' as GroupId;

export const record = (id: GroupId): GroupRecord => ({
  group: id,
  member: `${host}.IIIIIIIIIII` as NodeId,
  signaling: 'ws://127.0.0.1:1',
  access: `f${'S'.repeat(43)}` as AccessSecret,
  machine: 'counter',
});

/**
 * Creates a storage harness with fault injection on top of `RecordTables`.
 * @param isJumbled if true, completions are delayed at random and so arrive out of order
 */
export function faultyHarness(
  records: (id: GroupId) => Promise<RecordTables>,
  dispose: () => Promise<void>,
  isJumbled: boolean,
): StorageHarness {
  const faults = new Faults(isJumbled ? seededRandom(5) : null);
  const open = async (id: GroupId): Promise<Storage> => new RecordStorage(new FaultyRecords(await records(id), faults));
  return {
    open: () => open(group),
    openOther: () => open(otherGroup),
    faults: ['no-room', 'failed-before', 'failed-after'],
    fail: (fault) => (faults.next = fault),
    dispose,
  };
}
