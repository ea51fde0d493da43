/**
 * The disk of a simulated process, which outlives it: written in atomic batches, as the storage contract demands. The
 * checkers see every batch together with the state before it.
 */
import { entryBytes, type HardState, type Index, type LogStart, type Term } from '../../src/core/types.ts';
import type { Batch } from '../../src/storage/storage.ts';
import { MemoryDisk, MemoryOutbox } from './memory-disk.ts';
import { MemorySnapshots } from './memory-snapshots.ts';

/** What the checkers can see of a disk. */
export interface DiskView {
  readonly hardState: HardState;
  readonly start: LogStart;
  readonly lastIndex: Index;
  termAt(index: Index): Term | undefined;
}

export class SimDisk extends MemoryDisk implements DiskView {
  declare hardState: HardState;
  declare start: LogStart;
  readonly #founding: LogStart;
  /** Whether the browser has evicted the store. */
  isEvicted = false;
  /** Whether a stored record fails its checksum. */
  isDamaged = false;

  constructor(start: LogStart) {
    super();
    this.#founding = start;
    this.wipe();
  }

  get lastIndex(): Index {
    return this.start.index + this.entries.length;
  }

  termAt(index: Index): Term | undefined {
    if (index === this.start.index) return this.start.term;
    return this.entries[index - this.start.index - 1]?.term;
  }

  /** Applies a batch. Throws, which fails the simulation, if the batch violates the storage contract. */
  override perform(batch: Batch): void {
    const { snapshot, start, truncateFrom, entries } = batch;
    if (snapshot && !this.snapshots.holds(snapshot)) throw new Error(`snapshot ${snapshot.id} is incomplete`);
    const begins = start?.index ?? this.start.index;
    if (begins < this.start.index)
      throw new Error(`a batch moves the log start back from index ${this.start.index} to ${begins}`);
    let last = Math.max(begins, Math.min(this.lastIndex, (truncateFrom ?? Number.POSITIVE_INFINITY) - 1));
    for (const { index } of entries) {
      if (index !== last + 1) throw new Error(`a batch appends entry ${index}, but the next index is ${last + 1}`);
      last = index;
    }
    super.perform(batch);
  }

  /** Deletes everything. */
  wipe(): void {
    this.beforeWrite();
    this.hardState = { term: 0, vote: null, commit: 0 };
    this.start = this.#founding;
    this.entries = [];
    this.digest = null;
    this.snapshots = new MemorySnapshots();
    this.outbox = new MemoryOutbox();
  }

  /** Deletes the snapshots. Returns whether that loses data, which it does if the log has been compacted. */
  loseSnapshots(): boolean {
    this.snapshots = new MemorySnapshots();
    return this.start.index > 0;
  }

  get bytes(): number {
    return bytesOn(this);
  }
}

/** Bytes used by the log, complete and staged snapshots, and the outbox. */
export function bytesOn({ state, snapshots, outbox }: MemoryDisk): number {
  let { bytes } = snapshots;
  for (const entry of state?.entries ?? []) bytes += entryBytes(entry);
  for (const { payload } of outbox.content.commands) bytes += payload.byteLength;
  return bytes;
}
