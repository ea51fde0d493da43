/** A `Person`'s browser. It adds to `Browser` what the voter policy and `signOut` need of the browser platform. */
import { serveCommitRequests } from '../../../src/browser/commit-requests.ts';
import { SignOutListener } from '../../../src/browser/sign-out-listener.ts';
import { Host, type HostDeps } from '../../../src/host/host.ts';
import type { HostKeys } from '../../../src/identity/host-keys.ts';
import type { GroupId, HostId } from '../../../src/ids.ts';
import type { SharedDatabase } from '../../../src/storage/cross-tab-database.ts';
import type { GroupChange, GroupRecord } from '../../../src/storage/database.ts';
import { customDatabaseLock } from '../../../src/storage/indexeddb/database-names.ts';
import type { MemoryDatabase, MemoryStores } from '../../../src/storage/memory.ts';
import { RecordDatabase } from '../../../src/storage/record-storage.ts';
import type { RecordTables } from '../../../src/storage/record-tables.ts';
import type { WriteOptions } from '../../../src/storage/storage.ts';
import { Browser } from '../browser.ts';
import { exposePageGlobals } from '../world/globals.ts';
import { copyOf } from '../year/disk.ts';

export class Device extends Browser {
  isPhone = false;
  isHidden = false;
  /** Whether its page has `storage: 'memory'`. */
  isInMemory = false;
  /** The disk as it was before the last deletion of a group. */
  beforeDeletion: MemoryStores | null = null;

  /** Opens the equivalent of its IndexedDB database. */
  openDisk(): RecordDatabase & SharedDatabase {
    return new DiskDatabase(this.openDatabase(), (group) => {
      if (this.stores.groups.has(group)) this.beforeDeletion = copyOf(this.stores);
    });
  }

  protected override createHost({ shared, ...deps }: HostDeps, locks: LockManager): Host {
    exposePageGlobals(locks);
    const database = this.isInMemory ? this.openDatabase() : this.openDisk();
    // As in a page with a custom database, which is how `signOut` gets this disk.
    const closed = Promise.withResolvers<void>();
    void locks.request(customDatabaseLock(database.host), () => closed.promise).catch(() => undefined);
    const stopServing = serveCommitRequests(database);
    const host = new Host({
      ...deps,
      database,
      ...(shared && !this.isInMemory && { shared: { ...shared, database } }),
      page: () => ({ isHidden: this.isHidden, isPhone: this.isPhone }),
      hasSignOut: true,
      release: () => {
        stopServing();
        signOuts.close();
        closed.resolve();
      },
    });
    const signOuts: SignOutListener = new SignOutListener(host, locks, null);
    return host;
  }
}

/** Wraps a `MemoryDatabase`, because `signOut` deletes a database of that class without its final check. */
class DiskDatabase extends RecordDatabase implements SharedDatabase {
  override readonly host: HostId;
  override readonly keys: HostKeys;
  readonly #contents: MemoryDatabase;
  readonly #beforeRemoval: (group: GroupId) => void;

  constructor(contents: MemoryDatabase, beforeRemoval: (group: GroupId) => void) {
    super();
    contents.durability = 'strict';
    this.host = contents.host;
    this.keys = contents.keys;
    this.#contents = contents;
    this.#beforeRemoval = beforeRemoval;
  }

  override listed(): Promise<ReadonlyMap<GroupId, GroupRecord>> {
    return this.#contents.listed();
  }

  override addGroup(record: GroupRecord): Promise<void> {
    return this.#contents.addGroup(record);
  }

  override updateGroup(group: GroupId, change: GroupChange, options?: WriteOptions): Promise<void> {
    return this.#contents.updateGroup(group, change, options);
  }

  override removeGroup(group: GroupId): Promise<void> {
    this.#beforeRemoval(group);
    return this.#contents.removeGroup(group);
  }

  override records(store: GroupId): RecordTables {
    return this.#contents.records(store);
  }

  override waiting(group: GroupId, store: GroupId): Promise<number> {
    return this.#contents.waiting(group, store);
  }

  outboxes(group: GroupId): Promise<readonly number[]> {
    return this.#contents.outboxes(group);
  }

  override close(): Promise<void> {
    return this.#contents.close();
  }
}
