/**
 * An open LevelDB database, used by `LevelDatabase` and `LevelRecords`. After a failed write, LevelDB continues to
 * append behind a torn record in its log: it acknowledges the later writes, but skips them at the next startup. This
 * class therefore reopens the database after a failed write, before it acknowledges another. That requires one write at
 * a time, so waiting writes are merged into one batch with one sync (group commit), as they are inside LevelDB.
 */
import { pause } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import { isError } from '../../realms.ts';
import { systemClock } from '../../system-clock.ts';
import { overlay } from './level-overlay.ts';
import type { Level, LevelOperation, LevelReader } from './level.ts';

export type { Level, LevelOperation, LevelRange } from './level.ts';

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
  return isError(error) ? `${error.message} ${textOf(error.cause)}` : '';
}

export const isDiskFull = (error: unknown): boolean => diskFullPattern.test(textOf(error));

export class LevelConnection {
  readonly #open: () => Promise<Level>;
  readonly #diskFullRetryMs: number;
  #level: Promise<Level>;
  #waiting: WaitingWrite[] = [];
  /** The operations of the next batch, in order: those of the waiting writes, and postponed ones. */
  #next: (readonly LevelOperation[])[] = [];
  /** The postponed operations that are not stored yet, in order. */
  readonly #postponed = new Set<LevelOperation>();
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
  read<Result>(action: (level: LevelReader) => Promise<Result>): Promise<Result> {
    const postponed = this.#postponed;
    return this.#use((level) => action(postponed.size === 0 ? level : overlay(level, [...postponed])), false);
  }

  /**
   * Adds operations to the batch of the next write. Reads see them at once. Without such a write they are lost, as if
   * the process had crashed before this call, so nothing may be acknowledged on their basis.
   */
  postpone(operations: readonly LevelOperation[]): void {
    this.#next.push(operations);
    for (const operation of operations) this.#postponed.add(operation);
  }

  /**
   * Applies the operations atomically. While the disk is full, the promise stays pending and the write is retried,
   * until `close` is called.
   */
  write(operations: readonly LevelOperation[], isSynced = true): Promise<void> {
    return new Promise((done, failed) => {
      this.#next.push(operations);
      this.#waiting.push({ operations, isSynced, done, failed });
      if (!this.#isWriting) void this.#writeAll();
    });
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    while (this.#waiting.length > 0) {
      const writes = this.#waiting;
      this.#waiting = [];
      const operations = this.#next.flat();
      this.#next = [];
      const sync = writes.some(({ isSynced }) => isSynced);
      try {
        await this.#use((level) => level.batch(operations, { sync }), true);
        if (this.#postponed.size > 0) for (const operation of operations) this.#postponed.delete(operation);
        this.#problem = null;
        if (sync) this.syncs++;
        for (const { done } of writes) done();
      } catch (cause) {
        this.#postponeAgain(operations, writes);
        for (const { failed } of writes) failed(cause);
      }
    }
    this.#isWriting = false;
  }

  /**
   * Moves the postponed operations of a failed batch to the next one. Drops those that its writes have overwritten:
   * the batch may be stored nevertheless, and repeating them would undo a part of it.
   */
  #postponeAgain(batch: readonly LevelOperation[], writes: readonly WaitingWrite[]): void {
    const written = new Set(writes.flatMap(({ operations }) => operations.map(({ key }) => key)));
    for (const operation of batch) if (written.has(operation.key)) this.#postponed.delete(operation);
    this.#next.unshift(batch.filter((operation) => this.#postponed.has(operation)));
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
    if (waits) await pause(systemClock, this.#diskFullRetryMs);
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
