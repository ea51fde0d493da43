/**
 * What the storage acceptance cases share: the harness that supplies a store, and a wrapper that turns a store's
 * callbacks into promises.
 */
import { emptyState } from '../../src/core/initial-state.ts';
import type { Entry, LogStart, NodeId, PersistentState, Snapshot } from '../../src/core/types.ts';
import { crc32c } from '../../src/encoding/crc32c.ts';
import { RaftError, type RaftErrorCode } from '../../src/errors.ts';
import type { Batch, OutboxChange, SnapshotPart, Storage } from '../../src/storage/storage.ts';

/**
 * How an injected write failure behaves. `no-room`: storage is full. `failed-before`: the write has no effect.
 * `failed-after`: the write takes effect, but is reported as failed.
 */
export type StorageFault = 'no-room' | 'failed-before' | 'failed-after';

/** Connects a `Storage` implementation to `storageAcceptance`. Each test case gets a fresh harness. */
export interface StorageHarness {
  /**
   * Opens the store. It is empty the first time; later calls must see the earlier writes, as after a crash or reload.
   */
  readonly open: () => Promise<Storage>;
  /** Opens a second, independent store in the same database. */
  readonly openOther: () => Promise<Storage>;
  /**
   * Makes the next write or snapshot chunk fail. If omitted, cases that need it pass without running. After `no-room`
   * the store must report QUOTA_EXCEEDED; omit that fault from `faults` if the store cannot run out of space.
   */
  readonly fail?: (fault: StorageFault) => void;
  /** The faults that `fail` supports. Default: none. A case that needs an unlisted fault passes without running. */
  readonly faults?: readonly StorageFault[];
  /** Releases the harness's resources after a test case. */
  readonly dispose: () => Promise<void>;
}

/** One test case of an acceptance suite, independent of any test runner. */
export interface AcceptanceCase {
  /** The test title. */
  readonly name: string;
  /** Runs the case. Rejects if it fails. */
  run(): Promise<void>;
}

/** Adds a case to the suite. */
export type Accept = (name: string, body: (harness: StorageHarness) => Promise<void>) => void;

/** Adds a case that runs only with harnesses that support the fault. */
export type AcceptFault = (
  fault: StorageFault,
  name: string,
  body: (harness: StorageHarness, fail: () => void) => Promise<void>,
) => void;

export const faulty =
  (accept: Accept): AcceptFault =>
  (fault, name, body) =>
    accept(name, async (harness) => {
      const { fail, faults = [] } = harness;
      if (fail !== undefined && faults.includes(fault)) await body(harness, () => fail(fault));
    });

export const start: LogStart = emptyState(['a', 'b', 'c'] as NodeId[]).start;
export const founding: Batch = { start, hardState: null, truncateFrom: null, entries: [] };

/**
 * Formats bytes for a failure message. Long arrays are shown as length and checksum, because cases compare megabytes.
 */
function showBytes(bytes: Uint8Array): string {
  return bytes.byteLength > 100 ? `${bytes.byteLength} bytes, CRC ${crc32c(bytes)}` : `bytes ${bytes.join(' ')}`;
}

export function equal(actual: unknown, expected: unknown, what: string): void {
  const show = (value: unknown): string =>
    JSON.stringify(value, (_, part: unknown) => (part instanceof Uint8Array ? showBytes(part) : part));
  const got = show(actual);
  const wanted = show(expected);
  if (got !== wanted) throw new Error(`${what}: got ${got.slice(0, 500)}, expected ${wanted.slice(0, 500)}`);
}

/** Wraps a `Storage` under test, and turns its callbacks into promises. */
export class Store {
  readonly #open: () => Promise<Storage>;
  #storage: Storage;
  #state: PersistentState | null = null;

  private constructor(open: () => Promise<Storage>, storage: Storage) {
    this.#open = open;
    this.#storage = storage;
  }

  /** Opens a store and loads it. */
  static async open(open: () => Promise<Storage>): Promise<Store> {
    const store = new Store(open, await open());
    await store.#load();
    return store;
  }

  get storage(): Storage {
    return this.#storage;
  }

  /** The state that the store returned when it was last loaded; null if it was empty. */
  get state(): PersistentState | null {
    return this.#state;
  }

  /** Opens the store again, as after a crash, and returns what it holds. */
  async reopen(): Promise<PersistentState | null> {
    this.#storage = await this.#open();
    await this.#load();
    return this.#state;
  }

  async #load(): Promise<void> {
    this.#state = await new Promise((resolve, reject) => {
      this.#storage.load((result) => {
        if (result instanceof RaftError) reject(result);
        else resolve(result);
      });
    });
  }

  write(batch: Partial<Batch>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#storage.write({ hardState: null, truncateFrom: null, entries: [], ...batch }, (error) => {
        if (error === null) resolve();
        else reject(error);
      });
    });
  }

  keep(change: OutboxChange): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#storage.keep(change, (error) => {
        if (error === null) resolve();
        else reject(error);
      });
    });
  }

  stage(part: SnapshotPart): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#storage.stage(part, (error) => {
        if (error === null) resolve();
        else reject(error);
      });
    });
  }

  read(snapshot: Snapshot, offset: number, length: number): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      this.#storage.readSnapshot(snapshot, offset, length, (result) => {
        if (result instanceof RaftError) reject(result);
        else resolve(result);
      });
    });
  }
}

/** Resolves with the code of the `RaftError` that `call` rejects with, or with null if `call` succeeds. */
export function codeOf(call: Promise<unknown>): Promise<RaftErrorCode | null> {
  return call.then(
    () => null,
    (error: unknown) => {
      if (error instanceof RaftError) return error.code;
      throw error;
    },
  );
}

export function entry(index: number, term: number, size = 4): Entry {
  const data = Uint8Array.from({ length: size }, (_, i) => (index * 31 + term * 7 + i) & 0xff);
  return { index, term, kind: size === 0 ? 'empty' : 'command', data };
}

/** Entries of one term, from `first` to `last`, both included. */
export function range(first: number, last: number, term: number, size?: number): Entry[] {
  return Array.from({ length: last - first + 1 }, (_, i) => entry(first + i, term, size));
}
