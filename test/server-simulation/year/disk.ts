/** Copies and searches the stores of a browser. */
import type { GroupId } from '../../../src/ids.ts';
import { storedIn } from '../../../src/storage/cross-tab-database.ts';
import { MemoryRecords, MemoryTables } from '../../../src/storage/memory-records.ts';
import { MemoryStores } from '../../../src/storage/memory.ts';

/** Matches a command. Commands are wrapped in angle brackets, so that they can be found in raw bytes. */
const written = /<[^<>]*>/g;

/** Clones the current content of the stores, as copying a browser profile would. */
export function copyOf({ groups, disks }: MemoryStores): MemoryStores {
  const copy = new MemoryStores();
  for (const [group, record] of groups) copy.groups.set(group, record);
  for (const [store, { records }] of disks) {
    const tables = new MemoryTables();
    for (const [key, record] of records) tables.records.set(key, record);
    copy.disks.set(store, tables);
  }
  return copy;
}

/**
 * Returns all commands that are in a disk's logs and snapshots at the time of the call.
 * @param only the groups to search; default: all
 */
export async function commandsOn(disk: MemoryStores, only?: readonly GroupId[]): Promise<readonly string[]> {
  const { groups, disks } = copyOf(disk);
  const stores = only?.map((group) => groups.get(group)?.store ?? group) ?? [...disks.keys()];
  const contents = await Promise.all(stores.flatMap((store) => disks.get(store) ?? []).map(bytesIn));
  const decoder = new TextDecoder('latin1');
  return contents.flat().flatMap((bytes) => decoder.decode(bytes).match(written) ?? []);
}

async function bytesIn(tables: MemoryTables): Promise<readonly Uint8Array[]> {
  const stored = await storedIn(new MemoryRecords(tables, 'strict'));
  if (stored === null) return [];
  const { entries, snapshot } = stored.state;
  return [...entries.map(({ data }) => data), await stored.read(0, snapshot?.bytes ?? 0)];
}
