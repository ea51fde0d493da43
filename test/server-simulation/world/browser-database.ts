/** The database of a simulated browser. A power cut loses the relaxed writes since the last synced one. */
import type { HostIdentity } from '../../../src/identity/host-keys.ts';
import type { GroupId } from '../../../src/ids.ts';
import type { GroupChange, GroupRecord } from '../../../src/storage/database.ts';
import { MemoryDatabase, type MemoryStores } from '../../../src/storage/memory.ts';
import type { RecordTables } from '../../../src/storage/record-tables.ts';
import type { WriteOptions } from '../../../src/storage/storage.ts';

type Table = Map<string, unknown>;

/** For each disk, the tables that have relaxed writes, and their contents at the last sync. */
const syncedContents = new WeakMap<MemoryStores, Map<Table, Table>>();

/** Reverts a disk to its last sync. No tab may be running on it. */
export function losePower(stores: MemoryStores): void {
  for (const [table, synced] of syncedContents.get(stores) ?? []) {
    table.clear();
    for (const [key, value] of synced) table.set(key, value);
  }
  syncedContents.delete(stores);
}

export class BrowserDatabase extends MemoryDatabase {
  readonly #stores: MemoryStores;

  constructor(identity: HostIdentity, stores: MemoryStores) {
    super(identity, stores);
    this.#stores = stores;
  }

  #sync(): void {
    syncedContents.delete(this.#stores);
  }

  #beforeWrite(table: Table, options?: WriteOptions): void {
    if (options?.isRelaxed !== true) {
      this.#sync();
      return;
    }
    const synced = syncedContents.get(this.#stores) ?? new Map<Table, Table>();
    if (!synced.has(table)) synced.set(table, new Map(table));
    syncedContents.set(this.#stores, synced);
  }

  override addGroup(record: GroupRecord): Promise<void> {
    this.#sync();
    return super.addGroup(record);
  }

  override updateGroup(group: GroupId, change: GroupChange, options?: WriteOptions): Promise<void> {
    this.#beforeWrite(this.#stores.groups, options);
    return super.updateGroup(group, change);
  }

  override removeGroup(group: GroupId): Promise<void> {
    this.#sync();
    return super.removeGroup(group);
  }

  override records(store: GroupId): RecordTables {
    const records = super.records(store);
    const disk = this.#stores.disks.get(store);
    const claim = records.claim.bind(records);
    const commit = records.commit.bind(records);
    records.claim = (fence) => {
      this.#sync();
      return claim(fence);
    };
    records.commit = (changes, options) => {
      if (disk !== undefined) this.#beforeWrite(disk.records, options);
      return commit(changes);
    };
    return records;
  }
}
