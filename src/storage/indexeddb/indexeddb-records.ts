/**
 * The records of one store in IndexedDB, for `IndexedDbDatabase`. Each commit is one transaction with the requested
 * durability hint. The hint that the browser accepted is read back and reported, never assumed (rule D12).
 *
 * Each commit also adds a journal record under the next number, which fences off stale writers: if a page was frozen
 * while another tab took over the store, that number already exists and its transaction aborts.
 *
 * Every transaction issues all of its requests synchronously and is committed explicitly. Otherwise it would stay open
 * until the page had handled every result, and a page frozen at that moment would block writes from all other tabs.
 */
import type { IDBPObjectStore } from 'idb';
import { RaftError } from '../../errors.ts';
import type { GroupId } from '../../ids.ts';
import { isOutboxStore } from '../cross-tab-database.ts';
import type { RecordChange, ClaimedRecords, RecordTables, StoredRecords } from '../record-tables.ts';
import {
  commitRead,
  type DatabaseUser,
  isDuplicateKey,
  type IdbDatabase,
  type Schema,
  readAtOnce,
  rethrowReadError,
  transactionOptions,
  writeAtOnce,
} from './indexeddb-connection.ts';
import { announceListChange } from './list-changes.ts';
import { requestKept } from './indexeddb-kept.ts';
import type { Durability, WriteOptions } from '../storage.ts';
import { possiblyUnsynced, type RecordPut, UnsyncedRecords } from '../unsynced-records.ts';

/** All tables of a store except the snapshot chunks. */
const stateTables = ['starts', 'hardStates', 'snapshots', 'entries', 'commands'] as const;

type StateTable = (typeof stateTables)[number];

type TableReader = <Table extends StateTable>(
  table: Table,
) => Pick<IDBPObjectStore<Schema, StateTable[], Table>, 'get' | 'getAll' | 'getAllKeys'>;

export class IndexedDbRecords implements RecordTables {
  readonly #connection: DatabaseUser;
  readonly #group: GroupId;
  readonly #requestedDurability: 'strict' | 'relaxed';
  readonly #unsynced = new UnsyncedRecords();
  durability: Durability = 'unknown';

  constructor(connection: DatabaseUser, group: GroupId, durability: 'strict' | 'relaxed') {
    this.#connection = connection;
    this.#group = group;
    this.#requestedDurability = durability;
  }

  get problem(): string | null {
    return this.#connection.problem ?? null;
  }

  claim(claim: Uint8Array): Promise<ClaimedRecords> {
    return this.#connection.use('reading the storage', async (database) => {
      for (;;) {
        const claimed = (await this.#lastNumber(database)) + 1;
        // An existing store is synced in a second transaction, because the records to repeat are not known yet.
        const syncsLater = claimed > 1 && this.#requestedDurability === 'strict';
        // A new outbox has nothing to lose, and every first visit opens one. Its first command syncs the claim too.
        const isDeferred = claimed === 1 && isOutboxStore(this.#group);
        const durability = syncsLater || isDeferred ? 'relaxed' : this.#requestedDurability;
        const stored = await this.#claimAs(claimed, claim, database, durability);
        // Retry on null: the previous owner wrote in the meantime. It stops once it learns that it has lost its lock.
        if (stored === null) continue;
        if (isDeferred)
          this.#unsynced.committed([{ table: 'hardStates', key: [1], bytes: claim }], { isRelaxed: true });
        if (syncsLater) await this.#syncClaim(claimed, claim, stored, database);
        return { ...stored, claimed };
      }
    });
  }

  async #lastNumber(database: IdbDatabase): Promise<number> {
    const all = rangeOf(this.#group, 0, Infinity);
    const last = await readAtOnce(database, 'hardStates', (store) => store.openKeyCursor(all, 'prev'));
    return last?.primaryKey[1] ?? 0;
  }

  /**
   * Reads all records and adds the fencing record under `number`, in one transaction. Returns null if the journal has
   * already reached that number.
   */
  async #claimAs(
    number: number,
    claim: Uint8Array,
    database: IdbDatabase,
    durability: 'strict' | 'relaxed',
  ): Promise<StoredRecords | null> {
    const transaction = database.transaction(stateTables, 'readwrite', transactionOptions(durability));
    const stored = this.#readAll((table) => transaction.objectStore(table));
    const added = transaction.objectStore('hardStates').add(claim, [this.#group, number]);
    transaction.commit();
    try {
      const [records] = await Promise.all([stored, added, transaction.done]);
      // A checkpoint of the previous owner may have freed the number again. A record there fences off nobody.
      return (records.hardStates.at(-1)?.[0] ?? 0) < number ? records : null;
    } catch (error) {
      if (isDuplicateKey(error)) return null;
      throw error;
    }
  }

  /** Writes the fencing record `number` again with a sync, together with the records that may still be unsynced. */
  async #syncClaim(number: number, claim: Uint8Array, stored: StoredRecords, database: IdbDatabase): Promise<void> {
    const next = number + 1;
    try {
      await writeAtOnce(database, ['hardStates', 'starts'], (transaction) => {
        // Adding the next record aborts the transaction if another owner has claimed the store in the meantime.
        requestChange(transaction, { table: 'hardStates', key: [next], bytes: claim }, this.#group);
        requestChange(transaction, { table: 'hardStates', from: next, to: next + 1 }, this.#group);
        put(transaction, { table: 'hardStates', key: [number], bytes: claim }, this.#group);
        for (const record of possiblyUnsynced(stored)) put(transaction, record, this.#group);
      });
    } catch (error) {
      // That owner syncs these records, and the first commit of this one fails with STORAGE_LOST.
      if (!isDuplicateKey(error)) throw error;
    }
  }

  read(): Promise<StoredRecords> {
    return this.#connection.use('reading the storage', (database) => {
      const transaction = database.transaction(stateTables);
      const all = this.#readAll((table) => transaction.objectStore(table));
      commitRead(transaction);
      return all;
    });
  }

  async #readAll(table: TableReader): Promise<StoredRecords> {
    const all = rangeOf(this.#group, 0, Infinity);
    const [start, snapshots, numbers, states, indexes, values, slots, commands] = await Promise.all([
      table('starts').get(this.#group),
      table('snapshots').get(this.#group),
      table('hardStates').getAllKeys(all),
      table('hardStates').getAll(all),
      table('entries').getAllKeys(all),
      table('entries').getAll(all),
      table('commands').getAllKeys(all),
      table('commands').getAll(all),
    ]).catch(rethrowReadError);
    return {
      start,
      snapshots,
      hardStates: numbers.map(([, number], i) => [number, states[i]] as const),
      entries: indexes.map(([, index], i) => [index, values[i]] as const),
      commands: slots.map(([, number], i) => [number, commands[i]] as const),
    };
  }

  async commit(changes: readonly RecordChange[], options?: WriteOptions): Promise<void> {
    let isRetry = false;
    await this.#connection.use('writing to the storage', async (database) => {
      if (isRetry && (await this.#wasCommitted(database, changes))) return;
      isRetry = true;
      const repeated = this.#unsynced.toRepeatWith(changes);
      const tables = [...new Set([...repeated, ...changes].map(({ table }) => table))];
      if (options?.kept) tables.push('chunks');
      const write = (transaction: IDBTransaction): void => {
        for (const record of repeated) put(transaction, record, this.#group);
        for (const change of changes) requestChange(transaction, change, this.#group);
        requestKept(transaction, options?.kept ?? []);
      };
      try {
        if (options?.isRelaxed === true) await writeAtOnce(database, tables, write, 'relaxed');
        else
          this.durability = acceptedDurability(await writeAtOnce(database, tables, write, this.#requestedDurability));
      } catch (cause) {
        throw isDuplicateKey(cause) ? storageLostError() : cause;
      }
    });
    this.#unsynced.committed(changes, options);
    if (changes.some(({ table }) => table === 'commands')) announceListChange(this.#group);
  }

  /**
   * Returns whether a commit took effect although its connection was lost before it was confirmed.
   * @throws RaftError STORAGE_LOST if another owner has since claimed the store. That owner may have deleted the
   *   commit's journal record, but its fencing record remains under a higher number.
   */
  async #wasCommitted(database: IdbDatabase, changes: readonly RecordChange[]): Promise<boolean> {
    for (const change of changes) {
      if (change.table !== 'hardStates' || !('bytes' in change)) continue;
      const [number = 0] = change.key;
      const behind = rangeOf(this.#group, number, Infinity);
      const [found] = await readAtOnce(database, 'hardStates', (store) => store.getAll(behind, 1));
      if (found === undefined) return false;
      if (found.length !== change.bytes.length || found.some((byte, i) => byte !== change.bytes[i]))
        throw storageLostError();
    }
    return true;
  }

  async check(last: number): Promise<void> {
    const range = rangeOf(this.#group, last, Infinity);
    const numbers = await this.#connection.use('reading the storage', (database) =>
      readAtOnce(database, 'hardStates', (store) => store.getAllKeys(range, 2)),
    );
    if (numbers.length !== 1 || numbers[0]?.[1] !== last) throw storageLostError();
  }

  chunks(slot: number, from: number, to: number): Promise<readonly (readonly [number, unknown])[]> {
    return this.#connection.use('reading a snapshot', async (database) => {
      const at = (offset: number): [GroupId, number, number] => [this.#group, slot, offset];
      const behind = IDBKeyRange.bound(at(from), at(to), true, true);
      const [first, keys, values] = await readAtOnce(database, 'chunks', (store) =>
        Promise.all([
          // The chunk that contains the byte at `from` starts at or before that offset.
          store.openCursor(IDBKeyRange.bound([this.#group, slot], at(from)), 'prev'),
          store.getAllKeys(behind),
          store.getAll(behind),
        ]),
      );
      const chunks = keys.map(([, , offset], i) => [offset, values[i]] as const);
      return first === null ? chunks : [[first.primaryKey[2], first.value] as const, ...chunks];
    });
  }
}

function storageLostError(): RaftError {
  return new RaftError('STORAGE_LOST', 'another tab has taken over this storage, so this member can no longer write');
}

/** Issues the request for one change to the store of `group`. */
export function requestChange(transaction: IDBTransaction, change: RecordChange, group: GroupId): void {
  const store = transaction.objectStore(change.table);
  if ('from' in change) store.delete(rangeOf(group, change.from, change.to));
  else if (change.table === 'hardStates') store.add(change.bytes, keyOf(group, change.key));
  else put(transaction, change, group);
}

function put(transaction: IDBTransaction, record: RecordPut, group: GroupId): void {
  transaction.objectStore(record.table).put(record.bytes, 'key' in record ? keyOf(group, record.key) : group);
}

function keyOf(group: GroupId, key: readonly number[]): [GroupId, number, number] {
  return [group, ...key] as unknown as [GroupId, number, number];
}

/**
 * Returns the range of a store's keys whose first number is in [`from`, `to`). It includes longer keys, which IndexedDB
 * sorts directly after their prefix.
 */
function rangeOf(group: GroupId, from: number, to: number): IDBKeyRange {
  return IDBKeyRange.bound([group, from], [group, to], false, true);
}

/**
 * Maps `IDBTransaction.durability` to a `Durability`. That property shows only that the browser accepted the hint; no
 * API reveals whether it syncs. Chromium, Firefox and WebKit sync every `strict` transaction, except in private windows
 * that hold IndexedDB in memory, which a page cannot detect. Older browsers ignore the hint and lack the property.
 */
export function acceptedDurability(durability: IDBTransactionDurability | undefined): Durability {
  if (durability === undefined) return 'unknown';
  return durability === 'strict' ? 'strict' : 'relaxed';
}
