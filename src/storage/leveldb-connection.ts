/**
 * An open LevelDB database, for `LevelDatabase` and its records. After a write that failed, LevelDB goes on behind a
 * torn record in its log: it acknowledges what follows, and skips it at the next start. So the database is opened anew
 * before anything else is acknowledged, which stores whole what was acknowledged until then. That needs one write at a
 * time; those that wait meanwhile share the next one, and its sync, as they do inside LevelDB.
 */
import { RaftError } from '../errors.ts';

export type Operation =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: string };

/** Keys from `gte` on, to less than `lt` or to `lte`. */
export interface LevelRange {
  readonly gte?: string;
  readonly lt?: string;
  readonly lte?: string;
  readonly reverse?: boolean;
  readonly limit?: number;
}

/** What is used of `ClassicLevel`. Other stores of sorted keys can stand in for it. */
export interface Level {
  get(key: string): Promise<Uint8Array | undefined>;
  getMany(keys: string[]): Promise<(Uint8Array | undefined)[]>;
  put(key: string, value: Uint8Array, options: { readonly sync: boolean }): Promise<void>;
  /** Makes changes as one: all or none. */
  batch(operations: Operation[], options: { readonly sync: boolean }): Promise<void>;
  iterator(range?: LevelRange): { all(): Promise<[string, Uint8Array][]> };
  keys(range?: LevelRange): { all(): Promise<string[]> };
  approximateSize(start: string, end: string): Promise<number>;
  close(): Promise<void>;
  /** Throws when another process has taken the store over (D13). Left out where none can. */
  check?(): Promise<void>;
}

interface WaitingWrite {
  readonly operations: readonly Operation[];
  readonly isSynced: boolean;
  readonly done: () => void;
  readonly failed: (cause: unknown) => void;
}

/** How long to wait for room on a full disk before each further attempt, in milliseconds. */
const defaultFullMs = 1000;

/** As operating systems say that a disk, a quota or a file has no more room. LevelDB passes on the text alone. */
const noRoom = /no space left|quota exceeded|file too large|not enough space/i;

function textOf(error: unknown): string {
  return error instanceof Error ? `${error.message} ${textOf(error.cause)}` : '';
}

export const isFull = (error: unknown): boolean => noRoom.test(textOf(error));

export class LevelConnection {
  readonly #open: () => Promise<Level>;
  readonly #fullMs: number;
  #level: Promise<Level>;
  #waiting: WaitingWrite[] = [];
  #isWriting = false;
  #isClosed = false;
  /** Why writes wait, as a sentence for users; null if they do not. */
  problem: string | null = null;

  /**
   * @param open opens the database anew
   * @param level the open database
   */
  constructor(open: () => Promise<Level>, level: Level, fullMs: number = defaultFullMs) {
    this.#open = open;
    this.#level = Promise.resolve(level);
    this.#fullMs = fullMs;
  }

  /** Runs an action that only reads. If the database is opened anew meanwhile, it runs again. */
  read<Result>(action: (level: Level) => Promise<Result>): Promise<Result> {
    return this.#use(action, false);
  }

  /** Makes changes as one: all or none. While the disk is full, this waits. */
  write(operations: readonly Operation[], isSynced = true): Promise<void> {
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
        this.problem = null;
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
          // The database is not reopened while it closes, so nothing may be written behind a torn record.
          if (isWrite) await opened.then((level) => level.close()).catch(() => undefined);
          throw error;
        }
        // Another action has found it broken, and closed it below this one.
        if (this.#level !== opened) continue;
        const mayWait = isFull(error);
        if (isWrite || mayWait) {
          this.#level = this.#openAnew(opened, mayWait);
          // The next action tells how that ended.
          this.#level.catch(() => undefined);
        }
        if (!mayWait) throw error;
      }
    }
  }

  async #openAnew(before: Promise<Level>, waits: boolean): Promise<Level> {
    if (waits) this.problem = 'the disk is full: saving will resume when space is available';
    await before.then((level) => level.close()).catch(() => undefined);
    if (waits) await new Promise((resolve) => setTimeout(resolve, this.#fullMs));
    if (this.#isClosed) throw new RaftError('CLOSED', 'the database is closed');
    return this.#open();
  }

  /** @param lastWrites awaited first. From now on a write fails on a full disk instead of waiting. */
  async close(lastWrites?: Promise<void>): Promise<void> {
    this.#isClosed = true;
    await lastWrites;
    const level = await this.#level.catch(() => null);
    await level?.close();
  }
}
