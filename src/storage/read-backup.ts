/**
 * Reads a backup file, for inspection and restore. Snapshots are read in chunks and never held in memory as a whole.
 */
import { RaftError } from '../errors.ts';
import { isError } from '../realms.ts';
import { decompressBackup } from './compressed-backup.ts';
import type { GroupRecord } from './database.ts';
import type { RecordReader, StoredRecords } from './record-tables.ts';
import { bytesOf, decodeHead, decodeFileRecord, type FileRange, framesOf, type RecordTable } from './write-backup.ts';

interface ChunkPosition extends FileRange {
  /** The chunk's byte offset in its snapshot. */
  readonly at: number;
}

/** The records read from the file, by table. A table with a single record stores it under the key 0. */
type Tables = Record<Exclude<RecordTable, 'chunks' | 'end'>, [key: number, record: Uint8Array][]>;

/**
 * A backup file whose structure and checksums have been verified. The store records in it may have been corrupt before
 * the export: `inspectStore` checks those.
 */
export class BackupFile implements RecordReader {
  readonly record: GroupRecord;
  readonly #file: Blob;
  readonly #stored: StoredRecords;
  /** The file positions of the snapshot chunks of each slot, sorted by offset. */
  readonly #chunks: ReadonlyMap<number, readonly ChunkPosition[]>;

  private constructor(
    file: Blob,
    record: GroupRecord,
    stored: StoredRecords,
    chunks: ReadonlyMap<number, readonly ChunkPosition[]>,
  ) {
    this.#file = file;
    this.record = record;
    this.#stored = stored;
    this.#chunks = chunks;
  }

  /**
   * Opens a file created by `exportStore`, which may be in gzip format, and verifies it.
   * @throws RaftError INVALID_ARGUMENT if the file is not a backup, is truncated or corrupt, or expands too much
   */
  static async open(file: Blob): Promise<BackupFile> {
    try {
      return await BackupFile.read(await decompressBackup(file));
    } catch (cause) {
      const message = isError(cause) ? cause.message : String(cause);
      throw new RaftError('INVALID_ARGUMENT', `the file is not a Flotilla backup, or is damaged: ${message}`, {
        cause,
      });
    }
  }

  private static async read(file: Blob): Promise<BackupFile> {
    const frames = framesOf(file);
    const first = await frames.next();
    if (first.done === true) throw new RangeError('the file is empty');
    const record = decodeHead(first.value.bytes);
    const tables = { starts: [], snapshots: [], hardStates: [], entries: [], commands: [] } as Tables;
    const chunks = new Map<number, ChunkPosition[]>();
    let end: number | null = null;
    let count = 0;
    for await (const { range, bytes: piece } of frames) {
      if (end !== null) throw new RangeError('the file has data after its end marker');
      const { table, key, bytes } = decodeFileRecord(`record ${count + 1} of the file`, piece);
      const [number = 0, at = 0] = key;
      if (table === 'end') {
        end = number;
        continue;
      }
      count++;
      if (table === 'chunks') {
        const positions = chunks.get(number) ?? [];
        inOrder(positions.at(-1)?.at, at);
        positions.push({ ...range, at });
        chunks.set(number, positions);
      } else {
        inOrder(tables[table].at(-1)?.[0], number);
        tables[table].push([number, bytes]);
      }
    }
    if (end !== count)
      throw new RangeError(end === null ? 'the file is truncated' : `the file has ${count} records instead of ${end}`);
    const { starts, snapshots, ...ordered } = tables;
    return new BackupFile(file, record, { start: starts[0]?.[1], snapshots: snapshots[0]?.[1], ...ordered }, chunks);
  }

  read(): Promise<StoredRecords> {
    return Promise.resolve(this.#stored);
  }

  async chunks(slot: number, from: number, to: number): Promise<readonly (readonly [number, unknown])[]> {
    const positions = this.#chunks.get(slot) ?? [];
    const first = Math.max(
      0,
      positions.findLastIndex(({ at }) => at <= from),
    );
    const wanted = positions.slice(first).filter(({ at }) => at < to);
    return Promise.all(
      wanted.map(async ({ at, offset, length }) => {
        const piece = await bytesOf(this.#file, offset, length);
        return [at, decodeFileRecord('a chunk of the file', piece).bytes] as const;
      }),
    );
  }
}

/**
 * Verifies that `key` is greater than the previous key, `before`.
 * @throws RangeError if the record is a duplicate or out of order
 */
function inOrder(before: number | undefined, key: number): void {
  if (before !== undefined && key <= before)
    throw new RangeError(`the record with key ${key} is out of order after key ${before}`);
}
