/**
 * An open LevelDB database, used by `LevelDatabase` and `LevelRecords`. After a failed write, LevelDB continues to
 * append behind a torn record in its log: it acknowledges the later writes, but skips them at the next startup. This
 * class therefore reopens the database after a failed write, before it acknowledges another. That requires one write at
 * a time, so waiting writes are merged into one batch with one sync (group commit), as they are inside LevelDB.
 */
import { RaftError } from '../../errors.ts';

export type LevelOperation =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: string };

/** A range of keys, from `gte` (inclusive) to `lt` (exclusive) or `lte` (inclusive). */
export interface LevelRange {
  readonly gte?: string;
  readonly lt?: string;
  readonly lte?: string;
  readonly reverse?: boolean;
  readonly limit?: number;
}

/** The subset of `ClassicLevel` that is used. Other ordered key-value stores can implement it. */
export interface Level {
  get(key: string): Promise<Uint8Array | undefined>;
  getMany(keys: string[]): Promise<(Uint8Array | undefined)[]>;
  put(key: string, value: Uint8Array, options: { readonly sync: boolean }): Promise<void>;
  /** Applies the operations atomically. */
  batch(operations: LevelOperation[], options: { readonly sync: boolean }): Promise<void>;
  iterator(range?: LevelRange): { all(): Promise<[string, Uint8Array][]> };
  keys(range?: LevelRange): { all(): Promise<string[]> };
  approximateSize(start: string, end: string): Promise<number>;
  close(): Promise<void>;
  /**
   * Throws if another process has taken over the store. Called before a member confirms a read (rule D13). Omitted by
   * stores that cannot be taken over.
   */
  check?(): Promise<void>;
  /** Why this store's writes are waiting, worded for end users; null or omitted if they are not. */
  readonly problem?: string | null;
}

interface WaitingWrite {
  readonly operations: readonly LevelOperation[];
  readonly isSynced: boolean;
  readonly done: () => void;
  readonly failed: (cause: unknown) => void;
}

/** The delay between retries while the disk is full, in milliseconds. */
const defaultDiskFullRetryMs = 1000;

/**
 * Matches the operating system's messages for a full disk, quota or file. LevelDB reports only the text, without a
 * code.
 */
const diskFullPattern = /no space left|quota exceeded|file too large|not enough space/i;

function textOf(error: unknown): string {
  return error instanceof Error ? `${error.message} ${textOf(error.cause)}` : '';
}

export const isDiskFull = (error: unknown): boolean => diskFullPattern.test(textOf(error));

export class LevelConnection {
  readonly #open: () => Promise<Level>;
  readonly #diskFullRetryMs: number;
  #level: Promise<Level>;
  #waiting: WaitingWrite[] = [];
  #isWriting = false;
  #isClosed = false;
  /** The store that was opened last. */
  #latest: Level;
  #problem: string | null = null;
  /** The number of batches that have been written with a sync. */
  syncs = 0;

  /**
   * @param open reopens the database after a failure
   * @param level the database, already open
   */
  constructor(open: () => Promise<Level>, level: Level, diskFullRetryMs: number = defaultDiskFullRetryMs) {
    this.#open = open;
    this.#level = Promise.resolve(level);
    this.#latest = level;
    this.#diskFullRetryMs = diskFullRetryMs;
  }

  /** Why writes are stalled, worded for end users; null if they are not. */
  get problem(): string | null {
    return this.#problem ?? this.#latest.problem ?? null;
  }

  /**
   * Runs a read-only action. It is retried if it fails because the database was reopened meanwhile, or because the disk
   * is full.
   */
  read<Result>(action: (level: Level) => Promise<Result>): Promise<Result> {
    return this.#use(action, false);
  }

  /**
   * Applies the operations atomically. While the disk is full, the promise stays pending and the write is retried,
   * until `close` is called.
   */
  write(operations: readonly LevelOperation[], isSynced = true): Promise<void> {
    return new Promise((done, failed) => {
      this.#waiting.push({ operations, isSynced, done, failed });
      if (!this.#isWriting) void this.#writeAll();
    });
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    while (this.#waiting.length > 0) {
      const writes = this.#waiting;
      this.#waiting = [];
      const operations = writes.flatMap((write) => write.operations);
      const sync = writes.some(({ isSynced }) => isSynced);
      try {
        await this.#use((level) => level.batch(operations, { sync }), true);
        this.#problem = null;
        if (sync) this.syncs++;
        for (const { done } of writes) done();
      } catch (cause) {
        for (const { failed } of writes) failed(cause);
      }
    }
    this.#isWriting = false;
  }

  async #use<Result>(action: (level: Level) => Promise<Result>, isWrite: boolean): Promise<Result> {
    for (;;) {
      const opened = this.#level;
      try {
        return await action(await opened);
      } catch (error) {
        if (this.#isClosed) {
          // A closing database is not reopened. Close it now, so that no write can follow the torn record.
          if (isWrite) await opened.then((level) => level.close()).catch(() => undefined);
          throw error;
        }
        // Another action failed and reopened the database while this one was running, so retry.
        if (this.#level !== opened) continue;
        const mayWait = isDiskFull(error);
        if (isWrite || mayWait) {
          this.#level = this.#reopen(opened, mayWait);
          // A failure to reopen is reported to the next action.
          this.#level.catch(() => undefined);
        }
        if (!mayWait) throw error;
      }
    }
  }

  async #reopen(before: Promise<Level>, waits: boolean): Promise<Level> {
    if (waits) this.#problem = 'the disk is full: saving will resume when space is available';
    await before.then((level) => level.close()).catch(() => undefined);
    if (waits) await new Promise((resolve) => setTimeout(resolve, this.#diskFullRetryMs));
    if (this.#isClosed) throw new RaftError('CLOSED', 'the database is closed');
    return (this.#latest = await this.#open());
  }

  /**
   * Closes the database. From this call on, a write on a full disk fails instead of waiting.
   * @param lastWrites pending writes to wait for before closing
   */
  async close(lastWrites?: Promise<void>): Promise<void> {
    this.#isClosed = true;
    await lastWrites;
    const level = await this.#level.catch(() => null);
    await level?.close();
  }
}
