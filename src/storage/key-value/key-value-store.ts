/** The interface that an application implements to supply its own storage. `openDatabase` builds the rest on it. */

/** Sets the value of a key, or deletes the key if `value` is null. */
export interface KeyValueChange {
  readonly key: string;
  readonly value: Uint8Array | null;
}

/**
 * A key-value store that holds one Flotilla database and nothing else. Keys are ASCII strings of at most 200
 * characters. Each method may return its result directly or as a promise.
 */
export interface KeyValueStore {
  /** Whether the data is lost with the page or process. The durability is then `memory`. A wrapper must pass it on. */
  readonly isInMemory?: boolean | undefined;
  /** Returns the value of a key, or undefined if the key is absent. Must throw if the value cannot be read. */
  get(key: string): Uint8Array | undefined | Promise<Uint8Array | undefined>;
  /** Returns all keys with `from <= key < to`, compared by character code, in any order. */
  keys(from: string, to: string): readonly string[] | Promise<readonly string[]>;
  /**
   * Applies all changes or none, even in a crash, and completes only when they are durable. No key occurs twice, and
   * calls never overlap. Throw an error named `QuotaExceededError` if the store is full: the write is then retried.
   */
  write(changes: readonly KeyValueChange[]): void | Promise<void>;
  /** Releases the store's resources. Called once, by `close` of the database. */
  close?(): void | Promise<void>;
}
