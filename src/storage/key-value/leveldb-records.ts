/**
 * The records of one store in LevelDB, for `LevelDatabase`. Each commit is one atomic LevelDB batch: after a crash,
 * either the whole batch exists, or LevelDB discards a torn tail that was never acknowledged. Keys are strings in byte
 * order, so the numbers in them are padded to a fixed width.
 */
import { RaftError } from '../../errors.ts';
import type { GroupId } from '../../ids.ts';
import { isError } from '../../realms.ts';
import {
  type RecordChange,
  type ClaimedRecords,
  type OrderedTable,
  type RecordTables,
  type SingleTable,
  singleTables,
  type StoredRecords,
} from '../record-tables.ts';
import type { Durability, KnownDurability, WriteOptions } from '../storage.ts';
import { possiblyUnsynced, type RecordPut, UnsyncedRecords } from '../unsynced-records.ts';
import { SerialQueue } from '../../queue.ts';
import { isDiskFull, type LevelConnection, type LevelOperation } from './leveldb-connection.ts';

/** The write of a group's record that ends a batch: the one that adds the record, or the one that updates it. */
export type BatchEnd = 'added' | 'updated';

/**
 * Tracks which object in this process owns a store. LevelDB's file lock excludes other processes, so no other fencing
 * is needed.
 */
export class Ownership {
  /** Serializes the store's reads and commits. */
  readonly queue: SerialQueue = new SerialQueue();
  /** The write until which those of the store are postponed; null if they are not. See `inOneBatch`. */
  batchEnd: BatchEnd | null = null;
  /** Whether the store's last commit was relaxed. LevelDB syncs those of an earlier process when it opens. */
  hasUnsynced = false;
  #owner: unknown = null;

  claim(owner: unknown): void {
    this.#owner = owner;
  }

  /**
   * Verifies that `owner` still owns the store.
   * @throws RaftError STORAGE_LOST if it does not
   */
  check(owner: unknown): void {
    if (this.#owner === owner) return;
    throw new RaftError(
      'STORAGE_LOST',
      'this storage was reopened by another member, so this member can no longer write',
    );
  }
}

/** Returns a plain `Uint8Array` view of `value`, so that machines and tests never see a Node `Buffer`. */
function plain(value: Uint8Array | undefined): Uint8Array | undefined {
  return value === undefined ? undefined : new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
}

/** Runs an action, and converts any error to a `RaftError` whose message names the operation `what`. */
export async function inLevelDb<Result>(what: string, action: () => Promise<Result>): Promise<Result> {
  try {
    return await action();
  } catch (cause) {
    throw levelDbError(what, cause);
  }
}

export function levelDbError(what: string, cause: unknown): RaftError {
  if (cause instanceof RaftError) return cause;
  const reasons = [cause, isError(cause) ? cause.cause : undefined].filter((reason) => isError(reason));
  const codes = reasons.map((reason) => ('code' in reason ? reason.code : undefined));
  const text = reasons.map(({ message }) => message).join(': ');
  if (codes.includes('LEVEL_LOCKED')) {
    const why = text.includes('already held by process')
      ? 'this process already has the database open. Share a server through `getServer()`; in Vite, use `flotilla/vite`'
      : 'another process has the database open';
    return new RaftError('STORAGE_IN_USE', `${what} failed: ${why}`, { cause });
  }
  // A failure to open has the same code, but also has a `cause`.
  if (codes.includes('LEVEL_DATABASE_NOT_OPEN') && reasons.length === 1) {
    return new RaftError('CLOSED', `${what} failed: the database is closed; reopen it`, { cause });
  }
  if (codes.includes('LEVEL_CORRUPTION')) {
    return new RaftError(
      'STORAGE_CORRUPT',
      `${what} failed: ${text}; restore a backup, or rejoin the groups as new members`,
      { cause },
    );
  }
  if (isDiskFull(cause))
    return new RaftError('QUOTA_EXCEEDED', `${what} failed: the disk is full (${text})`, { cause });
  return new RaftError('STORAGE_FAILED', `${what} failed: ${text}`, { cause });
}

/** The records of one store in LevelDB. */
export class LevelRecords implements RecordTables {
  readonly #connection: LevelConnection;
  readonly #group: GroupId;
  readonly #ownership: Ownership;
  readonly #unsynced = new UnsyncedRecords();
  durability: Durability;

  constructor(connection: LevelConnection, group: GroupId, ownership: Ownership, durability: KnownDurability) {
    this.#connection = connection;
    this.#group = group;
    this.#ownership = ownership;
    this.durability = durability;
  }

  get problem(): string | null {
    return this.#connection.problem;
  }

  claim(claim: Uint8Array): Promise<ClaimedRecords> {
    return this.#do('reading the storage', async () => {
      this.#ownership.claim(this);
      const stored = await this.#readAll();
      const claimed = (stored.hardStates.at(-1)?.[0] ?? 0) + 1;
      const records = this.#ownership.hasUnsynced ? possiblyUnsynced(stored) : [];
      records.push({ table: 'hardStates', key: [claimed], bytes: claim });
      await this.#write(records.map((record) => this.#put(record)));
      this.#ownership.hasUnsynced = false;
      return { ...stored, claimed };
    });
  }

  read(): Promise<StoredRecords> {
    return this.#do('reading the storage', () => this.#readAll());
  }

  async #readAll(): Promise<StoredRecords> {
    const singles = singleTables.map((table) => singleKey(table, this.#group));
    const [start, snapshots] = (await this.#connection.read((level) => level.getMany(singles))).map(plain);
    return {
      start,
      snapshots,
      hardStates: await this.#all('hardStates'),
      entries: await this.#all('entries'),
      commands: await this.#all('commands'),
    };
  }

  async #all(table: OrderedTable): Promise<(readonly [number, unknown])[]> {
    const range = orderedRange(table, this.#group, 0, Number.POSITIVE_INFINITY);
    const records = await this.#connection.read((level) => level.iterator(range).all());
    return records.map(([key, value]) => [lastNumber(key), plain(value)] as const);
  }

  #put(record: RecordPut): LevelOperation {
    const key =
      'key' in record ? orderedKey(record.table, this.#group, record.key) : singleKey(record.table, this.#group);
    return { type: 'put', key, value: record.bytes };
  }

  #write(operations: readonly LevelOperation[], options?: WriteOptions): Promise<void> {
    const isSynced = this.durability === 'strict' && options?.isRelaxed !== true;
    if (this.#ownership.batchEnd === null) return this.#connection.write(operations, isSynced);
    this.#connection.postpone(operations);
    return Promise.resolve();
  }

  commit(changes: readonly RecordChange[], options?: WriteOptions): Promise<void> {
    return this.#do('writing to the storage', async () => {
      this.#ownership.check(this);
      const operations: LevelOperation[] = [];
      for (const change of [...this.#unsynced.toRepeatWith(changes), ...changes]) {
        if ('from' in change) {
          const range = orderedRange(change.table, this.#group, change.from, change.to);
          const keys = await this.#connection.read((level) => level.keys(range).all());
          for (const key of keys) operations.push({ type: 'del', key });
        } else {
          operations.push(this.#put(change));
        }
      }
      await this.#write(operations, options);
      this.#unsynced.committed(changes, options);
      this.#ownership.hasUnsynced = options?.isRelaxed === true;
    });
  }

  check(): Promise<void> {
    return this.#do('reading the storage', async () => {
      this.#ownership.check(this);
      await this.#connection.read(async (level) => level.check?.());
    });
  }

  chunks(slot: number, from: number, to: number): Promise<readonly (readonly [number, unknown])[]> {
    return this.#do('reading a snapshot', async () => {
      const key = (offset: number): string => orderedKey('chunks', this.#group, [slot, offset]);
      const stored = await this.#connection.read(async (level) => {
        const [before] = await level.keys({ gte: key(0), lte: key(from), reverse: true, limit: 1 }).all();
        return level.iterator({ gte: before ?? key(from), lt: key(to) }).all();
      });
      return stored.map(([found, value]) => [lastNumber(found), plain(value)] as const);
    });
  }

  #do<Result>(what: string, action: () => Promise<Result>): Promise<Result> {
    return inLevelDb(what, () => this.#ownership.queue.run(action));
  }
}

/** The key of the marker that identifies a Flotilla database. `hostKey` is the key of the host's key pair. */
export const formatKey = 'format';
export const hostKey = 'host';

/** The width of a number in a key: enough hexadecimal digits for any safe integer. */
const numberLength = 14;

const numberKey = (value: number): string => value.toString(16).padStart(numberLength, '0');

/** A key suffix that sorts after every encoded number. */
const afterAll = '~';

export interface KeyRange {
  readonly gte: string;
  readonly lt: string;
}

export const groupsRange: KeyRange = { gte: 'groups!', lt: 'groups!~' };

export function groupKey(group: GroupId): string {
  return `groups!${group}`;
}

export function groupOf(key: string): GroupId {
  return key.slice(groupsRange.gte.length) as GroupId;
}

export function noteKey(key: string): string {
  return `notes!${key}`;
}

export function singleKey(table: SingleTable, group: GroupId): string {
  return `${table}!${group}`;
}

export function orderedKey(table: OrderedTable, group: GroupId, key: readonly number[]): string {
  return [table, group, ...key.map(numberKey)].join('!');
}

/** Returns the range of a table's keys whose first number is in [`from`, `to`). */
export function orderedRange(table: OrderedTable, group: GroupId, from: number, to: number): KeyRange {
  const prefix = `${table}!${group}!`;
  return { gte: prefix + numberKey(from), lt: prefix + (Number.isFinite(to) ? numberKey(to) : afterAll) };
}

export function lastNumber(key: string): number {
  return Number.parseInt(key.slice(-numberLength), 16);
}
