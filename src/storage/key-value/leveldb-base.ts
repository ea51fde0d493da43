/**
 * A host's database on any ordered key-value store: its key, its group records, and a store for each group. It imports
 * neither a file system nor a native module, so it also runs at the edge. `leveldb.ts` opens it on a directory.
 */
import type { FieldReader } from '../../encoding/field-reader.ts';
import { RaftError } from '../../errors.ts';
import { type HostIdentity, type HostKeys, identityOf, type KeyBytes, makeKeyBytes } from '../../identity/host-keys.ts';
import { validateGroupId, type GroupId, type HostId } from '../../ids.ts';
import { equalBytes } from '../../realms.ts';
import { validateGroupRecord, type GroupChange, type GroupRecord } from '../database.ts';
import { orderedTables, singleTables } from '../record-tables.ts';
import { inspectDatabase, type StoreReport } from '../inspection.ts';
import {
  type BatchEnd,
  formatKey,
  groupKey,
  groupOf,
  groupsRange,
  hostKey,
  inLevelDb,
  levelDbError,
  LevelRecords,
  noteKey,
  orderedRange,
  Ownership,
  singleKey,
} from './leveldb-records.ts';
import { type Level, LevelConnection, type LevelOperation } from './leveldb-connection.ts';
import { moveIn } from './moved-marker.ts';
import { corruptGroupError, RecordDatabase } from '../record-storage.ts';
import { formatVersion, decodeRecord, encodeRecord, versionOf } from '../record-format.ts';
import { encodeGroup, readGroup } from './leveldb-group-record.ts';
import { callOptions, flag } from '../../arguments.ts';
import { gzip } from '../../encoding/gzip.ts';
import type { CompressionOption } from '../compressed-backup.ts';
import type { KnownDurability, WriteOptions } from '../storage.ts';
import { exportGroup } from '../write-backup.ts';

/** Notes to write. A null text deletes its note. */
export type Notes = readonly (readonly [key: string, text: string | null])[];

const noteOperations = (notes: Notes): LevelOperation[] =>
  notes.map(([key, text]) =>
    text === null
      ? { type: 'del', key: noteKey(key) }
      : { type: 'put', key: noteKey(key), value: new TextEncoder().encode(text) },
  );

/** A host's persistent data in the LevelDB format: its identity and the stores of all its groups. */
export class BaseLevelDatabase extends RecordDatabase implements AsyncDisposable {
  override readonly host: HostId;
  override readonly keys: HostKeys;
  /** Called after `updateGroup` has stored a change. @internal */
  onGroupUpdated: (group: GroupId, change: GroupChange) => void = () => undefined;
  /** The fields of a group's record that every load derives again. Their updates are postponed. @internal */
  derivedFields: readonly (keyof GroupChange)[] = [];
  readonly #connection: LevelConnection;
  readonly #durability: KnownDurability;
  readonly #ownerships: Map<GroupId, Ownership> = new Map();
  /** The unfinished `updateGroup` calls, oldest first. A host does not await the one that sets `usedAt`. */
  readonly #updates = new Map<Promise<void>, { readonly group: GroupId; readonly change: GroupChange }>();

  /** @internal */
  constructor(connection: LevelConnection, { host, keys }: HostIdentity, durability: KnownDurability) {
    super();
    this.#connection = connection;
    this.host = host;
    this.keys = keys;
    this.#durability = durability;
  }

  /**
   * Opens a database on any ordered key-value store that implements `Level`.
   * @param open opens the store; called again after a failed write
   * @param name identifies the database in error messages
   * @internal
   */
  static async openWith(
    open: () => Promise<Level>,
    name: string,
    durability: KnownDurability = 'strict',
  ): Promise<BaseLevelDatabase> {
    let opened: Level | null = null;
    try {
      opened = await open();
      const identity = await loadIdentity(opened, await checkFormat(opened));
      return new this(new LevelConnection(open, opened), identity, durability);
    } catch (cause) {
      await opened?.close();
      throw levelDbError(`opening the database ${name}`, cause);
    }
  }

  /** The underlying key-value store, in which a server also stores the databases of its names. @internal */
  get connection(): LevelConnection {
    return this.#connection;
  }

  /** Why writes are stalled; null if they are not. @internal */
  get problem(): string | null {
    return this.#connection.problem;
  }

  /** The number of synced writes since the database was opened. Concurrent writes share one. @internal */
  get syncs(): number {
    return this.#connection.syncs;
  }

  override listed(): Promise<ReadonlyMap<GroupId, GroupRecord | RaftError>> {
    return inLevelDb('reading the list of groups', async () => {
      const updates = [...this.#updates.values()];
      const records = await this.#connection.read((level) => level.iterator(groupsRange).all());
      const listed = new Map(records.map(([key, record]) => [groupOf(key), readListed(groupOf(key), record)]));
      // Include a `usedAt` update that is still being written, or `forgetUnused` would delete a group that was just
      // opened. Waiting for the write instead would block while the disk is full.
      for (const { group, change } of updates) {
        const record = listed.get(group);
        if (change.usedAt === undefined || record === undefined || record instanceof RaftError) continue;
        listed.set(group, { ...record, usedAt: change.usedAt });
      }
      return listed;
    });
  }

  /** Returns a group's record without reading those of other groups, or null if the group is not stored. */
  override async group(group: GroupId): Promise<GroupRecord | null> {
    validateGroupId(group, 'group');
    const record = await inLevelDb(`reading the record of group ${group}`, () =>
      this.#connection.read((level) => level.get(groupKey(group))),
    );
    const read = record === undefined ? null : readListed(group, record);
    if (read instanceof RaftError) throw read;
    return read;
  }

  /** Returns the ids of all stored groups, including those whose record is corrupt. @internal */
  async groupIds(): Promise<readonly GroupId[]> {
    return inLevelDb('reading the list of groups', async () => {
      const keys = await this.#connection.read((level) => level.keys(groupsRange).all());
      return keys.map(groupOf);
    });
  }

  /** Returns the names of all stores, whether or not a record names them. It reads one key of each. @internal */
  storeIds(): Promise<readonly GroupId[]> {
    return inLevelDb('reading the list of stores', async () => {
      const stores: GroupId[] = [];
      // Every store has a hard state.
      for (let gte = 'hardStates!'; ;) {
        const [key] = await this.#connection.read((level) => level.keys({ gte, lt: 'hardStates!~', limit: 1 }).all());
        if (key === undefined) return stores;
        const store = key.slice(key.indexOf('!') + 1, key.lastIndexOf('!')) as GroupId;
        stores.push(store);
        gte = orderedRange('hardStates', store, 0, Number.POSITIVE_INFINITY).lt;
      }
    });
  }

  /** Returns whether anything has read or written a store since the database was opened. @internal */
  hasUsed(store: GroupId): boolean {
    return this.#ownerships.has(store);
  }

  override async addGroup(record: GroupRecord): Promise<void> {
    validateGroupRecord(record, 'record');
    await inLevelDb(`storing the group ${record.group}`, async () => {
      if ((await this.#connection.read((level) => level.get(groupKey(record.group)))) !== undefined) {
        throw new RaftError('STORAGE_FAILED', `group ${record.group} is already stored`);
      }
      await this.#putGroup(record, this.#ownership(record.group).batchEnd === 'updated');
    });
  }

  override async updateGroup(group: GroupId, change: GroupChange, options?: WriteOptions): Promise<void> {
    validateGroupId(group, 'group');
    // Serialize updates, because each one reads and rewrites the whole record.
    const { queue } = this.#ownership(group);
    const update = inLevelDb(`updating the record of group ${group}`, () =>
      queue.run(async () => {
        const record = await this.group(group);
        if (record !== null) await this.#putGroup({ ...record, ...change }, this.#isDerived(record, change), options);
      }),
    );
    this.#updates.set(update, { group, change });
    try {
      await update;
    } finally {
      this.#updates.delete(update);
    }
    this.onGroupUpdated(group, change);
  }

  /** Returns whether an update changes nothing but `derivedFields`. */
  #isDerived(record: GroupRecord, change: GroupChange): boolean {
    if (this.derivedFields.length === 0) return false;
    const others = Object.entries(change).filter(([field]) => !this.derivedFields.includes(field as keyof GroupChange));
    const before = encodeGroup(record);
    const after = encodeGroup({ ...record, ...Object.fromEntries(others) });
    return equalBytes(before, after);
  }

  #putGroup(record: GroupRecord, isPostponed: boolean, options?: WriteOptions): Promise<void> {
    if (!isPostponed) this.#ownership(record.group).batchEnd = null;
    return this.#write(
      [{ type: 'put', key: groupKey(record.group), value: encodeGroup(record) }],
      isPostponed,
      options,
    );
  }

  #write(operations: readonly LevelOperation[], isPostponed: boolean, options?: WriteOptions): Promise<void> {
    if (!isPostponed) return this.#connection.write(operations, options?.isRelaxed !== true);
    this.#connection.postpone(operations);
    return Promise.resolve();
  }

  /**
   * Postpones the writes of a group while `action` stores or loads its member, until its record is added or updated.
   * A member updates its record before it sends anything (I1). No other member of the group may be running.
   * @internal
   */
  async inOneBatch<Result>(group: GroupId, end: BatchEnd, action: () => Promise<Result>): Promise<Result> {
    const ownership = this.#ownership(group);
    ownership.batchEnd = end;
    try {
      return await action();
    } finally {
      ownership.batchEnd = null;
    }
  }

  override async removeGroup(group: GroupId): Promise<void> {
    validateGroupId(group, 'group');
    await this.#remove(group, 'with-record');
  }

  /** Does what `removeGroup` does, and writes notes in the same batch. @internal */
  removeWithNotes(group: GroupId, notes: Notes): Promise<void> {
    return this.#remove(group, 'with-record', notes);
  }

  /** @internal */
  removeStore(store: GroupId): Promise<void> {
    return this.#remove(store, 'store-only');
  }

  async #remove(group: GroupId, scope: 'with-record' | 'store-only', notes: Notes = []): Promise<void> {
    const ownership = this.#ownership(group);
    await inLevelDb(`deleting group ${group}`, () =>
      ownership.queue.run(async () => {
        const keys: string[] = [];
        for (const table of orderedTables) {
          const range = orderedRange(table, group, 0, Number.POSITIVE_INFINITY);
          for (const key of await this.#connection.read((level) => level.keys(range).all())) keys.push(key);
        }
        if (scope === 'with-record') keys.push(groupKey(group));
        // Every store has a hard state, so this one is already gone.
        if (keys.length === 0) return;
        keys.push(...singleTables.map((table) => singleKey(table, group)));
        const deletions = keys.map((key): LevelOperation => ({ type: 'del', key }));
        await this.#write([...deletions, ...noteOperations(notes)], ownership.batchEnd !== null);
        ownership.claim(null);
      }),
    );
  }

  override records(group: GroupId): LevelRecords {
    return new LevelRecords(this.#connection, group, this.#ownership(group), this.#durability);
  }

  /**
   * Returns the approximate size of a store on disk, in bytes. The most recent writes may not be included.
   * @param store the store's name; see `storeOf`
   * @internal
   */
  async size(store: GroupId): Promise<number> {
    const sizes = orderedTables.map((table) => {
      const { gte, lt } = orderedRange(table, store, 0, Number.POSITIVE_INFINITY);
      return inLevelDb(`measuring the store of group ${store}`, () =>
        this.#connection.read((level) => level.approximateSize(gte, lt)),
      );
    });
    return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
  }

  /** Reads the host's key pair, for a backup. @internal */
  async hostKey(): Promise<KeyBytes> {
    const record = await inLevelDb('reading the host key', () => this.#connection.read((level) => level.get(hostKey)));
    return decodeRecord('the host key', record, readKeys);
  }

  /**
   * Replaces the host's key pair and id. The caller must ensure that the database has no members and no open host.
   * @internal
   */
  async replaceHostKey(bytes: KeyBytes): Promise<void> {
    const identity = await identityOf(bytes);
    const value = encodeRecord([bytes.privateKey, bytes.publicKey]);
    await inLevelDb('storing the host key', () => this.#connection.write([{ type: 'put', key: hostKey, value }]));
    Object.assign(this, identity);
  }

  /** Reads a note: a string that the program stores under its own key, outside any group. Null if absent. @internal */
  async note(key: string): Promise<string | null> {
    const text = await inLevelDb('reading a note', () => this.#connection.read((level) => level.get(noteKey(key))));
    return text === undefined ? null : new TextDecoder().decode(text);
  }

  /** Returns all notes whose key starts with `prefix`. @internal */
  async notes(prefix: string): Promise<readonly (readonly [key: string, text: string])[]> {
    const range = { gte: noteKey(prefix), lt: noteKey(`${prefix}~`) };
    const notes = await inLevelDb('reading notes', () => this.#connection.read((level) => level.iterator(range).all()));
    return notes.map(([key, text]) => [key.slice(noteKey('').length), new TextDecoder().decode(text)]);
  }

  /**
   * Writes several notes atomically.
   * @param isPostponed see `LevelConnection.postpone`
   * @internal
   */
  async writeNotes(notes: Notes, isPostponed = false): Promise<void> {
    await inLevelDb('writing notes', () => this.#write(noteOperations(notes), isPostponed));
  }

  /** Describes every store in the database and verifies its checksums. */
  inspect(): Promise<StoreReport[]> {
    return inspectDatabase(this);
  }

  /**
   * Exports a group's store as a backup file, yielded in chunks.
   * @param options a number is ignored, so that the bound method can be passed to `map`
   * @throws RaftError NO_SUCH_GROUP, STORAGE_FAILED, STORAGE_CORRUPT
   */
  async *export(group: GroupId, options: CompressionOption | number = {}): AsyncGenerator<Uint8Array> {
    const { compression } = callOptions<CompressionOption>({ compression: flag })(
      typeof options === 'number' ? {} : options,
    );
    yield* compression === true ? gzip(exportGroup(this, group)) : exportGroup(this, group);
  }

  #ownership(group: GroupId): Ownership {
    const known = this.#ownerships.get(group) ?? new Ownership();
    this.#ownerships.set(group, known);
    return known;
  }

  override async close(): Promise<void> {
    const updated = Promise.allSettled(this.#updates.keys());
    await this.#connection.close(Promise.all([this.flush(), updated]).then(() => undefined));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * Verifies the marker that identifies a Flotilla database. If the database is empty, returns the write that adds it.
 * @throws RaftError STORAGE_CORRUPT if the database belongs to another program or was written by a newer version;
 *   STORAGE_LOST if its data has been moved
 */
async function checkFormat(level: Level): Promise<LevelOperation[]> {
  const record = await level.get(formatKey);
  if (record === undefined) {
    const [first] = await level.keys({ limit: 1 }).all();
    if (first !== undefined)
      throw new RaftError('STORAGE_CORRUPT', 'this is not a Flotilla database, or its format marker is missing');
    return [{ type: 'put', key: formatKey, value: encodeRecord([]) }];
  }
  const move = moveIn(record);
  if (move !== null) {
    const remedy = 'start the server with --postgres, or with `store: postgres(pool)`';
    throw new RaftError('STORAGE_LOST', `this directory has been moved to ${move.destination}: ${remedy}`);
  }
  decodeRecord("the database's format marker", record, (fields) => fields.rest());
  // Upgrade the marker, so that older code refuses a database whose records it would not understand.
  if (versionOf(record) < formatVersion) await level.put(formatKey, encodeRecord([]), { sync: true });
  return [];
}

/** Reads the host key, or stores a new one together with `marker`. */
async function loadIdentity(level: Level, marker: readonly LevelOperation[]): Promise<HostIdentity> {
  const record = await level.get(hostKey);
  if (record !== undefined) {
    const bytes = decodeRecord('the host key', record, readKeys);
    return identityOf(bytes).catch((cause: unknown) => {
      throw new RaftError('STORAGE_CORRUPT', 'the stored host key is invalid; start with an empty directory', {
        cause,
      });
    });
  }
  const bytes = await makeKeyBytes();
  const value = encodeRecord([bytes.privateKey, bytes.publicKey]);
  await level.batch([...marker, { type: 'put', key: hostKey, value }], { sync: true });
  return identityOf(bytes);
}

function readKeys(fields: FieldReader): KeyBytes {
  return { privateKey: fields.bytes().slice(), publicKey: fields.bytes().slice() };
}

/** Decodes a stored group record. Returns the record, or an error that describes the corruption. */
function readListed(group: GroupId, bytes: Uint8Array): GroupRecord | RaftError {
  try {
    const record = decodeRecord(`the record of group ${group}`, bytes, readGroup);
    return record.group === group ? record : corruptGroupError(group);
  } catch (cause) {
    return levelDbError(`reading the record of group ${group}`, cause);
  }
}
