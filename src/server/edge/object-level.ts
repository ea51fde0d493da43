/** Adapts a Durable Object's storage to the `Level` interface, on which a namespace's database runs. */
import type { Level, LevelRange, LevelOperation } from '../../storage/key-value/leveldb-connection.ts';
import type { ObjectStorage } from './workers-runtime.ts';

/**
 * Returns bytes that have a buffer of their own. The runtime stores the whole buffer of a view, and refuses a value
 * above 2 MB. The records themselves are smaller: a command has up to 1 MiB, and a snapshot is stored in chunks.
 */
const compact = (bytes: Uint8Array): Uint8Array =>
  bytes.byteLength === bytes.buffer.byteLength ? bytes : new Uint8Array(bytes);

export class ObjectLevel implements Level {
  readonly #storage: ObjectStorage;
  #isClosed = false;

  constructor(storage: ObjectStorage) {
    this.#storage = storage;
  }

  /** The underlying storage. Throws once closed, so that a closed member cannot write alongside its successor. */
  get #open(): ObjectStorage {
    if (this.#isClosed) throw new Error('the store is closed');
    return this.#storage;
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return Promise.resolve(this.#open.kv.get(key));
  }

  getMany(keys: readonly string[]): Promise<(Uint8Array | undefined)[]> {
    return Promise.all(keys.map((key) => this.get(key)));
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return this.batch([{ type: 'put', key, value }]);
  }

  /** Resolves once the operations are durable, even if the caller has not asked for a sync. */
  batch(operations: readonly LevelOperation[]): Promise<void> {
    const storage = this.#open;
    storage.transactionSync(() => {
      for (const operation of operations) {
        if (operation.type === 'put') storage.kv.put(operation.key, compact(operation.value));
        else storage.kv.delete(operation.key);
      }
    });
    return storage.sync();
  }

  iterator({ gte, lt, lte, reverse, limit }: LevelRange = {}): { all(): Promise<[string, Uint8Array][]> } {
    const end = lte === undefined ? lt : `${lte}\0`;
    return { all: () => Promise.resolve([...this.#open.kv.list({ start: gte, end, reverse, limit })]) };
  }

  keys(range?: LevelRange): { all(): Promise<string[]> } {
    return { all: async () => (await this.iterator(range).all()).map(([key]) => key) };
  }

  /** Returns the size of the whole database for a group's log, because the runtime cannot measure a key range. */
  approximateSize(start: string): Promise<number> {
    return Promise.resolve(start.startsWith('entries!') ? this.#open.sql.databaseSize : 0);
  }

  /** Reads from storage, which fails if the platform has replaced this object with a new instance. */
  async check(): Promise<void> {
    await this.get('format');
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return Promise.resolve();
  }
}
