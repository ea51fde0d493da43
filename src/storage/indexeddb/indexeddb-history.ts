/**
 * The `HistoryStore` of one group in IndexedDB. `history-keys.ts` describes its keys.
 *
 * Deleting data must free its space at once, which Chromium does only for a value in a file of its own: a `Blob`, or a
 * byte array above 64 KiB. A `Blob` that was read keeps its file until it is garbage collected, so only small data is
 * stored as one, and records have keys of their own.
 */
import type { RaftError } from '../../errors.ts';
import type { GroupId } from '../../ids.ts';
import { isBytes } from '../../realms.ts';
import type { HistoryChange, HistoryHead, HistoryRecord, HistoryStore } from '../history-store.ts';
import { dataKind, deleteHistory, historyRange, recordKind } from './history-keys.ts';
import { type DatabaseUser, indexedDbError, isDuplicateKey, readAtOnce, writeAtOnce } from './indexeddb-connection.ts';

const reading = 'reading the history';
const writing = 'writing the history';
const clearedKind = 'history-cleared';
/**
 * A head is added under `[group, headKind, revision]`, which fails if that key exists. A transaction cannot read before
 * it writes, because a frozen page would then block the other tabs.
 */
const headKind = 'history-head';
/** How many revisions stay, and so refuse the write of a tab that was frozen right after it had read an older one. */
const keptRevisions = 200;
/** Above Chromium's threshold, with a margin for its own compression. */
const minArrayBytes = 68 * 1024;

export class IndexedDbHistory implements HistoryStore {
  readonly #connection: DatabaseUser;
  readonly #group: GroupId;
  /** The records whose data has yielded to the quota, as of the last listing. The next write deletes them. */
  #withoutData: readonly HistoryRecord[] = [];

  constructor(connection: DatabaseUser, group: GroupId) {
    this.#connection = connection;
    this.#group = group;
  }

  #keyOf(kind: string, { erasedAt, at }: HistoryRecord): IDBValidKey {
    return [this.#group, kind, erasedAt, at];
  }

  /** The epoch takes the place of revision 0. */
  get #epochKey(): IDBValidKey {
    return [this.#group, headKind, 0];
  }

  async head(): Promise<HistoryHead | null> {
    const [cursor, epoch] = await this.#connection.use(reading, (database) =>
      readAtOnce(database, 'chunks', (store) =>
        Promise.all([
          store.openCursor(historyRange(this.#group, headKind), 'prev'),
          store.get(IDBKeyRange.only(this.#epochKey)),
        ]),
      ),
    );
    if (cursor === null) return null;
    // The key decides, so that a damaged value cannot make every write conflict.
    const revision = Number(cursor.key.at(-1));
    return { ...(Object(cursor.value) as HistoryHead), revision, epoch: typeof epoch === 'string' ? epoch : undefined };
  }

  async list(): Promise<HistoryRecord[]> {
    const [values, keys] = await this.#connection.use(reading, (database) =>
      readAtOnce<'chunks', [unknown[], unknown[][]]>(database, 'chunks', (store) =>
        Promise.all([
          store.getAll(historyRange(this.#group, recordKind)),
          store.getAllKeys(historyRange(this.#group, dataKind)),
        ]),
      ),
    );
    const times = new Set(keys.map((key) => key.at(-1)));
    const records = values.filter(isRecord);
    this.#withoutData = records.filter(({ at }) => !times.has(at));
    return records.filter(({ at }) => times.has(at));
  }

  #get(key: IDBValidKey): Promise<unknown> {
    return this.#connection.use(reading, (database) =>
      readAtOnce(database, 'chunks', (store) => store.get(IDBKeyRange.only(key))),
    );
  }

  async read(record: HistoryRecord): Promise<Uint8Array | null> {
    const data = await this.#get(this.#keyOf(dataKind, record));
    if (data === undefined) return null;
    return isBytes(data) ? data : new Uint8Array(await (data as Blob).arrayBuffer());
  }

  async write({ head, newEpoch, remove, put }: HistoryChange, mayWrite: () => boolean): Promise<boolean> {
    const removed = [...remove, ...this.#withoutData];
    const writeAs = (wrap: (data: Uint8Array) => unknown): Promise<RaftError | null> =>
      this.#tryWrite((store) => {
        if (!mayWrite()) return;
        if (head !== undefined) this.#addHead(store, head);
        if (newEpoch !== undefined) store.put(newEpoch, this.#epochKey);
        for (const record of removed) {
          store.delete(this.#keyOf(recordKind, record));
          store.delete(this.#keyOf(dataKind, record));
        }
        for (const { record, data } of put) {
          store.put(record, this.#keyOf(recordKind, record));
          if (data) store.put(wrap(data), this.#keyOf(dataKind, record));
        }
      });
    let error = await writeAs((data) => (data.length < minArrayBytes ? new Blob([data.slice()]) : data));
    // A private window of Safari may refuse a `Blob`.
    if (error?.code === 'STORAGE_FAILED' && !isDuplicateKey(error.cause)) error = await writeAs((data) => data);
    if (isDuplicateKey(error?.cause)) return false;
    if (error !== null) throw error;
    // A tab that was frozen during a sign-out can write before it learns that the group is gone.
    const groups = await this.#connection.use(reading, (database) =>
      readAtOnce(database, 'groups', (store) => store.count(this.#group)),
    );
    if (groups === 0) {
      await this.#deleteAll();
      await this.#tryWrite((store) => store.delete(historyRange(this.#group, headKind)));
    }
    return true;
  }

  #addHead(store: IDBObjectStore, head: HistoryHead): void {
    store.add(head, [this.#group, headKind, head.revision]);
    const outdated = head.revision - keptRevisions;
    if (outdated > 0) store.delete([this.#group, headKind, outdated]);
  }

  /** Resolves with the error. If that reached `use`, it would delete all earlier states to make room for this one. */
  #tryWrite(write: (store: IDBObjectStore) => void): Promise<RaftError | null> {
    return this.#connection.use(writing, (database) =>
      writeAtOnce(database, ['chunks'], (transaction) => write(transaction.objectStore('chunks')), 'relaxed').then(
        () => null,
        (cause: unknown) => indexedDbError(writing, cause),
      ),
    );
  }

  #deleteAll(): Promise<unknown> {
    return this.#connection.use(writing, (database) =>
      writeAtOnce(database, ['chunks'], (transaction) => deleteHistory(transaction, this.#group)),
    );
  }

  async clear(now: number): Promise<void> {
    // These are two transactions, because a full disk refuses the first and must not prevent the second.
    await this.#tryWrite((store) => store.put(now, [this.#group, clearedKind]));
    await this.#deleteAll();
  }

  async clearedAt(): Promise<number> {
    return Number((await this.#get([this.#group, clearedKind])) ?? 0);
  }

  nextTask(): Promise<void> {
    // Unlike a timer, a message is not throttled in a hidden page.
    const { port1, port2 } = new MessageChannel();
    return new Promise((resolve) => {
      port1.onmessage = () => {
        port1.close();
        resolve();
      };
      port2.postMessage(null);
    });
  }
}

function isRecord(value: unknown): value is HistoryRecord {
  const { at, erasedAt, version, form, bytes, storedBytes } = Object(value) as Partial<HistoryRecord>;
  return [at, erasedAt, version, form, bytes, storedBytes].every(Number.isFinite);
}
