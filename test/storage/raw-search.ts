/**
 * Searches the raw contents of any store for texts. It uses no code of the library, and knows no table or key, so it
 * also finds a text in a place that the library has forgotten.
 */
import { constants, inflateRawSync } from 'node:zlib';

export type RawRow = readonly [key: unknown, value: unknown];

export interface FoundText {
  readonly text: string;
  /** The key of the row. For a text that spans rows, the key of the row in which it starts. */
  readonly key: string;
}

const gzipSignature = Buffer.of(0x1f, 0x8b, 8);
const gzipHeaderBytes = 10;
/** How far into a chunk's record its data may start. */
const maxChunkHeaderBytes = 32;
/** The types of byte arrays in MessagePack, with the size of their length. */
const lengthBytesOfType = new Map([
  [0xc4, 1],
  [0xc5, 2],
  [0xc6, 4],
]);

function asBuffer(value: unknown): Buffer | null {
  if (ArrayBuffer.isView(value)) return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  return value instanceof ArrayBuffer ? Buffer.from(value) : null;
}

/** Yields every string and byte array in a value, including the names of properties. */
function* leavesOf(value: unknown, seen = new Set<object>()): Generator<string | Buffer> {
  if (typeof value === 'string') yield value;
  if (typeof value !== 'object' || value === null || seen.has(value)) return;
  if (value instanceof Blob) throw new TypeError('a Blob cannot be searched: pass its `arrayBuffer()`');
  const bytes = asBuffer(value);
  if (bytes !== null) {
    yield bytes;
    return;
  }
  seen.add(value);
  const isCollection = Array.isArray(value) || value instanceof Map || value instanceof Set;
  for (const part of isCollection ? value : Object.entries(value).flat()) yield* leavesOf(part, seen);
}

/** Returns some bytes, and the content of each gzip stream that starts anywhere in them, even if it is truncated. */
function withInflated(bytes: Buffer): { readonly start: number; readonly content: Buffer }[] {
  const found = [];
  for (let start = bytes.indexOf(gzipSignature); start >= 0; start = bytes.indexOf(gzipSignature, start + 1)) {
    try {
      const inflated = inflateRawSync(bytes.subarray(start + gzipHeaderBytes), { finishFlush: constants.Z_SYNC_FLUSH });
      found.push(...withInflated(inflated).map(({ content }) => ({ start, content })));
    } catch {
      // These three bytes were no signature.
    }
  }
  return [{ start: 0, content: bytes }, ...found];
}

/** Returns the byte array with which a MessagePack record ends, or else the whole record. */
function chunkDataOf(record: Buffer): Buffer {
  for (const [at, type] of record.subarray(0, maxChunkHeaderBytes).entries()) {
    const lengthBytes = lengthBytesOfType.get(type) ?? Infinity;
    const start = at + 1 + lengthBytes;
    if (start < record.length && start + record.readUIntBE(at + 1, lengthBytes) === record.length) {
      return record.subarray(start);
    }
  }
  return record;
}

/** Returns a text in UTF-8, as JSON escapes it, and in UTF-16 of both byte orders. */
function encodingsOf(text: string): Buffer[] {
  const escaped = JSON.stringify(text).slice(1, -1);
  return [
    ...[...new Set([text, escaped])].map((each) => Buffer.from(each)),
    Buffer.from(text, 'utf16le'),
    Buffer.from(text, 'utf16le').swap16(),
  ];
}

/** Pieces of bytes from several rows, joined, so that one search covers them all. */
class JoinedPieces {
  readonly bytes: Buffer;
  readonly #ends: (readonly [key: string, end: number])[] = [];

  constructor(pieces: readonly (readonly [key: string, bytes: Buffer])[]) {
    this.bytes = Buffer.concat(pieces.map(([, bytes]) => bytes));
    let end = 0;
    for (const [key, { length }] of pieces) this.#ends.push([key, (end += length)]);
  }

  keyAt(offset: number): string {
    return this.#ends.find(([, end]) => offset < end)?.[0] ?? '';
  }

  *keysWith(needle: Buffer): Generator<string> {
    for (let at = this.bytes.indexOf(needle); at >= 0; at = this.bytes.indexOf(needle, at + 1)) yield this.keyAt(at);
  }
}

const separator = Buffer.of(0xff, 0xff, 0xff);
const nameOf = (key: unknown): string => (typeof key === 'string' ? key : JSON.stringify(key));

/**
 * Returns each row that has one of `texts` in its key or value: in a string or in bytes, at any depth, in UTF-8 or
 * UTF-16, inside gzip data, or split across the chunks of a large value.
 * @param rows in the store's order of keys, so that chunks are adjacent
 * @param texts none should be part of another text that may remain
 */
export function findTexts(rows: Iterable<RawRow>, texts: Iterable<string>): FoundText[] {
  const values: [string, Buffer][] = [];
  const chunks: [string, Buffer][] = [];
  for (const row of rows) {
    const key = nameOf(row[0]);
    for (const leaf of leavesOf(row[0])) values.push([key, Buffer.from(leaf)], [key, separator]);
    for (const leaf of leavesOf(row[1])) {
      values.push([key, typeof leaf === 'string' ? Buffer.from(leaf) : leaf], [key, separator]);
      if (typeof leaf !== 'string') chunks.push([key, chunkDataOf(leaf)]);
    }
  }
  const stored = [new JoinedPieces(values), new JoinedPieces(chunks)];
  const inflated = stored.flatMap((pieces) =>
    withInflated(pieces.bytes)
      .slice(1)
      .map(({ start, content }) => [pieces.keyAt(start), Buffer.concat([content, separator])] as const),
  );
  const haystacks = [...stored, new JoinedPieces(inflated)];
  return [...texts].flatMap((text) => {
    const keys = encodingsOf(text).flatMap((needle) => haystacks.flatMap((pieces) => [...pieces.keysWith(needle)]));
    return [...new Set(keys)].map((key) => ({ text, key }));
  });
}
