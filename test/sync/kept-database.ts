/** A database in memory that has a `KeptTable`, as IndexedDB does, for `TestBrowser.openOn`. Its commits can fail. */
import { RaftError } from '../../src/errors.ts';
import type { HostIdentity } from '../../src/identity/host-keys.ts';
import type { GroupId } from '../../src/ids.ts';
import type { KeptRow, KeptTable, KeptWrite } from '../../src/storage/kept-table.ts';
import { MemoryDatabase, MemoryStores } from '../../src/storage/memory.ts';
import type { RecordTables } from '../../src/storage/record-tables.ts';
import type { Durability } from '../../src/storage/storage.ts';

interface GroupRows {
  readonly rows: Map<string, KeptRow>;
  readonly taken: Set<string>;
}

type CommitHook = (writes: readonly KeptWrite[]) => Promise<void> | void;

/** Databases on the same stores share their rows too. */
const rowsOfStores = new WeakMap<MemoryStores, Map<GroupId, GroupRows>>();

export class KeptDatabase extends MemoryDatabase {
  override durability: Durability = 'strict';
  /** Runs before each commit that has kept writes. It can delay the commit, or throw to refuse it. */
  beforeCommit: CommitHook | null = null;
  /** Runs after such a commit. If it throws, the writer never learns of its success, as in a crash. */
  afterCommit: CommitHook | null = null;
  readonly #groups: Map<GroupId, GroupRows>;
  #lastCommit: Promise<unknown> = Promise.resolve();

  readonly kept: KeptTable = {
    read: async (group) => {
      await this.#lastCommit;
      const { rows, taken } = this.#of(group);
      const sorted = [...rows.values()].sort((one, other) => (one.id < other.id ? -1 : 1));
      return { rows: structuredClone(sorted), taken: [...taken] };
    },
    write: (writes) => this.#commit(writes),
  };

  constructor(identity: HostIdentity, stores: MemoryStores = new MemoryStores()) {
    super(identity, stores);
    this.#groups = rowsOfStores.get(stores) ?? new Map<GroupId, GroupRows>();
    rowsOfStores.set(stores, this.#groups);
  }

  override records(store: GroupId): RecordTables {
    const records = super.records(store);
    const commit = records.commit.bind(records);
    records.commit = async (changes, options) => {
      const writes = options?.kept ?? [];
      if (writes.length === 0) await commit(changes);
      else if (!(await this.#commit(writes, () => commit(changes)))) {
        throw new RaftError('STORAGE_LOST', 'another tab has taken the row');
      }
    };
    return records;
  }

  removeKept(group: GroupId): Promise<void> {
    this.#of(group).rows.clear();
    return Promise.resolve();
  }

  override removeGroup(group: GroupId): Promise<void> {
    this.#groups.delete(group);
    return super.removeGroup(group);
  }

  async #commit(writes: readonly KeptWrite[], commitRecords?: () => Promise<void>): Promise<boolean> {
    await this.beforeCommit?.(writes);
    const commit = this.#lastCommit.then(async () => {
      if (writes.some((write) => 'take' in write && this.#of(write.group).taken.has(write.take))) return false;
      await commitRecords?.();
      for (const write of writes) this.#apply(write);
      return true;
    });
    this.#lastCommit = commit.catch(() => undefined);
    if (!(await commit)) return false;
    await this.afterCommit?.(writes);
    return true;
  }

  #apply(write: KeptWrite): void {
    const { rows, taken } = this.#of(write.group);
    if ('put' in write) rows.set(write.put.id, structuredClone(write.put));
    else {
      rows.delete(write.take);
      taken.add(write.take);
    }
  }

  #of(group: GroupId): GroupRows {
    const found = this.#groups.get(group) ?? { rows: new Map(), taken: new Set() };
    this.#groups.set(group, found);
    return found;
  }
}
