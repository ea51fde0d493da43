/**
 * Implements `Storage` on top of `RecordTables` (IndexedDB, LevelDB or memory). The truncation, entries and hard state
 * of a batch are written in one atomic commit (rule D7). Writes that arrive while a commit is in flight are merged into
 * the next one, because the databases do not group-commit separate transactions.
 *
 * Consecutive batches share a commit, and so do consecutive snapshot chunks. Batches, chunks and outbox changes are
 * written in order, but different kinds never share a commit, because a member can continue if a chunk or an outbox
 * change does not fit on disk.
 */
import type { Index, PersistentState, Snapshot } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import { earlierWriteFailedError, onlyFreesSpace, mergeBatches, type MergedBatch } from './merged-batches.ts';
import type { RecordChange, RecordTables } from './record-tables.ts';
import { encodeFencingRecord } from './record-format.ts';
import type {
  Batch,
  DigestSlot,
  Durability,
  OutboxChange,
  OutboxContent,
  SnapshotPart,
  SnapshotRange,
  SnapshotRetention,
  Storage,
  WriteOptions,
} from './storage.ts';
import { SnapshotReaders } from './snapshot-readers.ts';
import type { PlannedOutbox } from './stored-outbox.ts';
import { StoredState } from './stored-state.ts';
import type { GroupId, HostId } from '../ids.ts';
import type { HostKeys } from '../identity/host-keys.ts';
import type { Database, GroupChange, GroupRecord, WholeLog } from './database.ts';
import { committedIn, outboxIn, storedIn, type CommittedState } from './cross-tab-database.ts';

type Done = (error: RaftError | null) => void;

type Job =
  | { readonly kind: 'batch'; readonly batch: Batch; readonly done: Done }
  | { readonly kind: 'part'; readonly part: SnapshotPart; readonly done: Done }
  | { readonly kind: 'outbox'; readonly change: OutboxChange; readonly done: Done };

type BatchJob = Extract<Job, { kind: 'batch' }>;
type PartJob = Extract<Job, { kind: 'part' }>;

/** The snapshot chunks and outbox changes of a commit, as opposed to its batches. */
interface MoreChanges extends WriteOptions {
  readonly chunks?: readonly RecordChange[];
  readonly outbox?: PlannedOutbox;
}

/**
 * The approximate maximum of snapshot bytes per commit. It is limited because log and vote writes wait for that commit.
 */
const maxChunkBytesPerCommit = 512 * 1024;

function asRaftError(what: string, cause: unknown): RaftError {
  return cause instanceof RaftError
    ? cause
    : new RaftError('STORAGE_FAILED', `${what} failed: ${String(cause)}`, { cause });
}

function isEmpty({ snapshots, start, hardState, truncateFrom, entries }: MergedBatch): boolean {
  const changesLog = start !== null || truncateFrom !== null || entries.length > 0;
  return !changesLog && hardState === null && snapshots.length === 0;
}

export class RecordStorage implements Storage {
  readonly #records: RecordTables;
  readonly #stored: StoredState;
  #queue: Job[] = [];
  #isFlushing = false;
  #state: 'new' | 'open' | 'full' = 'new';
  #failure: RaftError | null = null;
  #writePostponed: (() => void) | undefined;
  #unreadable: ((range: SnapshotRange) => void) | undefined;
  readonly #closed: (() => void) | undefined;

  /**
   * @param stored a `StoredState` that has not been loaded yet
   * @param closed called by `close`
   */
  constructor(records: RecordTables, stored: StoredState = new StoredState(), closed?: () => void) {
    this.#closed = closed;
    this.#records = records;
    this.#stored = stored;
  }

  get durability(): Durability {
    return this.#records.durability;
  }

  get problem(): string | null {
    return this.#records.problem ?? null;
  }

  /** @internal */
  get retention(): SnapshotRetention {
    return this.#stored.snapshots;
  }

  /** @internal */
  get digestSlot(): DigestSlot {
    return this.#stored;
  }

  /** @internal */
  hasDataThrough(index: Index): boolean {
    return this.#stored.hasDataThrough(index);
  }

  get outbox(): OutboxContent {
    return this.#stored.outbox.loaded;
  }

  load(done: (result: PersistentState | null | RaftError) => void): void {
    this.#load().then(done, (cause: unknown) => {
      this.#failure ??= asRaftError('reading the storage', cause);
      done(this.#failure);
    });
  }

  async #load(): Promise<PersistentState | null> {
    const { claimed, ...records } = await this.#records.claim(encodeFencingRecord());
    const state = this.#stored.load(records, claimed);
    this.#state = 'open';
    return state;
  }

  write(batch: Batch, done: Done): void {
    this.#enqueue({ kind: 'batch', batch, done });
  }

  stage(part: SnapshotPart, done: Done): void {
    this.#enqueue({ kind: 'part', part, done });
  }

  keep(change: OutboxChange, done: Done): void {
    this.#enqueue({ kind: 'outbox', change, done });
  }

  #enqueue(job: Job): void {
    this.#queue.push(job);
    if (!this.#isFlushing) void this.#flushAll();
  }

  async #flushAll(): Promise<void> {
    this.#isFlushing = true;
    // Yield first, so that no `done` callback runs before the call that queued it has returned.
    await Promise.resolve();
    while (this.#queue.length > 0) {
      const [first] = this.#queue;
      if (first?.kind === 'outbox') {
        this.#queue.shift();
        const outbox = this.#stored.outbox.plan(first.change);
        first.done(await this.#commit('updating the outbox', [], { ...first.change, outbox }));
      } else if (first?.kind === 'part') await this.#storeParts(this.#takeParts());
      else await this.#writeBatches(this.#takeBatches());
    }
    this.#isFlushing = false;
  }

  #takeBatches(): BatchJob[] {
    const jobs: BatchJob[] = [];
    for (const job of this.#queue) {
      if (job.kind !== 'batch') break;
      jobs.push(job);
    }
    this.#queue = this.#queue.slice(jobs.length);
    return jobs;
  }

  /** Removes and returns every queued batch, leaving snapshot chunks and outbox changes in the queue. */
  #takeAllBatches(): BatchJob[] {
    const jobs = this.#queue.filter((job) => job.kind === 'batch');
    this.#queue = this.#queue.filter((job) => job.kind !== 'batch');
    return jobs;
  }

  #takeParts(): PartJob[] {
    const jobs: PartJob[] = [];
    let bytes = 0;
    for (const job of this.#queue) {
      if (job.kind !== 'part' || bytes > maxChunkBytesPerCommit) break;
      jobs.push(job);
      bytes += job.part.data.byteLength;
    }
    this.#queue = this.#queue.slice(jobs.length);
    return jobs;
  }

  async #writeBatches(jobs: readonly BatchJob[]): Promise<void> {
    if (this.#state !== 'full') {
      const error = await this.#commitBatches(jobs);
      const isFull = error?.code === 'QUOTA_EXCEEDED';
      if (isFull) this.#state = 'full';
      // Fail the queued batches too. They were issued before the member knew that the disk is full, so none frees
      // space.
      const behind = isFull ? this.#takeAllBatches() : [];
      for (const { done } of jobs) done(error);
      for (const { done } of behind) done(earlierWriteFailedError());
      return;
    }
    // Until a batch with `resumes` retries the failed write, accept only batches that free space, to avoid a gap.
    const resumed = jobs.findIndex(({ batch }) => batch.resumes === true);
    for (const { batch, done } of resumed < 0 ? jobs : jobs.slice(0, resumed)) {
      done(
        onlyFreesSpace(batch) ? await this.#commitBatches([{ kind: 'batch', batch, done }]) : earlierWriteFailedError(),
      );
    }
    if (resumed < 0) return;
    const again = jobs.slice(resumed);
    const error = await this.#commitBatches(again);
    if (error === null) this.#state = 'open';
    else this.#failure ??= error;
    for (const { done } of again) done(error);
  }

  /**
   * Commits the batches and other changes atomically. Resolves to the error, or to null on success. Any error other
   * than QUOTA_EXCEEDED is permanent: all later commits fail.
   */
  async #commit(
    what: string,
    batches: readonly Batch[],
    { chunks = [], outbox, isRelaxed = false, kept }: MoreChanges = {},
  ): Promise<RaftError | null> {
    try {
      if (this.#failure !== null) throw this.#failure;
      if (this.#state === 'new')
        throw new RaftError('STORAGE_FAILED', 'the storage must be loaded before it is written');
      const merged = mergeBatches(batches);
      if (isEmpty(merged) && chunks.length === 0 && outbox === undefined) {
        await this.#records.check(this.#stored.lastNumber);
        return null;
      }
      const { changes, done } = this.#stored.plan(merged, chunks, outbox, isRelaxed);
      await this.#records.commit(changes, { isRelaxed, ...(kept && { kept }) });
      done();
      return null;
    } catch (cause) {
      const error = asRaftError(what, cause);
      if (error.code !== 'QUOTA_EXCEEDED') this.#failure ??= error;
      return error;
    }
  }

  #commitBatches(jobs: readonly BatchJob[]): Promise<RaftError | null> {
    const batches = jobs.map(({ batch }) => batch);
    const isRelaxed = batches.every((batch) => batch.isRelaxed === true);
    return this.#commit('writing to the storage', batches, { isRelaxed });
  }

  async #storeParts(jobs: readonly PartJob[]): Promise<void> {
    const results = jobs.map(({ part }) => this.#stage(part));
    const chunks = results.flatMap((result) => (result instanceof RaftError ? [] : result));
    const failure = await this.#commit('storing a snapshot chunk', [], { chunks });
    if (failure !== null) for (const { part } of jobs) this.#stored.snapshots.abandon(part.snapshot.id);
    jobs.forEach(({ done }, i) => {
      const result = results[i];
      done(failure ?? (result instanceof RaftError ? result : null));
    });
  }

  #stage(part: SnapshotPart): RecordChange[] | RaftError {
    try {
      return this.#stored.snapshots.stage(part);
    } catch (cause) {
      return asRaftError('storing a snapshot chunk', cause);
    }
  }

  readSnapshot(
    snapshot: Snapshot,
    offset: number,
    length: number,
    done: (result: Uint8Array | RaftError) => void,
  ): void {
    this.#read(snapshot, offset, length).then(done, (cause: unknown) => done(asRaftError('reading a snapshot', cause)));
  }

  async #read(snapshot: Snapshot, offset: number, length: number): Promise<Uint8Array> {
    // Yield first, so that `done` is never called synchronously. An earlier chunk may also still be in flight.
    await Promise.resolve();
    if (this.#failure?.code === 'CLOSED') throw this.#failure;
    return this.#stored.snapshots.read(this.#records, snapshot, offset, length);
  }

  /** @internal */
  onUnreadable(listener: (range: SnapshotRange) => void): void {
    this.#unreadable = listener;
  }

  /** @internal */
  reportUnreadable(range: SnapshotRange): void {
    this.#unreadable?.(range);
  }

  onFlush(writePostponed: () => void): void {
    this.#writePostponed = writePostponed;
  }

  /** Issues the owner's postponed writes, and resolves once all queued writes have completed. See `Database.flush`. */
  async flush(): Promise<void> {
    this.#writePostponed?.();
    if (!this.#isFlushing) return;
    // Writes complete in order, so an empty batch completes after all earlier writes.
    await new Promise((done) => this.write({ hardState: null, truncateFrom: null, entries: [] }, done));
  }

  close(): void {
    this.#failure ??= new RaftError('CLOSED', 'the storage is closed');
    this.#closed?.();
  }
}

/** Creates the error for a group whose `GroupRecord` is corrupt. */
export const corruptGroupError = (group: GroupId): RaftError =>
  new RaftError(
    'STORAGE_CORRUPT',
    `the record of group ${String(group)} is corrupt: delete it with forgetGroup and join again`,
  );

/** A `Database` built on checksummed records. The base class of the IndexedDB, LevelDB and in-memory databases. */
export abstract class RecordDatabase implements Database {
  /** The most recently opened `RecordStorage` of each store, until it is closed. */
  readonly #owners = new Map<GroupId, RecordStorage>();
  /** @internal */
  readers: SnapshotReaders = new SnapshotReaders();
  abstract readonly host: HostId;
  abstract readonly keys: HostKeys;
  abstract addGroup(record: GroupRecord): Promise<void>;
  abstract updateGroup(group: GroupId, change: GroupChange, options?: WriteOptions): Promise<void>;
  abstract removeGroup(group: GroupId): Promise<void>;
  /**
   * Closes the database. Implementations must await `flush` first, so that recently closed members finish their last
   * write.
   */
  abstract close(): Promise<void>;

  /** Maps each stored group to its record, or to the error that occurred when reading the record. */
  abstract listed(): Promise<ReadonlyMap<GroupId, GroupRecord | RaftError>>;
  /** Returns the raw records of a store. Reading them does not fence off the member that has the store open. */
  abstract records(group: GroupId): RecordTables;

  async groups(): Promise<readonly GroupRecord[]> {
    return [...(await this.listed()).values()].flatMap((record) => (record instanceof RaftError ? [] : record));
  }

  async group(group: GroupId): Promise<GroupRecord | null> {
    const record = (await this.listed()).get(group) ?? null;
    if (record instanceof RaftError) throw record;
    return record;
  }

  storage(group: GroupId): Storage {
    const { readers } = this;
    const stored = new StoredState();
    stored.snapshots.pins = () => readers.pinsOf(group);
    const storage = new RecordStorage(this.records(group), stored, () => {
      if (readers.owners.get(group) === storage) readers.owners.delete(group);
      if (this.#owners.get(group) === storage) this.#owners.delete(group);
    });
    readers.owners.set(group, storage);
    this.#owners.set(group, storage);
    return storage;
  }

  async flush(store?: GroupId): Promise<void> {
    if (store === undefined) await Promise.all([...this.#owners.values()].map((owner) => owner.flush()));
    else await this.#owners.get(store)?.flush();
  }

  async waiting(_group: GroupId, store: GroupId): Promise<number> {
    return (await this.records(store).read()).commands.length;
  }

  /** Reads the committed part of a store without opening it for writing; null if the store is empty. */
  async committed(store: GroupId): Promise<CommittedState | null> {
    await this.flush(store);
    return committedIn(this.records(store));
  }

  /** @internal */
  readOutbox(store: GroupId): Promise<OutboxContent> {
    return outboxIn(this.records(store));
  }

  /** @internal */
  async wholeLog(store: GroupId): Promise<WholeLog | null> {
    await this.flush(store);
    return storedIn(this.records(store));
  }
}
