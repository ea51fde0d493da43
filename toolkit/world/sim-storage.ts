/**
 * The `Storage` of one instance of a simulated process. It has latency, fails on demand, and loses pending writes in a
 * crash. Operations reach the disk in the order issued, even while the process is frozen.
 */
import { entryBytes, type PersistentState, type Snapshot } from '../../src/core/types.ts';
import { RaftError } from '../../src/errors.ts';
import { earlierWriteFailedError, onlyFreesSpace } from '../../src/storage/merged-batches.ts';
import {
  type Batch,
  type DigestSlot,
  type Durability,
  type OutboxContent,
  type OutboxChange,
  type SnapshotPart,
  type SnapshotRetention,
  type Storage,
} from '../../src/storage/storage.ts';
import type { MemoryDisk } from './memory-disk.ts';
import type { ProcessClock } from './process-clock.ts';
import { bytesOn } from './sim-disk.ts';

/** The current behaviour of a disk. */
export interface DiskFaults {
  /** Milliseconds that the next operation takes. */
  delay(): number;
  /** Additional milliseconds for opening the store. */
  openDelay: number;
  /** Number of next operations that fail before they reach the disk. */
  failingWrites: number;
  failingReads: number;
  /**
   * Number of next operations that reach the disk but are reported as failed: the worst case of an aborted transaction.
   */
  failingAfterWrites: number;
  /** The capacity of the disk in bytes; infinity for no limit. */
  quota: number;
  /** The number of upcoming batches with entries that fail with `QUOTA_EXCEEDED`, regardless of `quota`. */
  refusals: number;
  /** Called at each of those failures. */
  onRefusal?: () => void;
  /** Whether a record fails its checksum. */
  readonly isDamaged: boolean;
}

/** Returns `DiskFaults` with no active fault. */
export function healthyDisk(delay: () => number): DiskFaults {
  const counts = { openDelay: 0, failingWrites: 0, failingReads: 0, failingAfterWrites: 0, refusals: 0 };
  return { delay, ...counts, quota: Number.POSITIVE_INFINITY, isDamaged: false };
}

/** The hooks by which a mutant introduces a storage bug. */
export interface StorageMutant {
  /** Whether a batch is acknowledged before it is durable. */
  readonly acknowledgesEarly?: (batch: Batch) => boolean;
  /** Transforms a batch before it is written. */
  readonly writes?: (batch: Batch) => Batch;
  /** Transforms an outbox change before it is written. */
  readonly keeps?: (change: OutboxChange) => OutboxChange;
  /** Changes the reported error of a failed batch; null reports success. */
  readonly answers?: (error: RaftError) => RaftError | null;
}

type FullDiskProbe =
  | 'disk-full'
  | 'disk-relieved'
  | 'disk-stayed-full'
  | 'snapshot-without-room'
  | 'outbox-without-room';

export interface SimStorageInit {
  /** The process's clock. Completions are delivered through it, and so only while the process is awake. */
  readonly clock: Pick<ProcessClock, 'queue' | 'run'>;
  readonly disk: MemoryDisk;
  readonly faults: DiskFaults;
  /** The durability that the store reports. Default: `strict`. */
  readonly durability?: Durability;
  /** Called before each write. Returns false to drop the write, because the process is crashing. */
  readonly leaves?: () => boolean;
  /** Called before an operation reaches the disk. */
  readonly writing?: (batch: Batch) => void;
  readonly mutant?: StorageMutant | null;
  readonly reached?: (what: FullDiskProbe) => void;
}

interface Operation {
  /** Whether the operation stages a snapshot chunk or promotes a snapshot. */
  readonly isOfSnapshot: boolean;
  /** The disk space that the operation needs, in bytes. Space that it frees is available only to later operations. */
  readonly bytes: number;
  /** The batch to write; null for snapshot chunks and outbox changes. */
  readonly batch: Batch | null;
  /** Called if the disk is too full for the operation. Not used for batches, which the store tracks itself. */
  readonly refused?: () => void;
  /** Performs the operation. Returns a non-fatal error, or null. */
  readonly perform: () => RaftError | null;
  readonly done: (error: RaftError | null) => void;
}

/** Size of a vote, a placement, or the removal of a command. */
const recordBytes = 16;

function noRoom(): RaftError {
  return new RaftError('QUOTA_EXCEEDED', 'the disk is full');
}

function bytesOf({ hardState, entries }: Batch): number {
  return entries.reduce((sum, entry) => sum + entryBytes(entry), hardState === null ? 0 : recordBytes);
}

export class SimStorage implements Storage {
  readonly durability: Durability;
  readonly #init: SimStorageInit;
  /** Operations that were issued and are not on disk yet. */
  #pending: Operation[] = [];
  /** The number of snapshot operations whose completion has not been delivered to the member yet. */
  #pendingSnapshotOperations = 0;
  #free = 0;
  #failure: RaftError | null = null;
  /**
   * The full-disk state. After a batch fails for lack of space, later batches are refused: the state is `refused` until
   * the member is notified, and then `full` until the member retries the batch.
   */
  #spaceState: 'open' | 'refused' | 'full' = 'open';
  /** The operations issued before the member was notified of the full disk. The batches among them fail too. */
  #behind: ReadonlySet<Operation> = new Set();
  #isGone = false;
  readonly outbox: OutboxContent;
  /** @internal */
  readonly retention: SnapshotRetention;
  /** @internal */
  readonly digestSlot: DigestSlot;
  /** Bytes of snapshots that are being read. */
  bytesBeingRead = 0;

  constructor(init: SimStorageInit) {
    this.#init = init;
    this.durability = init.durability ?? 'strict';
    // Fence earlier instances: only the store that was opened last may write.
    init.disk.claim(this);
    init.disk.snapshots.clean();
    this.retention = init.disk.snapshots;
    this.digestSlot = { digest: init.disk.digest };
    this.outbox = init.disk.outbox.content;
  }

  load(done: (result: PersistentState | null | RaftError) => void): void {
    const { clock, disk, faults } = this.#init;
    clock.queue.after(faults.openDelay + faults.delay(), () => {
      clock.run(() => {
        done(this.#failsToRead() ?? disk.state);
      });
    });
  }

  keep(change: OutboxChange, done: (error: RaftError | null) => void): void {
    if (this.#init.leaves?.() === false) return;
    const { disk, mutant, reached } = this.#init;
    const { digest } = this.digestSlot;
    const perform = (): null => {
      disk.beforeWrite(change);
      disk.outbox.change(mutant?.keeps?.(change) ?? change);
      disk.digest = digest;
      return null;
    };
    const refused = (): void => {
      reached?.('outbox-without-room');
    };
    const bytes = change.add.reduce((sum, { payload }) => sum + payload.byteLength, recordBytes);
    this.#issue({ isOfSnapshot: false, bytes, batch: null, refused, perform, done });
  }

  #failsToRead(): RaftError | null {
    const { faults } = this.#init;
    if (faults.isDamaged) return new RaftError('STORAGE_CORRUPT', 'a record fails its checksum');
    if (faults.failingReads === 0) return null;
    faults.failingReads--;
    return new RaftError('STORAGE_FAILED', 'the disk could not be read');
  }

  write(batch: Batch, done: (error: RaftError | null) => void): void {
    if (this.#init.leaves?.() === false) return;
    const { clock, disk, writing, mutant } = this.#init;
    const { digest } = this.digestSlot;
    const isEarly = mutant?.acknowledgesEarly?.(batch) === true;
    const perform = (): null => {
      const written = mutant?.writes?.(batch) ?? batch;
      writing?.(written);
      disk.perform(written);
      disk.digest = digest;
      return null;
    };
    const answer = (error: RaftError | null): void => {
      if (!isEarly) done(error === null || mutant?.answers === undefined ? error : mutant.answers(error));
    };
    const isOfSnapshot = (batch.snapshot ?? null) !== null;
    this.#issue({ isOfSnapshot, bytes: bytesOf(batch), batch, perform, done: answer });
    if (isEarly) {
      clock.queue.after(0, () => {
        clock.run(() => {
          done(null);
        });
      });
    }
  }

  stage(part: SnapshotPart, done: (error: RaftError | null) => void): void {
    if (this.#init.leaves?.() === false) return;
    const { disk, reached } = this.#init;
    const perform = (): RaftError | null => disk.snapshots.stage(part);
    const refused = (): void => {
      reached?.('snapshot-without-room');
      disk.snapshots.abandon(part.snapshot.id);
    };
    this.#issue({ isOfSnapshot: true, bytes: part.data.byteLength, batch: null, refused, perform, done });
  }

  #issue(operation: Operation): void {
    const { clock, faults } = this.#init;
    this.#pending.push(operation);
    if (operation.isOfSnapshot) this.#pendingSnapshotOperations++;
    this.#free = Math.max(this.#free, clock.queue.now + faults.delay());
    clock.queue.after(this.#free - clock.queue.now, () => {
      if (this.#pending[0] === operation && !this.#isGone) this.#perform();
    });
  }

  #perform(): void {
    const operation = this.#pending.shift();
    if (operation === undefined) return;
    const wasOpen = this.#spaceState === 'open';
    const error = this.#attempt(operation);
    const isNews = wasOpen && this.#spaceState === 'refused';
    this.#init.clock.run(() => {
      if (isNews) {
        this.#spaceState = 'full';
        this.#behind = new Set(this.#pending);
      }
      if (operation.isOfSnapshot) this.#pendingSnapshotOperations--;
      operation.done(error);
    });
  }

  /** Carries out an operation, and returns the error to report, or null. */
  #attempt(operation: Operation): RaftError | null {
    const { faults, disk } = this.#init;
    if (!disk.isOwnedBy(this)) {
      this.#failure ??= new RaftError('STORAGE_LOST', 'another process has taken over this store');
    } else if (faults.failingWrites > 0) {
      faults.failingWrites--;
      this.#failure ??= new RaftError('STORAGE_FAILED', 'the disk could not be written');
    }
    const error = this.#failure ?? this.#refusal(operation) ?? operation.perform();
    if (error !== null || faults.failingAfterWrites === 0) return error;
    faults.failingAfterWrites--;
    this.#failure = new RaftError('STORAGE_FAILED', 'the transaction was reported as aborted');
    return this.#failure;
  }

  /**
   * Returns an error if the disk is too full for the operation, or if an earlier batch is still waiting for space (D8).
   */
  #refusal(operation: Operation): RaftError | null {
    const { reached } = this.#init;
    const { batch } = operation;
    if (batch === null) {
      if (this.#hasRoom(operation)) return null;
      operation.refused?.();
      return noRoom();
    }
    if (this.#spaceState === 'open') {
      if (this.#hasRoom(operation)) return null;
      reached?.('disk-full');
      this.#spaceState = 'refused';
      return noRoom();
    }
    if (this.#spaceState === 'refused' || this.#behind.has(operation)) return earlierWriteFailedError();
    if (batch.resumes !== true) return onlyFreesSpace(batch) ? null : earlierWriteFailedError();
    const hasRoom = this.#hasRoom(operation);
    reached?.(hasRoom ? 'disk-relieved' : 'disk-stayed-full');
    if (hasRoom) this.#spaceState = 'open';
    else this.#failure = noRoom();
    return this.#failure;
  }

  #hasRoom({ batch, bytes }: Operation): boolean {
    const { faults, disk } = this.#init;
    if (faults.refusals > 0 && (batch?.entries.length ?? 0) > 0) {
      faults.refusals--;
      faults.onRefusal?.();
      return false;
    }
    // Summing the disk's contents is slow, so skip it when there is no quota.
    return faults.quota === Number.POSITIVE_INFINITY || bytes === 0 || bytesOn(disk) + bytes <= faults.quota;
  }

  readSnapshot(
    snapshot: Snapshot,
    offset: number,
    length: number,
    done: (result: Uint8Array | RaftError) => void,
  ): void {
    const { clock, disk, faults } = this.#init;
    this.bytesBeingRead += length;
    clock.queue.after(faults.delay(), () => {
      const data = disk.snapshots.read(snapshot, offset, length);
      clock.run(() => {
        this.bytesBeingRead -= length;
        done(this.#failsToRead() ?? data ?? new RaftError('STORAGE_FAILED', 'the requested snapshot has been deleted'));
      });
    });
  }

  get pendingWrites(): number {
    return this.#pending.length;
  }

  get isStaging(): boolean {
    return this.#pending.some(({ isOfSnapshot, batch }) => isOfSnapshot && batch === null);
  }

  /** Whether a snapshot or chunk is being written, or its completion has not been delivered yet. */
  get isKeepingSnapshot(): boolean {
    return this.#pendingSnapshotOperations > 0;
  }

  /** Simulates a crash: the first `reached(pending)` pending operations still reach the disk, and the rest are lost. */
  crash(reached: (pending: number) => number): void {
    if (this.#isGone) return;
    this.#isGone = true;
    const isOurs = this.#init.disk.isOwnedBy(this) && this.#failure === null;
    const count = isOurs ? reached(this.#pending.length) : 0;
    for (const operation of this.#pending.splice(0).slice(0, count)) {
      if (this.#refusal(operation) === null) operation.perform();
    }
  }

  /** Turns the preceding `crash` into a power cut, unless another process is running on the disk. @internal */
  losePower(): void {
    if (this.#init.disk.isOwnedBy(this)) this.#init.disk.losePower();
  }

  close(): void {
    this.#failure ??= new RaftError('CLOSED', 'the storage is closed');
  }
}
