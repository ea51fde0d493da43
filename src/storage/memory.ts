/** An in-memory database. It backs `storage: 'memory'`, which persists nothing. */
import { type HostIdentity, type HostKeys, makeIdentity } from '../identity/host-keys.ts';
import { RaftError } from '../errors.ts';
import type { GroupId, HostId } from '../ids.ts';
import { outboxNumbers, type SharedDatabase } from './cross-tab-database.ts';
import type { GroupChange, GroupRecord } from './database.ts';
import type { FormerServer, GroupIdentities } from './group-identities.ts';
import { MemoryRecords, MemoryTables } from './memory-records.ts';
import { RecordDatabase } from './record-storage.ts';
import type { RecordTables } from './record-tables.ts';
import type { Durability, WriteOptions } from './storage.ts';

/** The contents of a `MemoryDatabase`. They can outlive it, and be shared between several instances. */
export class MemoryStores {
  readonly groups: Map<GroupId, GroupRecord> = new Map();
  readonly disks: Map<GroupId, MemoryTables> = new Map();
  /** The identities that sign-outs have created, oldest first. @internal */
  readonly identities: { readonly group: GroupId; readonly identity: HostIdentity }[] = [];
  /** The traces of deleted copies. @internal */
  readonly traces: Map<GroupId, FormerServer> = new Map();
}

export class MemoryDatabase extends RecordDatabase implements SharedDatabase {
  override readonly host: HostId;
  override readonly keys: HostKeys;
  readonly #stores: MemoryStores;
  /** Why data is not persisted, worded for end users; null if memory storage was chosen deliberately. */
  problem: string | null = null;
  /** The durability that the stores report. Tests override it to simulate a disk. */
  durability: Durability = 'memory';
  /** @internal */
  readonly groupIdentities: GroupIdentities = {
    current: (id) => Promise.resolve(this.#stores.identities.findLast(({ group }) => group === id)?.identity ?? this),
    find: (host) =>
      Promise.resolve(this.#stores.identities.find(({ identity }) => identity.host === host)?.identity ?? null),
    removeAndRenew: async (group) => {
      await this.#renew(group);
      await this.removeGroup(group);
    },
    removeAndTrace: (group, server) => {
      this.#stores.traces.set(group, server);
      return this.removeGroup(group);
    },
    renewDeleted: async (isCovered) => {
      const { traces, groups } = this.#stores;
      for (const [group, server] of traces) if (isCovered(server) && !groups.has(group)) await this.#renew(group);
    },
  };

  /** @param stores the contents to use; pass the same object to several databases to simulate tabs that share a disk */
  constructor({ host, keys }: HostIdentity, stores: MemoryStores = new MemoryStores()) {
    super();
    this.host = host;
    this.keys = keys;
    this.#stores = stores;
  }

  async #renew(group: GroupId): Promise<void> {
    this.#stores.identities.push({ group, identity: await makeIdentity() });
    this.#stores.traces.delete(group);
  }

  override listed(): Promise<ReadonlyMap<GroupId, GroupRecord>> {
    return Promise.resolve(new Map(this.#stores.groups));
  }

  override addGroup(record: GroupRecord): Promise<void> {
    const { groups } = this.#stores;
    if (groups.has(record.group)) {
      return Promise.reject(new RaftError('STORAGE_FAILED', `group ${record.group} is already stored`));
    }
    groups.set(record.group, record);
    return Promise.resolve();
  }

  override updateGroup(group: GroupId, change: GroupChange, _options?: WriteOptions): Promise<void> {
    const { groups } = this.#stores;
    const record = groups.get(group);
    if (record !== undefined) groups.set(group, { ...record, ...change });
    return Promise.resolve();
  }

  override removeGroup(group: GroupId): Promise<void> {
    this.#stores.groups.delete(group);
    return this.removeStore(group);
  }

  /** @internal */
  removeStore(store: GroupId): Promise<void> {
    const { disks } = this.#stores;
    // Revoke ownership, so that further writes by a member that still has the store open fail.
    const disk = disks.get(store);
    if (disk !== undefined) disk.owner = null;
    disks.delete(store);
    return Promise.resolve();
  }

  /** @internal */
  storeIds(): Promise<readonly GroupId[]> {
    return Promise.resolve([...this.#stores.disks].flatMap(([store, { records }]) => (records.size > 0 ? store : [])));
  }

  override records(store: GroupId): RecordTables {
    const { disks } = this.#stores;
    const disk = disks.get(store) ?? new MemoryTables();
    disks.set(store, disk);
    return new MemoryRecords(disk, this.durability, this.problem);
  }

  override waiting(group: GroupId, store: GroupId): Promise<number> {
    const stores = [...this.#stores.disks].filter(([name]) => name === store || name.startsWith(`${group}.`));
    return Promise.resolve(stores.reduce((sum, [, disk]) => sum + disk.all('commands').length, 0));
  }

  outboxes(group: GroupId): Promise<readonly number[]> {
    const full = [...this.#stores.disks].filter(([, disk]) => disk.all('commands').length > 0);
    return Promise.resolve(
      outboxNumbers(
        group,
        full.map(([name]) => name),
      ),
    );
  }

  override close(): Promise<void> {
    // There are no resources to release.
    return Promise.resolve();
  }
}
