/** Reads and verifies the records of a store for `exportGroup`, while its member may be taking further snapshots. */
import { crc32c } from '../encoding/crc32c.ts';
import { RaftError } from '../errors.ts';
import type { GroupId } from '../ids.ts';
import { isBytes } from '../realms.ts';
import type { RecordDatabase } from './record-storage.ts';
import type { RecordReader, StoredRecords } from './record-tables.ts';
import type { SnapshotPin } from './snapshot-readers.ts';
import type { SnapshotRange } from './storage.ts';
import { decodeChunk, type RetainedSnapshot } from './stored-snapshots.ts';
import { StoredState } from './stored-state.ts';

interface ChunkRecord {
  readonly key: readonly [slot: number, offset: number];
  readonly bytes: Uint8Array;
}

interface Failure {
  readonly range: SnapshotRange;
  readonly cause: unknown;
}

export class PinnedStore {
  readonly #database: RecordDatabase;
  readonly #records: RecordReader;
  readonly #pin: SnapshotPin;
  readonly #pieceBytes: number;
  #retained: readonly RetainedSnapshot[] = [];

  /** Pins the snapshots of `store` until `release` is called. */
  constructor(database: RecordDatabase, store: GroupId, pieceBytes: number) {
    this.#database = database;
    this.#records = database.records(store);
    this.#pin = { store, slots: 'all' };
    this.#pieceBytes = pieceBytes;
    database.readers.pins.add(this.#pin);
  }

  /**
   * Reads all records except snapshot chunks.
   * @throws RaftError STORAGE_CORRUPT, STORAGE_FAILED
   */
  async read(): Promise<StoredRecords> {
    // This also completes a deletion that was planned before the pin.
    await this.#database.flush(this.#pin.store);
    const stored = await this.#records.read();
    this.#retained = verifiedListIn(stored);
    this.#pin.slots = this.#retained.map(({ slot }) => slot);
    return stored;
  }

  /**
   * Yields the chunks of the snapshots that `read` has found, in key order. An older snapshot ends where it is
   * unreadable, because an import needs only the newest.
   * @throws RaftError STORAGE_CORRUPT; STORAGE_FAILED, also if the group or, by another tab, a snapshot was deleted
   */
  async *chunks(): AsyncGenerator<ChunkRecord> {
    for (const retained of this.#retained.toSorted((one, other) => one.slot - other.slot)) {
      const failure = yield* this.#chunksOf(retained);
      if (failure !== null && retained === this.#retained.at(-1)) throw await this.#report(retained, failure);
    }
  }

  /** Reports a failed read to the store's owner, and returns the error for the caller. */
  async #report(retained: RetainedSnapshot, { range, cause }: Failure): Promise<RaftError> {
    if (!(await this.#isListed(retained)))
      return new RaftError('STORAGE_FAILED', 'the snapshot was deleted during the export: retry the export', { cause });
    this.#database.readers.owners.get(this.#pin.store)?.reportUnreadable(range);
    const code = cause instanceof RaftError ? cause.code : 'STORAGE_FAILED';
    const remedy = 'retry once the open group has replaced it, or export from another member';
    return new RaftError(code, `the snapshot at index ${range.snapshot.index} cannot be read: ${remedy}`, { cause });
  }

  async #isListed({ slot, snapshot }: RetainedSnapshot): Promise<boolean> {
    const listed = verifiedListIn(await this.#records.read());
    return listed.some((one) => one.slot === slot && one.snapshot.id === snapshot.id);
  }

  async *#chunksOf({ slot, snapshot }: RetainedSnapshot): AsyncGenerator<ChunkRecord, Failure | null> {
    let offset = 0;
    let checksum = 0;
    try {
      while (offset < snapshot.bytes) {
        const end = Math.min(offset + this.#pieceBytes, snapshot.bytes);
        for (const [at, bytes] of await this.#records.chunks(slot, offset, end)) {
          if (at !== offset || !isBytes(bytes)) continue;
          const { data } = decodeChunk(slot, at, bytes);
          offset += data.length;
          checksum = crc32c(data, checksum);
          yield { key: [slot, at], bytes };
        }
        if (offset < end) throw new RaftError('STORAGE_CORRUPT', `byte ${offset} is missing`);
      }
      if (checksum !== snapshot.checksum) throw new RaftError('STORAGE_CORRUPT', 'checksum mismatch');
      return null;
    } catch (cause) {
      const length = Math.min(this.#pieceBytes, snapshot.bytes - offset);
      return { range: { snapshot, offset, length }, cause };
    }
  }

  release(): void {
    this.#database.readers.pins.delete(this.#pin);
  }
}

/**
 * Verifies the records, and returns the snapshots that they list, oldest first.
 * @throws RaftError STORAGE_CORRUPT
 */
function verifiedListIn(stored: StoredRecords): readonly RetainedSnapshot[] {
  const state = new StoredState();
  state.load(stored, Number.MAX_SAFE_INTEGER);
  return state.snapshots.retained;
}
