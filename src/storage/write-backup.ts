/**
 * Exports a store to a backup file, which also works while its member is running. Used by `exportStore` and `flotilla
 * inspect --export`; `read-backup.ts` reads the file. The file contains the records exactly as stored.
 * It also contains the group's access secret, so treat it as a credential.
 *
 *     file     a head, the records, and an end marker. Each is encoded as in record-format.ts, and prefixed
 *              with its length (4 bytes, little-endian).
 *     head     ["flotilla store", group, member, signaling, access, machine, generation]
 *     record   [table, key, bytes], in key order within each table
 *     end      ["end", [number of records], no bytes]
 *
 * The whole file may be in gzip format (`compressed-backup.ts`).
 */
import type { FieldReader } from '../encoding/field-reader.ts';
import { copiedFrom, generationFields, readGeneration } from '../identity/group-generation.ts';
import { noKeys } from '../identity/stored-keys.ts';
import { isAccessSecret } from '../identity/derived-keys.ts';
import { validateGroupId, type GroupId, isGroupId, isMemberId } from '../ids.ts';
import { bufferBytes, isBytes } from '../realms.ts';
import { type GroupRecord, storeOf } from './database.ts';
import { decodeRecord, encodeRecord } from './record-format.ts';
import { RaftError } from '../errors.ts';
import { PinnedStore } from './pinned-store.ts';
import type { StoredRecords } from './record-tables.ts';
import type { RecordDatabase } from './record-storage.ts';

const fileFormat = 'flotilla store';

export const lengthBytes = 4;

/** The largest record accepted from a backup file, in bytes. Valid records are far smaller. */
export const maxRecordBytes: number = 64 * 1024 * 1024;

const maxTextLength = 4096;
const isText = (text: string): text is string => text.length <= maxTextLength;

/** The number of components in each table's keys. */
const keyLengths = {
  starts: 0,
  snapshots: 0,
  hardStates: 1,
  entries: 1,
  chunks: 2,
  commands: 1,
  end: 1,
} as const;
export type RecordTable = keyof typeof keyLengths;
const isTable = (text: string): text is RecordTable => Object.hasOwn(keyLengths, text);

export interface FileRecord {
  readonly table: RecordTable;
  readonly key: readonly number[];
  readonly bytes: Uint8Array;
}

/** Prefixes a record with its length. */
function framed(record: Uint8Array): Uint8Array {
  const frame = new Uint8Array(lengthBytes + record.byteLength);
  new DataView(frame.buffer).setUint32(0, record.byteLength, true);
  frame.set(record, lengthBytes);
  return frame;
}

export function encodeHead({
  group,
  member,
  signaling,
  access,
  machine,
  generation = [],
  keys,
}: GroupRecord): Uint8Array {
  // The keys of an access-controlled group are not exported, so mark such a group with a special first recovery.
  const marked = keys === undefined ? generation : copiedFrom(group, generation);
  return framed(encodeRecord([fileFormat, group, member, signaling, access, machine, generationFields(marked)]));
}

export function encodeFileRecord({ table, key, bytes }: FileRecord): Uint8Array {
  return framed(encodeRecord([table, key, bytes]));
}

export function encodeFileEnd(count: number): Uint8Array {
  return encodeFileRecord({ table: 'end', key: [count], bytes: new Uint8Array(0) });
}

/** The position of a record in the backup file, in bytes. */
export interface FileRange {
  readonly offset: number;
  readonly length: number;
}

/** Yields the length-prefixed records of a backup file in order, each with its position. */
export async function* framesOf(file: Blob): AsyncGenerator<{ readonly range: FileRange; readonly bytes: Uint8Array }> {
  let offset = 0;
  let header = await bytesOf(file, 0, lengthBytes);
  while (header.byteLength > 0) {
    const length = header.byteLength < lengthBytes ? Number.POSITIVE_INFINITY : lengthIn(header);
    offset += lengthBytes;
    if (length > file.size - offset) throw new RangeError('the file is truncated');
    if (length > maxRecordBytes)
      throw new RangeError(`invalid record length ${length}; the limit is ${maxRecordBytes} bytes`);
    // Also read the next record's length prefix, which saves a read.
    const bytes = await bytesOf(file, offset, length + lengthBytes);
    yield { range: { offset, length }, bytes: bytes.subarray(0, length) };
    header = bytes.subarray(length);
    offset += length;
  }
}

function lengthIn(header: Uint8Array): number {
  return new DataView(header.buffer, header.byteOffset, lengthBytes).getUint32(0, true);
}

/** Reads `length` bytes of a file at `offset`, or fewer at its end. */
export async function bytesOf(file: Blob, offset: number, length: number): Promise<Uint8Array> {
  return bufferBytes(await file.slice(offset, offset + length).arrayBuffer());
}

function openPiece<Content>(name: string, piece: Uint8Array, read: (fields: FieldReader) => Content): Content {
  return decodeRecord(name, piece, read, 'use another copy of the file');
}

/**
 * Decodes the head of a backup file into a group record.
 * @throws RaftError STORAGE_CORRUPT
 */
export function decodeHead(piece: Uint8Array): GroupRecord {
  return openPiece('the file header', piece, readHead);
}

/**
 * Decodes a store record or the end marker of a backup file.
 * @param name identifies the record in error messages
 * @throws RaftError STORAGE_CORRUPT
 */
export function decodeFileRecord(name: string, piece: Uint8Array): FileRecord {
  return openPiece(name, piece, readRecord);
}

function readHead(fields: FieldReader): GroupRecord {
  fields.text((text): text is string => text === fileFormat);
  const record = {
    group: fields.text(isGroupId),
    member: fields.text(isMemberId),
    signaling: fields.textOrNull(isText),
    access: fields.text(isAccessSecret),
    machine: fields.text(isText),
  };
  const generation = fields.record(readGeneration);
  const [first, ...others] = generation;
  if (first?.index === 0 && first.id === record.group) return { ...record, generation: others, keys: noKeys };
  return generation.length > 0 ? { ...record, generation } : record;
}

function readRecord(fields: FieldReader): FileRecord {
  const table = fields.text(isTable);
  const key = fields.list((list) => list.integer());
  if (key.length !== keyLengths[table])
    throw new RangeError(`a key in table ${table} has ${key.length} components; expected ${keyLengths[table]}`);
  return { table, key, bytes: fields.bytes() };
}

/**
 * Exports a group's store as a backup file, yielded in chunks. An export that completes has an intact log and newest
 * snapshot.
 * @param pieceBytes the number of snapshot bytes read at a time
 * @throws RaftError NO_SUCH_GROUP, STORAGE_CORRUPT, STORAGE_FAILED
 */
export async function* exportGroup(
  database: RecordDatabase,
  group: GroupId,
  pieceBytes: number = 1024 * 1024,
): AsyncGenerator<Uint8Array> {
  validateGroupId(group, 'group');
  const record = await database.group(group);
  if (record === null) throw new RaftError('NO_SUCH_GROUP', `this database has no group ${group}`);
  const store = new PinnedStore(database, storeOf(record), pieceBytes);
  try {
    const stored = await store.read();
    yield encodeHead(record);
    let count = 0;
    for await (const one of recordsOf(stored, store)) {
      count++;
      yield encodeFileRecord(one);
    }
    yield encodeFileEnd(count);
  } finally {
    store.release();
  }
}

async function* recordsOf(stored: StoredRecords, store: PinnedStore): AsyncGenerator<FileRecord> {
  if (isBytes(stored.start)) yield { table: 'starts', key: [], bytes: stored.start };
  if (isBytes(stored.snapshots)) yield { table: 'snapshots', key: [], bytes: stored.snapshots };
  for (const table of ['hardStates', 'entries', 'commands'] as const) {
    for (const [key, bytes] of stored[table]) if (isBytes(bytes)) yield { table, key: [key], bytes };
  }
  for await (const chunk of store.chunks()) yield { table: 'chunks', ...chunk };
}
