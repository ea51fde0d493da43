/**
 * Stores snapshots as records; part of `StoredState`. At least the newest two snapshots are retained (rule K9),
 * and others may be in the process of being staged. Staging is tracked only in memory, so the first commit after a
 * restart deletes the chunks of all snapshots that are not retained.
 *
 * One record lists the retained snapshots, and each chunk has its own record. Chunks are keyed by a slot number that is
 * not reused while they exist, because a snapshot may be received again while it is still being read.
 */
import type { Index, Snapshot } from '../core/types.ts';
import { crc32c } from '../encoding/crc32c.ts';
import { RaftError } from '../errors.ts';
import { isBytes } from '../realms.ts';
import type { RecordChange, RecordReader } from './record-tables.ts';
import { checksumOf, isStoredNodeId, maxChecksum, decodeRecord, recordBytes, encodeRecord } from './record-format.ts';
import type { SnapshotPin } from './snapshot-readers.ts';
import type { PlannedChanges } from './stored-entries.ts';
import type { SnapshotName, SnapshotPart } from './storage.ts';
import { configurationFields, readConfiguration } from '../encoding/configuration.ts';
import type { FieldReader } from '../encoding/field-reader.ts';

export const retainedSnapshotCount = 2;

interface StagedSnapshot {
  readonly snapshot: SnapshotName;
  readonly slot: number;
  bytes: number;
  checksum: number;
}

const slotRange = (slot: number): RecordChange => ({ table: 'chunks', from: slot, to: slot + 1 });

export class StoredSnapshots {
  /** See `SnapshotRetention`. */
  count: number = retainedSnapshotCount;
  corrupt: readonly string[] = [];
  notBefore: Index = 0;
  /** Returns the pins of the exports that are reading this store. */
  pins: () => readonly SnapshotPin[] = () => [];
  #retained: readonly RetainedSnapshot[] = [];
  readonly #staged: Map<string, StagedSnapshot> = new Map();
  #nextSlot = 1;
  /** The checksum of the record that lists the retained snapshots; 0 if there is none. */
  #sum = 0;
  /** The slots of abandoned stagings and superseded snapshots. The next staged chunk deletes those without a pin. */
  #abandoned: number[] = [];

  /** The retained snapshots, oldest first. */
  get retained(): readonly RetainedSnapshot[] {
    return this.#retained;
  }

  get bytes(): number {
    const all = [...this.#retained.map(({ snapshot }) => snapshot), ...this.#staged.values()];
    return all.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  get newest(): Snapshot | null {
    return this.#retained.at(-1)?.snapshot ?? null;
  }

  /** Returns whether chunks of a snapshot before `index` may be stored. */
  hasChunksBefore(index: Index): boolean {
    return this.#abandoned.length > 0 || this.#retained.some(({ snapshot }) => snapshot.index < index);
  }

  get sum(): number {
    return this.#sum;
  }

  /**
   * Initializes this object from the stored list of snapshots.
   * @returns the changes that delete the chunks of all snapshots that are neither listed nor pinned
   * @throws RaftError STORAGE_CORRUPT
   */
  load(record: unknown): RecordChange[] {
    this.#retained = record === undefined ? [] : decodeSnapshotList(record);
    this.#sum = isBytes(record) ? checksumOf(record) : 0;
    const listed = this.#retained.map(({ slot }) => slot);
    const pinned = this.pins().flatMap((pin) => (pin.slots === 'all' ? [] : pin.slots));
    this.#abandoned = pinned.filter((slot) => !listed.includes(slot));
    const slots = [...listed, ...this.#abandoned].sort((a, b) => a - b);
    this.#nextSlot = (slots.at(-1) ?? 0) + 1;
    const borders = [-1, ...slots, Infinity];
    const changes: RecordChange[] = [];
    for (const [i, to] of borders.slice(1).entries()) {
      const from = (borders[i] ?? 0) + 1;
      if (from < to) changes.push({ table: 'chunks', from, to });
    }
    return changes;
  }

  /**
   * Adds the next chunk of a staged snapshot, and returns the changes that store it.
   * @throws RaftError STORAGE_FAILED if the chunk does not follow the previous one; STORAGE_CORRUPT if the snapshot has
   *   the wrong size or checksum, in which case staging must restart
   */
  stage({ snapshot, offset, data }: SnapshotPart): RecordChange[] {
    const changes = this.#sweep();
    let staged = this.#staged.get(snapshot.id);
    if (offset === 0) {
      if (staged !== undefined) changes.push(slotRange(staged.slot));
      staged = { snapshot, slot: this.#nextSlot++, bytes: 0, checksum: 0 };
      this.#staged.set(snapshot.id, staged);
    }
    if (staged?.bytes !== offset) {
      throw new RaftError(
        'STORAGE_FAILED',
        `expected a snapshot chunk at byte ${staged?.bytes ?? 0}, got ${offset}: restart the transfer`,
      );
    }
    const checksum = crc32c(data, staged.checksum);
    const bytes = offset + data.byteLength;
    const { bytes: whole = Infinity } = snapshot;
    if (bytes > whole || (bytes === whole && checksum !== snapshot.checksum)) {
      this.abandon(snapshot.id);
      const message = `the snapshot at index ${snapshot.index} has the wrong size or checksum: restart the transfer`;
      throw new RaftError('STORAGE_CORRUPT', message);
    }
    Object.assign(staged, { bytes, checksum });
    for (const [at, record] of encodeChunks(staged.slot, offset, data)) {
      changes.push({ table: 'chunks', key: [staged.slot, at], bytes: record });
    }
    return changes;
  }

  /** Discards the staged chunks of a snapshot. Staging it again must restart at offset 0. */
  abandon(id: string): void {
    const staged = this.#staged.get(id);
    if (staged === undefined) return;
    this.#abandoned.push(staged.slot);
    this.#staged.delete(id);
  }

  #sweep(): RecordChange[] {
    const swept = this.#abandoned.filter((slot) => !this.#isPinned(slot));
    this.#abandoned = this.#abandoned.filter((slot) => this.#isPinned(slot));
    return swept.map(slotRange);
  }

  #isPinned(slot: number): boolean {
    return this.pins().some(({ slots }) => slots === 'all' || slots.includes(slot));
  }

  /**
   * Plans the promotion of staged snapshots, in order, so that the last becomes the newest. Superseded snapshots are
   * deleted.
   * @throws RaftError STORAGE_FAILED if a snapshot has not been staged completely
   */
  promote(snapshots: readonly Snapshot[]): PlannedChanges {
    const [newest] = snapshots.slice(-1);
    if (newest === undefined) return { changes: [], sum: this.#sum, done: () => undefined };
    const promoted = snapshots.map((snapshot) => ({ slot: this.#completeSlot(snapshot), snapshot }));
    const all = [...this.#retained, ...promoted];
    const kept = all
      .filter((one) => promoted.includes(one) || !this.corrupt.includes(one.snapshot.id))
      .filter(({ snapshot }) => snapshot === newest || snapshot.index >= this.notBefore)
      .slice(-this.count);
    const stale = [...this.#staged.values()].filter(({ snapshot }) => snapshot.index <= newest.index);
    const slots = new Set([...all, ...stale].map(({ slot }) => slot));
    for (const { slot } of kept) slots.delete(slot);
    const pinned = [...slots].filter((slot) => this.#isPinned(slot));
    for (const slot of pinned) slots.delete(slot);
    const bytes = encodeSnapshotList(kept);
    const sum = checksumOf(bytes);
    return {
      changes: [{ table: 'snapshots', bytes }, ...[...slots].map(slotRange)],
      sum,
      done: () => {
        this.#retained = kept;
        this.#abandoned.push(...pinned);
        this.corrupt = [];
        this.#sum = sum;
        for (const { snapshot } of stale) this.#staged.delete(snapshot.id);
      },
    };
  }

  #completeSlot(snapshot: Snapshot): number {
    // An empty snapshot has no chunks, so it need not have been staged.
    if (snapshot.bytes === 0) return this.#staged.get(snapshot.id)?.slot ?? this.#nextSlot++;
    const staged = this.#staged.get(snapshot.id);
    if (staged?.bytes === snapshot.bytes && staged.checksum === snapshot.checksum) return staged.slot;
    const message =
      `the snapshot at index ${snapshot.index} is incomplete: ${staged?.bytes ?? 0} of ${snapshot.bytes} bytes ` +
      'were staged';
    throw new RaftError('STORAGE_FAILED', message);
  }

  /**
   * Reads `length` bytes of a retained snapshot, or fewer at its end.
   * @throws RaftError STORAGE_FAILED if the snapshot is not retained, STORAGE_CORRUPT if a chunk is missing or corrupt
   */
  async read(records: RecordReader, { id, index }: Snapshot, offset: number, length: number): Promise<Uint8Array> {
    const found = this.#find(id);
    if (found === undefined) throw deletedError(index);
    const { slot, snapshot } = found;
    const end = Math.min(offset + length, snapshot.bytes);
    const result = new Uint8Array(Math.max(0, end - offset));
    if (result.byteLength === 0) return result;
    const stored = await records.chunks(slot, offset, end);
    if (this.#find(id)?.slot !== slot) throw deletedError(index);
    let at = offset;
    for (const [chunkOffset, record] of stored) {
      const chunk = decodeChunk(slot, chunkOffset, record);
      at = copyChunk(chunk, result, offset, at);
    }
    if (at < end) {
      const message = `byte ${at} of the snapshot at index ${index} is missing, so it cannot be sent to other members`;
      throw new RaftError('STORAGE_CORRUPT', message);
    }
    return result;
  }

  #find(id: string): RetainedSnapshot | undefined {
    return this.#retained.findLast(({ snapshot }) => snapshot.id === id);
  }
}

/**
 * Copies a chunk's bytes from snapshot offset `at` on into `result`, which starts at snapshot offset `wantedFrom`.
 * Returns the next offset to copy; that is `at` if the chunk starts later and leaves a gap.
 */
function copyChunk({ offset, data }: Chunk, result: Uint8Array, wantedFrom: number, at: number): number {
  if (offset > at) return at;
  const part = data.subarray(at - offset, wantedFrom + result.byteLength - offset);
  result.set(part, at - wantedFrom);
  return at + part.byteLength;
}

function deletedError(index: number): RaftError {
  return new RaftError('STORAGE_FAILED', `the snapshot at index ${index} has been deleted`);
}

export interface RetainedSnapshot {
  readonly slot: number;
  readonly snapshot: Snapshot;
}

export interface Chunk {
  readonly offset: number;
  readonly data: Uint8Array;
}

/** The maximum overhead of a chunk record, in bytes. */
const chunkOverheadBytes = 32;

const isSnapshotId = (text: string): text is string => text !== '';

/** Encodes the record that lists the retained snapshots, which must be ordered oldest first. */
export function encodeSnapshotList(kept: readonly RetainedSnapshot[]): Uint8Array {
  return encodeRecord(
    kept.map(({ slot, snapshot: { index, term, configuration, id, bytes, checksum } }) => [
      slot,
      index,
      term,
      ...configurationFields(configuration),
      id,
      bytes,
      checksum,
    ]),
  );
}

/**
 * Decodes the record that lists the retained snapshots.
 * @throws RaftError STORAGE_CORRUPT
 */
export function decodeSnapshotList(record: unknown): RetainedSnapshot[] {
  return decodeRecord('the list of snapshots', record, (fields) => {
    const kept: RetainedSnapshot[] = [];
    while (fields.remaining > 0) kept.push(fields.record(readRetainedSnapshot));
    return kept;
  });
}

function readRetainedSnapshot(fields: FieldReader): RetainedSnapshot {
  const slot = fields.integer();
  const index = fields.integer();
  const term = fields.integer();
  const configuration = readConfiguration(fields, isStoredNodeId);
  const id = fields.text(isSnapshotId);
  const bytes = fields.integer();
  const checksum = fields.integer(0, maxChecksum);
  return { slot, snapshot: { index, term, configuration, id, bytes, checksum } };
}

/** Splits snapshot data that starts at `offset` into chunk records, and yields each with its offset. */
export function* encodeChunks(slot: number, offset: number, data: Uint8Array): Generator<[number, Uint8Array]> {
  const length = recordBytes - chunkOverheadBytes;
  for (let at = 0; at < data.byteLength; at += length) {
    yield [offset + at, encodeRecord([slot, offset + at, data.subarray(at, at + length)])];
  }
}

/**
 * Decodes a chunk record, and verifies that it belongs to `slot` and `offset`.
 * @throws RaftError STORAGE_CORRUPT
 */
export function decodeChunk(slot: number, offset: number, record: unknown): Chunk {
  return decodeRecord(`the snapshot chunk at byte ${offset}`, record, (fields) => {
    fields.integer(slot, slot);
    return { offset: fields.integer(offset, offset), data: fields.bytes() };
  });
}
