/**
 * A host's database in IndexedDB: its key, its groups, and a store for each. Opened by `browser/browser-host.ts`.
 *
 * Every transaction makes all of its requests at once, and is committed explicitly, for the reason that
 * `indexeddb-records.ts` gives. So a changed field of a group's record lies beside the record, which needs no reading.
 */
import { unwrap } from 'idb';
import { RaftError } from '../errors.ts';
import { type HostIdentity, hostIdOfKey, type HostKeys, isKeyPair, makeIdentity } from '../identity/host-keys.ts';
import { type GroupId, type HostId, isGroupId, isMemberId } from '../ids.ts';
import type { GroupChange, GroupRecord } from './database.ts';
import { orderedTables, singleTables } from './record-tables.ts';
import { IndexedDbConnection, isTaken, type OpenDatabase, readAtOnce, writeAtOnce } from './indexeddb-connection.ts';
import { acceptedDurability, IndexedDbRecords } from './indexeddb-records.ts';
import { encodeClaim } from './record-format.ts';
import { damagedGroup, RecordDatabase } from './record-storage.ts';
import { outboxNumbers, type SharedDatabase } from './cross-tab-database.ts';
import type { Durability } from './storage.ts';

export interface IndexedDbOptions {
  /**
   * `strict` (the default): a completed write survives a power cut. `relaxed`: it survives a crash of the tab or the
   * browser only, and costs less.
   */
  readonly durability?: 'strict' | 'relaxed';
  /** Whether a database that is not there is refused, instead of being made. False by default. */
  readonly mustExist?: boolean;
}

/** The latest `close` of each database in this page. `open` waits for it, so that it reads the last writes. */
const closing = new Map<string, Promise<unknown>>();

export class IndexedDbDatabase extends RecordDatabase implements SharedDatabase {
  override readonly host: HostId;
  override readonly keys: HostKeys;
  /** See `acceptedDurability`. */
  readonly durability: Durability;
  readonly #name: string;
  readonly #connection: IndexedDbConnection;
  readonly #asked: 'strict' | 'relaxed';

  private constructor(
    name: string,
    connection: IndexedDbConnection,
    { host, keys }: HostIdentity,
    asked: 'strict' | 'relaxed',
    durability: Durability,
  ) {
    super();
    this.#name = name;
    this.#connection = connection;
    this.host = host;
    this.keys = keys;
    this.#asked = asked;
    this.durability = durability;
  }

  /**
   * Opens a database, making it first if need be, and the host with it.
   * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, STORAGE_LOST when it must exist and does not, STORAGE_IN_USE
   * when a tab with older code does not let go of it, NOT_SUPPORTED where no keys can be made or stored, QUOTA_EXCEEDED
   */
  static async open(
    name: string,
    { durability = 'strict', mustExist = false }: IndexedDbOptions = {},
  ): Promise<IndexedDbDatabase> {
    await closing.get(name);
    const connection = await IndexedDbConnection.open(name, { mayCreate: !mustExist });
    try {
      const what = `opening the database ${name}`;
      const identity = (await readIdentity(connection, what)) ?? (await storeIdentity(connection, what));
      const given = await connection.use(what, (database) => Promise.resolve(durabilityOf(database, durability)));
      return new IndexedDbDatabase(name, connection, identity, durability, given);
    } catch (cause) {
      await connection.close();
      throw cause;
    }
  }

  override async listed(): Promise<ReadonlyMap<GroupId, GroupRecord | RaftError>> {
    const [keys, values] = await this.#connection.use('reading the list of groups', (database) =>
      readAtOnce(database, 'groups', (store) => Promise.all([store.getAllKeys(), store.getAll()])),
    );
    const records = new Map<GroupId, unknown>();
    keys.forEach((key, i) => {
      if (!Array.isArray(key)) {
        records.set(key, values[i]);
        return;
      }
      // A string is less than any array, so the groups come first. A change may have come too late for its group.
      const [group, field] = key;
      const record = records.get(group);
      if (record !== undefined) records.set(group, { ...(record as GroupRecord), [field]: values[i] });
    });
    return new Map([...records].map(([group, record]) => [group, readListed(group, record)]));
  }

  override async addGroup(record: GroupRecord): Promise<void> {
    const { group, member } = record;
    let attempts = 0;
    await this.#connection.use(`storing the group ${group}`, async (database) => {
      attempts++;
      try {
        await writeAtOnce(database, ['groups'], (transaction) => {
          const groups = transaction.objectStore('groups');
          groups.add(record, group);
          groups.delete(changesOf(group));
        });
      } catch (error) {
        if (!isTaken(error)) throw error;
        // The connection may have been lost after the first attempt had been committed.
        const known = attempts === 1 ? undefined : (await this.listed()).get(group);
        if (known === undefined || known instanceof RaftError || known.member !== member) {
          throw new RaftError('STORAGE_FAILED', `group ${group} is stored already`);
        }
      }
    });
  }

  override async updateGroup(group: GroupId, change: GroupChange): Promise<void> {
    await this.#connection.use(`storing where group ${group} meets`, (database) =>
      writeAtOnce(database, ['groups'], (transaction) => {
        const groups = transaction.objectStore('groups');
        for (const [field, value] of Object.entries(change)) groups.put(value, [group, field]);
      }),
    );
  }

  override removeGroup(group: GroupId): Promise<void> {
    return this.#connection.use(`forgetting the group ${group}`, async (database) => {
      while (!(await removeAll(database, group)));
    });
  }

  override async waiting(group: GroupId, store: GroupId): Promise<number> {
    const own = IDBKeyRange.bound([store], [store, []]);
    const counts = await this.#connection.use('counting commands', (database) =>
      readAtOnce(database, 'commands', (commands) =>
        Promise.all([commands.count(own), commands.count(outboxesOf(group))]),
      ),
    );
    return counts[0] + counts[1];
  }

  async outboxes(group: GroupId): Promise<readonly number[]> {
    const keys = await this.#connection.use('looking for outboxes', (database) =>
      readAtOnce(database, 'commands', (commands) => commands.getAllKeys(outboxesOf(group))),
    );
    return outboxNumbers(group, [...new Set(keys.map(([store]) => store))]);
  }

  override records(group: GroupId): IndexedDbRecords {
    return new IndexedDbRecords(this.#connection, group, this.#asked);
  }

  override close(): Promise<void> {
    const closed = this.flush().then(() => this.#connection.close());
    closing.set(this.#name, closed);
    return closed;
  }
}

/** What a transaction gets that asks for this durability. It makes no request, and ends at once. */
function durabilityOf(database: OpenDatabase, durability: 'strict' | 'relaxed'): Durability {
  const transaction = unwrap(database).transaction(['host'], 'readwrite', { durability });
  transaction.commit();
  return acceptedDurability(transaction.durability);
}

/** The keys of all commands in the outboxes of tabs: see `outboxStore`. */
const outboxesOf = (group: GroupId): IDBKeyRange => IDBKeyRange.bound([`${group}.`], [`${group}/`]);

/** The record of a group, or the error that says why it is damaged. */
function readListed(group: GroupId, stored: unknown): GroupRecord | RaftError {
  const record = stored as GroupRecord | undefined;
  const isWhole = isGroupId(group) && record?.group === group && isMemberId(record.member);
  return isWhole ? record : damagedGroup(group);
}

/** The keys of all changed fields of a group's record. */
const changesOf = (group: GroupId): IDBKeyRange => IDBKeyRange.bound([group], [group, []]);

/**
 * Deletes the record and the store of a group, and claims the store: each earlier owner that still writes finds its
 * next number taken. Returns false, and does nothing, if one has written meanwhile.
 */
async function removeAll(database: OpenDatabase, group: GroupId): Promise<boolean> {
  const all = IDBKeyRange.bound([group], [group, []]);
  const taken = await readAtOnce(database, 'hardStates', (store) => store.getAllKeys(all));
  const next: [GroupId, number] = [group, (taken.at(-1)?.[1] ?? 0) + 1];
  const single = ['groups', ...singleTables] as const;
  try {
    await writeAtOnce(database, [...single, ...orderedTables], (transaction) => {
      const hardStates = transaction.objectStore('hardStates');
      hardStates.add(encodeClaim(), next);
      // A store that had no owner needs no claim.
      if (taken.length === 0) hardStates.delete(next);
      for (const key of taken) hardStates.put(encodeClaim(), key);
      transaction.objectStore('groups').delete(changesOf(group));
      for (const table of single) transaction.objectStore(table).delete(group);
      for (const table of orderedTables) if (table !== 'hardStates') transaction.objectStore(table).delete(all);
    });
    return true;
  } catch (error) {
    if (isTaken(error)) return false;
    throw error;
  }
}

/** Firefox 129 to 135, and private windows and the lockdown mode of Safari, make such keys and cannot store them. */
const storesNoKeys = (cause?: unknown): RaftError =>
  new RaftError(
    'NOT_SUPPORTED',
    'this browser cannot store keys, so the group is lost when the page closes: update it, or leave private mode',
    { cause },
  );

/** Null in a new database. */
async function readIdentity(connection: IndexedDbConnection, what: string): Promise<HostIdentity | null> {
  const [host, keys] = await connection.use(what, (database) =>
    readAtOnce(database, 'host', (store) => Promise.all([store.get('id'), store.get('keys')])),
  );
  if (keys === undefined) return null;
  // What a browser stored and cannot read again.
  if (keys === null) throw storesNoKeys();
  if (!isKeyPair(keys) || host !== (await hostIdOfKey(keys.publicKey))) {
    throw new RaftError('STORAGE_CORRUPT', 'the stored host keys do not match the host id; delete the database');
  }
  return { host: host as HostId, keys };
}

/** Makes an identity. Gives the one that is there, if another tab was faster. */
async function storeIdentity(connection: IndexedDbConnection, what: string): Promise<HostIdentity> {
  const made = await makeIdentity();
  await connection.use(what, async (database) => {
    try {
      await writeAtOnce(database, ['host'], (transaction) => {
        const host = transaction.objectStore('host');
        host.add(made.host, 'id');
        host.add(made.keys, 'keys');
      });
    } catch (error) {
      if (error instanceof DOMException && error.name === 'DataCloneError') throw storesNoKeys(error);
      if (!isTaken(error)) throw error;
    }
  });
  return (await readIdentity(connection, what)) ?? made;
}
