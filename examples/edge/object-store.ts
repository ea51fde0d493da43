/** Adapts a Durable Object's storage to the `Level` interface, so that `LevelDatabase` can run on it. */
import type { Level, LevelRange, Operation } from '../../src/storage/leveldb-connection.ts';

/** The subset of the SQLite-backed `ctx.storage` that this example uses. */
export interface ObjectStorage {
  readonly kv: {
    get(key: string): Uint8Array | undefined;
    put(key: string, value: Uint8Array): void;
    delete(key: string): boolean;
    list(options: ListOptions): Iterable<[string, Uint8Array]>;
  };
  readonly sql: { readonly databaseSize: number };
  transactionSync(change: () => void): void;
  /** Resolves when all that was written is on disk. */
  sync(): Promise<void>;
}

interface ListOptions {
  readonly start: string | undefined;
  readonly end: string | undefined;
  readonly reverse: boolean | undefined;
  readonly limit: number | undefined;
}

export class ObjectStore implements Level {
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

  batch(operations: readonly Operation[]): Promise<void> {
    const storage = this.#open;
    storage.transactionSync(() => {
      for (const operation of operations) {
        if (operation.type === 'put') storage.kv.put(operation.key, operation.value);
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

  /** Attributes the whole database size to the log's key range, because an object hosts only one group. */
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
