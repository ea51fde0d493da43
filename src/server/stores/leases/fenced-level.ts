/**
 * The records of one claimed namespace, as the `Level` under its `LevelDatabase`. Safety comes from this fence alone:
 * every write and every read of the database verifies the claim's token and the namespace's write count. Leases only
 * determine when another process may claim.
 */
import type { Clock } from '../../../clock.ts';
import { RaftError } from '../../../errors.ts';
import { messageOf } from '../../hosting/catalog/server-settings.ts';
import { SerialQueue } from '../../../queue.ts';
import type { Level, LevelRange, LevelOperation } from '../../../storage/key-value/leveldb-connection.ts';
import { groupsRange } from '../../../storage/key-value/leveldb-records.ts';
import type { FencedChange, Claimed, Fence, FencedTables, FoundRecord, RecordQuery } from './fenced-tables.ts';
import { RecordCache } from './record-cache.ts';
import { Retries } from './retries.ts';

/** Why a claim has ended. */
export type Loss =
  | { readonly kind: 'taken' | 'cut-off' | 'closed' }
  | { readonly kind: 'rolled-back'; readonly found: number }
  | { readonly kind: 'failed'; readonly problem: string };

export interface FenceListener {
  onWritten(): void;
  onWriteDelayed(problem: string): void;
  onLost(level: FencedLevel, loss: Loss): void;
}

const lossMessages: Readonly<Record<Loss['kind'], string>> = {
  taken: 'another process has taken over this namespace',
  'cut-off': 'this process has lost its connection to the database',
  closed: 'this process has given up its namespaces',
  'rolled-back': 'the database has lost writes that it had acknowledged',
  failed: 'the database has refused a write',
};

/** A write that takes longer than this is reported in `problem`, even if no attempt has failed. */
const slowWriteMs = 3000;
const withValues = Number.POSITIVE_INFINITY;
const withoutValues = -1;

/**
 * A level is usable from `load` until it is closed, which lets the queued writes finish, or lost, which fails them.
 * Both are final. While the database is unavailable, the level stays usable, and its writes wait.
 *
 * Invariants:
 *
 * - One write is in flight at a time. Its number is `writes + 1`, also when it is repeated.
 * - `writes` and the cache change only after the database has acknowledged a write.
 * - A write that fails ends the claim, so no later write can follow a missing one.
 * - A read that the cache answers does not verify the claim. `check` always asks the database.
 */
export class FencedLevel implements Level {
  readonly fence: Fence;
  readonly #tables: FencedTables;
  readonly #clock: Clock;
  readonly #listener: FenceListener;
  readonly #retries: Retries;
  readonly #lost = new AbortController();
  /** Serializes writes, because each takes the next number. */
  readonly #queue = new SerialQueue();
  #cache = RecordCache.empty();
  #writes: number;
  #isActive: boolean;
  #hasHadGroups = false;
  /** The time from which the pending write counts as stalled; null without one. */
  #stalledAt: number | null = null;
  #isClosed = false;

  constructor(tables: FencedTables, clock: Clock, fence: Fence, claimed: Claimed, listener: FenceListener) {
    this.fence = fence;
    this.#tables = tables;
    this.#clock = clock;
    this.#listener = listener;
    this.#retries = new Retries(clock);
    this.#writes = claimed.writes;
    this.#isActive = claimed.isActive;
  }

  /** Fills the cache. Call it once, before any other method. */
  async load(): Promise<void> {
    if (this.#writes === 0) return;
    this.#cache = await RecordCache.load((query) => this.#fetch(query));
    this.#hasHadGroups = (await this.keys({ ...groupsRange, limit: 1 }).all()).length > 0;
  }

  /** Aborted when the claim is lost, with a STORAGE_LOST error. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** The namespace's write count, as far as the database has acknowledged it. */
  get writes(): number {
    return this.#writes;
  }

  /** Whether the namespace has had a group. Otherwise a later owner may discard it, which resets its write count. */
  get hasHadGroups(): boolean {
    return this.#hasHadGroups;
  }

  get problem(): string | null {
    const isStalled = this.#stalledAt !== null && this.#clock.now() >= this.#stalledAt;
    return isStalled ? 'the database is unavailable: saving will resume when it is back' : null;
  }

  /** Ends the claim permanently. Returns the error that all pending and later calls throw. */
  lose(loss: Loss): RaftError {
    if (this.lost.aborted) return this.lost.reason as RaftError;
    const error = new RaftError('STORAGE_LOST', lossMessages[loss.kind]);
    this.#listener.onLost(this, loss);
    this.#retries.abort(error);
    this.#lost.abort(error);
    return error;
  }

  #checkOpen(): void {
    this.lost.throwIfAborted();
    if (this.#isClosed) throw new RaftError('CLOSED', 'the database is closed');
  }

  /** Reads from the database, and loses the claim unless token and write count are as expected. */
  async #fetch(query: RecordQuery | null): Promise<readonly FoundRecord[]> {
    this.lost.throwIfAborted();
    const acknowledged = this.#writes;
    const { token, writes, records } = await this.#retries.run(() => this.#tables.read(this.fence.name, query));
    const isOurs = token === this.fence.token;
    if (writes < acknowledged && (isOurs || this.#hasHadGroups))
      throw this.lose({ kind: 'rolled-back', found: writes });
    if (!isOurs) throw this.lose({ kind: 'taken' });
    this.lost.throwIfAborted();
    return records;
  }

  async #read(select: RecordQuery['select'], maxValueBytes: number): Promise<readonly FoundRecord[]> {
    this.#checkOpen();
    const query = { select, maxValueBytes };
    return this.#cache.find(query) ?? this.#fetch(query);
  }

  async check(): Promise<void> {
    this.#checkOpen();
    await this.#fetch(null);
  }

  /**
   * Repeats an unanswered write under the same number. Looking up whether it has arrived would not do: it can be
   * visible before a synchronous standby has it, and only a write waits for the standby.
   */
  async #write(change: FencedChange): Promise<void> {
    this.lost.throwIfAborted();
    const number = this.#writes + 1;
    const onUnanswered = ({ message }: Error): void => {
      this.#stalledAt = this.#clock.now();
      this.#listener.onWriteDelayed(message);
    };
    this.#stalledAt = this.#clock.now() + slowWriteMs;
    try {
      if (!(await this.#retries.run(() => this.#tables.write(this.fence, number, change), { onUnanswered }))) {
        await this.#fetch(null);
        throw new Error('the write count has changed without this process');
      }
    } catch (error) {
      throw this.lose({ kind: 'failed', problem: messageOf(error) });
    } finally {
      this.#stalledAt = null;
    }
    this.#writes = number;
    this.#cache.apply(change.operations);
    this.#hasHadGroups ||= change.operations.some(({ key }) => key.startsWith(groupsRange.gte));
    this.#listener.onWritten();
  }

  /** Applies the operations atomically and durably. Waits while the database is unavailable. */
  async batch(operations: LevelOperation[]): Promise<void> {
    this.#checkOpen();
    const last = new Map(operations.map((operation) => [operation.key, operation]));
    await this.#queue.run(() => this.#write({ operations: [...last.values()] }));
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return this.batch([{ type: 'put', key, value }]);
  }

  /** See `Claim.markActive`. */
  async markActive(isActive: boolean): Promise<void> {
    this.#checkOpen();
    await this.#queue.run(async () => {
      if (isActive !== this.#isActive) await this.#write({ operations: [], isActive });
      this.#isActive = isActive;
    });
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    return (await this.getMany([key]))[0];
  }

  async getMany(keys: string[]): Promise<(Uint8Array | undefined)[]> {
    const values = new Map((await this.#read({ keys }, withValues)).map(({ key, value }) => [key, value]));
    return keys.map((key) => values.get(key) ?? undefined);
  }

  iterator(range: LevelRange = {}): { all(): Promise<[string, Uint8Array][]> } {
    const entryOf = ({ key, value }: FoundRecord): [string, Uint8Array] => [key, value ?? new Uint8Array()];
    return { all: async () => (await this.#read(range, withValues)).map(entryOf) };
  }

  keys(range: LevelRange = {}): { all(): Promise<string[]> } {
    return { all: async () => (await this.#read(range, withoutValues)).map(({ key }) => key) };
  }

  async approximateSize(gte: string, lt: string): Promise<number> {
    return (await this.#read({ gte, lt }, withoutValues)).reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Refuses further use, and waits for the queued writes. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#queue.run(() => Promise.resolve());
  }
}
