/**
 * Adapts an application's `KeyValueStore` to `Level`, and detects a second owner that no lock has kept out, such as
 * another process. The first write stores a random owner id. Every later write checks that id beforehand, so that a
 * replaced owner stops, and afterwards, so that it never acknowledges a write that the new owner may have missed.
 */
import { toBase64Url } from '../../encoding/base64url.ts';
import { RaftError } from '../../errors.ts';
import { randomBytes } from '../../identity/crypto.ts';
import { SerialQueue } from '../../queue.ts';
import { isError } from '../../realms.ts';
import type { Level, LevelRange, LevelOperation } from './leveldb-connection.ts';
import type { KeyValueStore } from './key-value-store.ts';

const ownerKey = 'owner';
const ownerBytes = 16;
/** Sorts after every key. */
const lastKey = '\x7f';

/** Converts what a store has thrown to an error that `levelDbError` and `isDiskFull` understand. */
function storeError(cause: unknown): Error {
  if (!isError(cause)) return new Error(typeof cause === 'string' ? cause : 'the store threw', { cause });
  return cause.name === 'QuotaExceededError' ? new Error('quota exceeded', { cause }) : cause;
}

export class StoreLevel implements Level {
  readonly #store: KeyValueStore;
  readonly #owner = randomBytes(ownerBytes);
  readonly #writes = new SerialQueue();
  #isClaimed = false;
  #isClosed = false;

  constructor(store: KeyValueStore) {
    this.#store = store;
  }

  async #call<Result>(action: (store: KeyValueStore) => Result | Promise<Result>): Promise<Result> {
    if (this.#isClosed) throw new RaftError('CLOSED', 'the database is closed: open it again');
    try {
      return await action(this.#store);
    } catch (cause) {
      throw storeError(cause);
    }
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    const value: unknown = await this.#call((store) => store.get(key));
    if (value === undefined || value === null) return undefined;
    if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
    throw new TypeError("the store's `get` must return a Uint8Array or undefined");
  }

  getMany(keys: readonly string[]): Promise<(Uint8Array | undefined)[]> {
    return Promise.all(keys.map((key) => this.get(key)));
  }

  keys({ gte = '', lt = lastKey, lte, reverse = false, limit }: LevelRange = {}): { all(): Promise<string[]> } {
    // A space sorts before every character of a key.
    const to = lte === undefined ? lt : `${lte} `;
    const all = async (): Promise<string[]> => {
      const found = gte < to ? [...(await this.#call((store) => store.keys(gte, to)))] : [];
      // Compaction deletes the keys that this returns, so a store that returns too many must not be believed.
      const keys = found.filter((key) => gte <= key && key < to).sort();
      return (reverse ? keys.reverse() : keys).slice(0, limit);
    };
    return { all };
  }

  iterator(range?: LevelRange): { all(): Promise<[string, Uint8Array][]> } {
    const all = async (): Promise<[string, Uint8Array][]> => {
      const keys = await this.keys(range).all();
      const values = await this.getMany(keys);
      return keys.flatMap((key, i): [string, Uint8Array][] => (values[i] === undefined ? [] : [[key, values[i]]]));
    };
    return { all };
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return this.batch([{ type: 'put', key, value }]);
  }

  batch(operations: readonly LevelOperation[]): Promise<void> {
    // The last operation on a key wins, so the store may apply the changes in any order.
    const values = new Map(operations.map((one) => [one.key, one.type === 'put' ? one.value : null]));
    return this.#writes.run(async () => {
      if (this.#isClaimed) await this.check();
      else values.set(ownerKey, this.#owner);
      const changes = [...values].map(([key, value]) => ({ key, value }));
      if (changes.length > 0) await this.#call((store) => store.write(changes));
      this.#isClaimed = true;
      await this.check();
    });
  }

  async check(): Promise<void> {
    const owner = await this.get(ownerKey);
    if (owner !== undefined && toBase64Url(owner) === toBase64Url(this.#owner)) return;
    const reason =
      owner === undefined ? 'has lost data that was written to it' : 'was opened by another tab or process';
    throw new RaftError('STORAGE_LOST', `the key-value store ${reason}, so this database cannot write to it`);
  }

  approximateSize(): Promise<number> {
    return Promise.resolve(0);
  }

  /** Does nothing: `LevelConnection` calls this after a failed write, and then continues with the same store. */
  close(): Promise<void> {
    return Promise.resolve();
  }

  /** Waits for the pending writes, and refuses all later calls. */
  end(): Promise<void> {
    return this.#writes.run(() => Promise.resolve(void (this.#isClosed = true)));
  }
}
