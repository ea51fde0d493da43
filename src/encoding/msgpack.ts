/**
 * A wrapper around `@msgpack/msgpack` that round-trips values exactly and can safely decode untrusted bytes.
 *
 * That package alters or rejects some values: strings that are not well-formed Unicode or start with a byte order mark,
 * -0, `undefined`, the key `__proto__`, objects with a null prototype, and `Table`. This module encodes them as
 * extension types. The package's decoder also allocates the size that a header claims before reading the content, so
 * every length is validated first (N3).
 */
import {
  DecodeError,
  Decoder,
  decodeTimestampExtension,
  Encoder,
  encodeTimestampExtension,
  EXT_TIMESTAMP,
  ExtData,
  ExtensionCodec,
} from '@msgpack/msgpack';
import { isBytes, ownBytes } from '../realms.ts';
import { isTable, PageBuilder, Table } from './immutable-sorted-map.ts';
import { isDate } from './is-date.ts';
import { keyCache } from './key-cache.ts';

/** The maximum nesting depth of arrays and objects that `encode` accepts. */
const maxEncodedDepth = 200;

/** Our extension types, from the range that MessagePack reserves for applications. */
const extension = {
  /** A string as big-endian UTF-16 code units. */
  text: 0,
  /** `undefined` or -0, as a one-byte index into `constants`. */
  constant: 1,
  /** An object as a flat array: a flag for a null prototype, followed by alternating keys and values. */
  object: 2,
  /** A `Table` as a flat array of alternating keys and values, in key order. */
  table: 3,
} as const;

/** MessagePack's built-in extension type for dates: -1, as an unsigned byte. */
const timestamp = 0xff;

const constants = [undefined, -0];
const [undefinedValue, negativeZero] = constants.map((_, code) => new ExtData(extension.constant, Uint8Array.of(code)));

const codec = new ExtensionCodec();
register(extension.text, decodeText);
register(extension.constant, decodeConstant);
register(extension.object, decodeObject);
register(extension.table, decodeTable);
// The same as the built-in extension, which the encoder tries on every object, but with the faster check.
codec.register({
  type: EXT_TIMESTAMP,
  encode: (value) => (isDate(value as object) ? encodeTimestampExtension(value) : null),
  decode: decodeTimestampExtension,
});

const encoder = new Encoder({ extensionCodec: codec, maxDepth: maxEncodedDepth + 1 });
const decoder = new Decoder({ extensionCodec: codec, keyDecoder: keyCache });

/**
 * Registers the decoder of an extension type. Its encoder matches nothing, because `writable` creates the extension
 * values.
 */
function register(type: number, decode: (data: Uint8Array) => unknown): void {
  codec.register({ type, encode: () => null, decode });
}

/**
 * Encodes null, `undefined`, booleans, numbers, strings, byte arrays, dates, and arrays, objects and tables of these.
 * @throws Error for functions, symbols, bigints, and values nested more than 200 levels deep
 */
export function encode(value: unknown): Uint8Array {
  return encoder.encode(writable(value, 0));
}

/**
 * Like `encode`, but leaves `freeBytes` zero bytes at the start of the result for a header, which saves the caller a
 * copy.
 * @throws Error for the same values as `encode`
 */
export function encodeWithHeadroom(freeBytes: number, value: unknown): Uint8Array {
  const encoded = encoder.encodeSharedRef(writable(value, 0));
  const bytes = new Uint8Array(freeBytes + encoded.byteLength);
  bytes.set(encoded, freeBytes);
  return bytes;
}

/**
 * Replaces everything that `@msgpack/msgpack` cannot encode losslessly with an extension value. Copies only the
 * containers that change.
 */
function writable(value: unknown, depth: number): unknown {
  switch (typeof value) {
    case 'string':
      return isOrdinaryText(value) ? value : new ExtData(extension.text, encodeText(value));
    case 'number':
      return Object.is(value, -0) ? negativeZero : value;
    case 'undefined':
      return undefinedValue;
    case 'object':
      if (value === null) return value;
      if (isBytes(value)) return ownBytes(value);
      if (isDate(value)) return value;
      if (isTable(value)) return writableTable(value, depth);
      if (depth >= maxEncodedDepth)
        throw new RangeError(`the value is nested more than ${maxEncodedDepth} levels deep`);
      return Array.isArray(value) ? writableArray(value, depth) : writableObject(value as Fields, depth);
    default:
      return value;
  }
}

type Fields = Record<string, unknown>;

function writableArray(value: readonly unknown[], depth: number): unknown {
  let copy: unknown[] | null = null;
  for (let i = 0; i < value.length; i++) {
    const part = writable(value[i], depth + 1);
    if (part !== value[i]) (copy ??= [...value])[i] = part;
  }
  return copy ?? value;
}

function writableObject(value: Fields, depth: number): unknown {
  let copy: Fields | null = null;
  const keys = Object.keys(value);
  let isOrdinary = Object.getPrototypeOf(value) !== null;
  for (const key of keys) {
    const part = writable(value[key], depth + 1);
    // Spreading copies an own `__proto__` field as a field, so this assignment cannot set the prototype.
    if (part !== value[key]) (copy ??= { ...value })[key] = part;
    isOrdinary &&= key !== '__proto__' && isOrdinaryText(key);
  }
  const fields = copy ?? value;
  if (isOrdinary) return fields;
  const flat = keys.flatMap((key) => [writable(key, depth), fields[key]]);
  return new ExtData(extension.object, encoder.encode([Object.getPrototypeOf(value) === null, ...flat]));
}

function writableTable(table: Table<unknown, unknown>, depth: number): ExtData {
  const flat: unknown[] = [];
  for (const [key, value] of table) flat.push(writable(key, depth + 1), writable(value, depth + 1));
  return new ExtData(extension.table, encoder.encode(flat));
}

/**
 * Returns whether a string survives a UTF-8 round trip, which drops a leading byte order mark and replaces lone
 * surrogates.
 */
function isOrdinaryText(text: string): boolean {
  return text.isWellFormed() && text.charCodeAt(0) !== 0xfeff;
}

function encodeText(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length * 2);
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    bytes[2 * i] = unit >> 8;
    bytes[2 * i + 1] = unit & 0xff;
  }
  return bytes;
}

function decodeText(bytes: Uint8Array): string {
  if (bytes.byteLength % 2 !== 0) throw new DecodeError('a MessagePack UTF-16 string has an odd number of bytes');
  let text = '';
  for (let i = 0; i < bytes.byteLength; i += 2)
    text += String.fromCharCode(((bytes[i] ?? 0) << 8) | (bytes[i + 1] ?? 0));
  return text;
}

function decodeConstant([code = constants.length, ...others]: Uint8Array): unknown {
  if (others.length > 0 || code >= constants.length)
    throw new DecodeError('unknown constant in a MessagePack extension');
  return constants[code];
}

function decodeObject(bytes: Uint8Array): Fields {
  const fields = decoder.decode(bytes);
  if (!Array.isArray(fields) || fields.length % 2 !== 1)
    throw new DecodeError('malformed MessagePack object extension');
  const [isBare, ...flat] = fields as readonly unknown[];
  const value = (isBare === true ? Object.create(null) : {}) as Fields;
  for (let i = 0; i < flat.length; i += 2) {
    const key = flat[i];
    if (typeof key !== 'string') throw new DecodeError('a MessagePack object key is not a string');
    // Assigning to `__proto__` would set the prototype.
    Object.defineProperty(value, key, { value: flat[i + 1], enumerable: true, writable: true, configurable: true });
  }
  return value;
}

function decodeTable(bytes: Uint8Array): Table<unknown, unknown> {
  const flat = decoder.decode(bytes);
  if (!Array.isArray(flat) || flat.length % 2 !== 0) throw new DecodeError('malformed MessagePack table extension');
  const pages = new PageBuilder<unknown, unknown>();
  for (let i = 0; i < flat.length; i += 2) pages.add(flat[i], flat[i + 1]);
  return Table.ofPages(pages.done);
}

/**
 * Thrown if an array or object has more elements than allowed. The limit exists because a decoded element can take
 * hundreds of times its encoded size.
 */
export class OverLimit extends RangeError {
  override readonly name = 'OverLimit';
}

/**
 * Decodes exactly one value. Byte arrays in the result are views into `bytes`.
 * @param maxDepth the maximum nesting of arrays and objects: 0 for a scalar, 1 for a flat array
 * @param maxItems the maximum number of elements or fields in any one array or object
 * @throws RangeError or DecodeError if `bytes` is not one well-formed value within those limits
 * @throws TypeError if the keys of an encoded table are invalid or out of order
 */
export function decode(bytes: Uint8Array, maxDepth = 32, maxItems: number = Number.POSITIVE_INFINITY): unknown {
  checkShape(bytes, maxDepth, maxItems);
  return decoder.decode(ownBytes(bytes));
}

/**
 * Validates the structure of encoded bytes without decoding them. See `decode` for the limits.
 * @throws RangeError if `bytes` is not exactly one value, or exceeds the limits
 */
export function checkShape(bytes: Uint8Array, maxDepth: number, maxItems: number): void {
  const end = skipValue(bytes, 0, maxDepth, maxItems);
  if (end !== bytes.byteLength)
    throw new RangeError(`${bytes.byteLength - end} unexpected bytes follow the MessagePack value`);
}

/**
 * Validates the encoded value at `start`, and returns the offset of its end. Every element takes at least one byte, so
 * a forged element count is detected.
 */
function skipValue(bytes: Uint8Array, start: number, depth: number, maxItems: number): number {
  const head = bytes[start];
  if (head === undefined) throw new RangeError('truncated MessagePack value');
  const at = start + 1;
  if (head < 0x80 || head >= 0xe0) return at;
  if (head < 0x90) return skipMany(bytes, at, head & 0x0f, 2, depth, maxItems);
  if (head < 0xa0) return skipMany(bytes, at, head & 0x0f, 1, depth, maxItems);
  if (head < 0xc0) return skipBytes(bytes, at, head & 0x1f);
  if (head === 0xc1) throw new RangeError(`invalid MessagePack type byte ${head}`);
  if (head < 0xc4) return at;
  // Within a MessagePack type family, each type byte doubles the size (or size prefix) of the previous one.
  if (head < 0xc7 || (head >= 0xd9 && head < 0xdc)) {
    const size = 1 << (head - (head < 0xc7 ? 0xc4 : 0xd9));
    return skipBytes(bytes, at + size, uintAt(bytes, at, size));
  }
  if (head < 0xca) {
    const size = 1 << (head - 0xc7);
    return skipExtension(bytes, at + size, uintAt(bytes, at, size), depth, maxItems);
  }
  if (head < 0xcc) return skipBytes(bytes, at, 4 << (head - 0xca));
  if (head < 0xd4) return skipBytes(bytes, at, 1 << (head % 4));
  if (head < 0xd9) return skipExtension(bytes, at, 1 << (head - 0xd4), depth, maxItems);
  const size = 2 << (head % 2);
  return skipMany(bytes, at + size, uintAt(bytes, at, size), head < 0xde ? 1 : 2, depth, maxItems);
}

/** Reads a big-endian unsigned integer of `size` bytes (1, 2 or 4) at offset `at`. */
function uintAt(bytes: Uint8Array, at: number, size: number): number {
  if (at + size > bytes.byteLength) throw new RangeError('truncated MessagePack value');
  let value = 0;
  for (let i = at; i < at + size; i++) value = value * 256 + (bytes[i] ?? 0);
  return value;
}

function skipBytes(bytes: Uint8Array, at: number, count: number): number {
  if (at + count > bytes.byteLength) throw new RangeError(`truncated MessagePack value: expected ${count} bytes`);
  return at + count;
}

/**
 * Validates the `count` items of an array or map, and returns the offset of their end.
 * @param values the number of values per item: 1 for an array, 2 for a map
 */
function skipMany(
  bytes: Uint8Array,
  start: number,
  count: number,
  values: 1 | 2,
  depth: number,
  maxItems: number,
): number {
  if (depth === 0) throw new RangeError('the MessagePack value is nested too deeply');
  if (count > maxItems) throw new OverLimit(`an array or object has more than ${maxItems} elements`);
  const total = count * values;
  if (total > bytes.byteLength - start) throw new RangeError(`truncated MessagePack value: expected ${total} elements`);
  let at = start;
  for (let i = 0; i < total; i++) at = skipValue(bytes, at, depth - 1, maxItems);
  return at;
}

/**
 * Validates an extension value, and returns the offset of its end.
 * @param start the offset of the extension's type byte, which is followed by `size` bytes of data
 */
function skipExtension(bytes: Uint8Array, start: number, size: number, depth: number, maxItems: number): number {
  const type = uintAt(bytes, start, 1);
  if (type > extension.table && type !== timestamp) throw new RangeError(`unknown MessagePack extension type ${type}`);
  const end = skipBytes(bytes, start + 1, size);
  if (type !== extension.object && type !== extension.table) return end;
  // The data is a nested MessagePack array that will be decoded too, so validate it with the same limits.
  if (skipValue(bytes, start + 1, depth, maxItems) !== end)
    throw new RangeError('malformed MessagePack object or table extension');
  return end;
}
