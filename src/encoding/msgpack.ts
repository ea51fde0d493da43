/**
 * MessagePack that returns exactly the value that was encoded, and can decode untrusted bytes.
 *
 * The library alone changes some values: text that is not well-formed Unicode or begins with a byte order mark, -0,
 * `undefined`, the key `__proto__`, and objects without a prototype; and it knows no tables. Here these are extension
 * types. The library's decoder also allocates the size that a header claims before it has seen the content. So the
 * bytes are checked first: a few of them must not cost megabytes (N3).
 */
import { DecodeError, Decoder, Encoder, ExtData, ExtensionCodec } from '@msgpack/msgpack';
import { isTable, PageBuilder, Table } from './immutable-sorted-map.ts';

/** Arrays and objects nested deeper than this are not encoded. */
const maxEncodedDepth = 200;

/** Our extension types, from the range that MessagePack reserves for applications. */
const extension = {
  /** Text as UTF-16 code units, high byte first. */
  text: 0,
  /** One byte: an index into `constants`. */
  constant: 1,
  /** An object as one flat array: whether it has no prototype, then each key and its value. */
  object: 2,
  /** A table as one flat array: each key and its value, in order. */
  table: 3,
} as const;

/** MessagePack's own type for dates: -1, as a byte. */
const timestamp = 0xff;

const constants = [undefined, -0];
const [nothing, negativeZero] = constants.map((_, code) => new ExtData(extension.constant, Uint8Array.of(code)));

const codec = new ExtensionCodec();
register(extension.text, decodeText);
register(extension.constant, decodeConstant);
register(extension.object, decodeObject);
register(extension.table, decodeTable);

const encoder = new Encoder({ extensionCodec: codec, maxDepth: maxEncodedDepth + 1 });
const decoder = new Decoder({ extensionCodec: codec });

/** `writable` creates the values of these types, so the library itself must find none. */
function register(type: number, decode: (data: Uint8Array) => unknown): void {
  codec.register({ type, encode: () => null, decode });
}

/**
 * Encodes null, booleans, numbers, text, `undefined`, byte arrays, dates, and arrays and objects of these.
 * @throws Error for values that MessagePack cannot represent: functions, symbols, bigints, more than 200 levels
 */
export function encode(value: unknown): Uint8Array {
  return encoder.encode(writable(value, 0));
}

/**
 * Encodes into an array whose first `freeBytes` bytes stay free. Saves one copy compared with `encode`.
 * @throws Error like `encode`
 */
export function encodeBehind(freeBytes: number, value: unknown): Uint8Array {
  const encoded = encoder.encodeSharedRef(writable(value, 0));
  const bytes = new Uint8Array(freeBytes + encoded.byteLength);
  bytes.set(encoded, freeBytes);
  return bytes;
}

/** A value that the library encodes without loss: the value itself if nothing in it needs an extension, else a copy. */
function writable(value: unknown, depth: number): unknown {
  switch (typeof value) {
    case 'string':
      return isOrdinaryText(value) ? value : new ExtData(extension.text, encodeText(value));
    case 'number':
      return Object.is(value, -0) ? negativeZero : value;
    case 'undefined':
      return nothing;
    case 'object':
      if (value === null || value instanceof Uint8Array) return value;
      if (value instanceof Date) return value;
      if (isTable(value)) return writableTable(value, depth);
      if (depth >= maxEncodedDepth) throw new RangeError('the value is nested too deeply');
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
    // An own field `__proto__` is copied as a field, and assigning to it then sets the field.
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

/** Whether UTF-8 preserves the text: decoders drop a byte order mark, and replace half of a surrogate pair. */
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
  if (bytes.byteLength % 2 !== 0) throw new DecodeError('a UTF-16 string has an odd number of bytes');
  let text = '';
  for (let i = 0; i < bytes.byteLength; i += 2)
    text += String.fromCharCode(((bytes[i] ?? 0) << 8) | (bytes[i + 1] ?? 0));
  return text;
}

function decodeConstant([code = constants.length, ...others]: Uint8Array): unknown {
  if (others.length > 0 || code >= constants.length) throw new DecodeError('unknown constant code');
  return constants[code];
}

function decodeObject(bytes: Uint8Array): Fields {
  const fields = decoder.decode(bytes);
  if (!Array.isArray(fields) || fields.length % 2 !== 1) throw new DecodeError('malformed object encoding');
  const [isBare, ...flat] = fields as readonly unknown[];
  const value = (isBare === true ? Object.create(null) : {}) as Fields;
  for (let i = 0; i < flat.length; i += 2) {
    const key = flat[i];
    if (typeof key !== 'string') throw new DecodeError('an object key is not a string');
    // Assigning to `__proto__` would set the prototype.
    Object.defineProperty(value, key, { value: flat[i + 1], enumerable: true, writable: true, configurable: true });
  }
  return value;
}

function decodeTable(bytes: Uint8Array): Table<unknown, unknown> {
  const flat = decoder.decode(bytes);
  if (!Array.isArray(flat) || flat.length % 2 !== 0) throw new DecodeError('malformed table encoding');
  const pages = new PageBuilder<unknown, unknown>();
  for (let i = 0; i < flat.length; i += 2) pages.add(flat[i], flat[i + 1]);
  return Table.ofPages(pages.done);
}

/** More parts than allowed: each costs its receiver hundreds of times the bytes that it has when it is encoded. */
export class OverLimit extends RangeError {
  override readonly name = 'OverLimit';
}

/**
 * Decodes exactly one value. Byte strings in it are views into `bytes`.
 * @param maxDepth the allowed nesting of arrays and objects: 0 for a scalar, 1 for a flat array
 * @param maxParts the allowed number of parts of one array or object
 * @throws RangeError or DecodeError for bytes that are not one well-formed value of that shape
 */
export function decode(bytes: Uint8Array, maxDepth = 32, maxParts: number = Number.POSITIVE_INFINITY): unknown {
  checkShape(bytes, maxDepth, maxParts);
  return decoder.decode(bytes);
}

/** @throws RangeError for bytes that are not exactly one value, or that exceed the limits; see `decode` */
export function checkShape(bytes: Uint8Array, maxDepth: number, maxParts: number): void {
  const end = skipValue(bytes, 0, maxDepth, maxParts);
  if (end !== bytes.byteLength) throw new RangeError(`${bytes.byteLength - end} unexpected bytes follow the value`);
}

/** The end of the value that begins at `start`. Each element needs a byte or more, so a false count is found. */
function skipValue(bytes: Uint8Array, start: number, depth: number, maxParts: number): number {
  const head = bytes[start];
  if (head === undefined) throw new RangeError('truncated value');
  const at = start + 1;
  if (head < 0x80 || head >= 0xe0) return at;
  if (head < 0x90) return skipMany(bytes, at, head & 0x0f, 2, depth, maxParts);
  if (head < 0xa0) return skipMany(bytes, at, head & 0x0f, 1, depth, maxParts);
  if (head < 0xc0) return skipBytes(bytes, at, head & 0x1f);
  if (head === 0xc1) throw new RangeError(`invalid MessagePack type byte ${head}`);
  if (head < 0xc4) return at;
  // Within a kind, each head stands for twice the size of the one before.
  if (head < 0xc7 || (head >= 0xd9 && head < 0xdc)) {
    const size = 1 << (head - (head < 0xc7 ? 0xc4 : 0xd9));
    return skipBytes(bytes, at + size, uintAt(bytes, at, size));
  }
  if (head < 0xca) {
    const size = 1 << (head - 0xc7);
    return skipExtension(bytes, at + size, uintAt(bytes, at, size), depth, maxParts);
  }
  if (head < 0xcc) return skipBytes(bytes, at, 4 << (head - 0xca));
  if (head < 0xd4) return skipBytes(bytes, at, 1 << (head % 4));
  if (head < 0xd9) return skipExtension(bytes, at, 1 << (head - 0xd4), depth, maxParts);
  const size = 2 << (head % 2);
  return skipMany(bytes, at + size, uintAt(bytes, at, size), head < 0xde ? 1 : 2, depth, maxParts);
}

/** A big-endian number of 1, 2 or 4 bytes. */
function uintAt(bytes: Uint8Array, at: number, size: number): number {
  if (at + size > bytes.byteLength) throw new RangeError('truncated value');
  let value = 0;
  for (let i = at; i < at + size; i++) value = value * 256 + (bytes[i] ?? 0);
  return value;
}

function skipBytes(bytes: Uint8Array, at: number, count: number): number {
  if (at + count > bytes.byteLength) throw new RangeError(`truncated value: expected ${count} bytes`);
  return at + count;
}

/** Skips `count` parts: an array's have one value each, an object's have two, key and value. */
function skipMany(
  bytes: Uint8Array,
  start: number,
  count: number,
  values: 1 | 2,
  depth: number,
  maxParts: number,
): number {
  if (depth === 0) throw new RangeError('the value is nested too deeply');
  if (count > maxParts) throw new OverLimit(`an array or object has more than ${maxParts} elements`);
  const total = count * values;
  if (total > bytes.byteLength - start) throw new RangeError(`truncated value: expected ${total} elements`);
  let at = start;
  for (let i = 0; i < total; i++) at = skipValue(bytes, at, depth - 1, maxParts);
  return at;
}

/** @param start the position of the type byte, which `size` bytes follow */
function skipExtension(bytes: Uint8Array, start: number, size: number, depth: number, maxParts: number): number {
  const type = uintAt(bytes, start, 1);
  if (type > extension.table && type !== timestamp) throw new RangeError(`unknown MessagePack extension type ${type}`);
  const end = skipBytes(bytes, start + 1, size);
  if (type !== extension.object && type !== extension.table) return end;
  // The list counts as the object or table itself. It will be decoded as values, so it is checked like them.
  if (skipValue(bytes, start + 1, depth, maxParts) !== end) throw new RangeError('truncated object or table');
  return end;
}
