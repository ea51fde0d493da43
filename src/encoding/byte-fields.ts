/**
 * A compact binary encoding of integers, short strings and bytes, for data that every member decodes with each command.
 * Fields have a fixed order and no type tags, which makes them several times faster to read than MessagePack.
 */

/**
 * The continuation bit of a varint. Integers are stored as unsigned LEB128: seven bits per byte, least significant
 * first.
 */
const continuationBit = 0x80;
const valueBits = 0x7f;

/** The maximum length of a safe integer's varint, in bytes. */
const maxNumberBytes = 8;

/** Writes fields sequentially into a growable, reusable buffer. */
export class ByteWriter {
  #bytes: Uint8Array = new Uint8Array(1024);
  #length = 0;

  /** Discards the written fields, so that the buffer can be reused. */
  reset(): void {
    this.#length = 0;
  }

  get length(): number {
    return this.#length;
  }

  /**
   * Writes an integer as a varint.
   * @throws RangeError unless `value` is a non-negative safe integer
   */
  integer(value: number): void {
    if (!Number.isSafeInteger(value) || value < 0)
      throw new RangeError(`cannot encode ${value}: expected a non-negative integer`);
    this.#reserve(maxNumberBytes);
    let rest = value;
    // `&` truncates to 32 bits, which leaves the lowest seven exact. `%` is several times slower for large integers.
    for (; rest >= continuationBit; rest = Math.floor(rest / continuationBit))
      this.#bytes[this.#length++] = (rest & valueBits) | continuationBit;
    this.#bytes[this.#length++] = rest;
  }

  /**
   * Writes a length-prefixed string, one byte per character.
   * @param text a string with no characters above U+00FF
   */
  text(text: string): void {
    this.integer(text.length);
    this.#reserve(text.length);
    for (let i = 0; i < text.length; i++) this.#bytes[this.#length++] = text.charCodeAt(i);
  }

  bytes(bytes: Uint8Array): void {
    this.integer(bytes.length);
    this.rest(bytes);
  }

  /** Writes bytes without a length prefix, so they must be the last field. */
  rest(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  #reserve(count: number): void {
    const needed = this.#length + count;
    if (needed <= this.#bytes.length) return;
    const larger = new Uint8Array(2 * needed);
    larger.set(this.#bytes);
    this.#bytes = larger;
  }

  /** Returns a copy of the bytes written so far. */
  copy(): Uint8Array {
    return this.#bytes.slice(0, this.#length);
  }
}

/** Reads and validates the fields that a `ByteWriter` wrote. Its methods throw a `RangeError` for malformed input. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Reads a varint, which must be between `min` and `max` inclusive. */
  integer(min = 0, max: number = Number.MAX_SAFE_INTEGER): number {
    let value = 0;
    let unit = 1;
    let byte = continuationBit;
    for (let i = 0; byte >= continuationBit; i++) {
      const next = this.#bytes[this.#at++];
      if (next === undefined || i === maxNumberBytes)
        throw new RangeError('cannot decode an integer field: truncated or too long');
      byte = next;
      value += (byte & valueBits) * unit;
      unit *= continuationBit;
    }
    if (value < min || value > max)
      throw new RangeError(`decoded integer ${value} is outside the range ${min} to ${max}`);
    return value;
  }

  /**
   * Reads a length-prefixed string, which must satisfy `isValid`.
   * @param likely a valid string that the field probably equals. If so, it is returned without decoding, about three
   *   times as fast.
   */
  text<Text extends string>(isValid: (text: string) => text is Text, likely: Text | null = null): Text {
    const start = this.#skip();
    const length = this.#at - start;
    if (likely?.length === length && this.#matchesAt(start, likely)) return likely;
    let text = '';
    for (let i = start; i < this.#at; i++) text += String.fromCharCode(this.#bytes[i] ?? 0);
    if (!isValid(text)) throw new RangeError('a decoded string field has an invalid format');
    return text;
  }

  /** Advances past a length-prefixed field, and returns the offset of its content. */
  #skip(): number {
    const length = this.integer(0, this.#bytes.length);
    const start = this.#at;
    this.#at += length;
    if (this.#at > this.#bytes.length)
      throw new RangeError(`cannot decode a field of ${length} bytes: the input is truncated`);
    return start;
  }

  /** Reads a length-prefixed byte array, and returns a copy of it. */
  bytes(): Uint8Array {
    return new Uint8Array(this.#bytes.subarray(this.#skip(), this.#at));
  }

  get position(): number {
    return this.#at;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  #matchesAt(start: number, text: string): boolean {
    const bytes = this.#bytes;
    for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== bytes[start + i]) return false;
    return true;
  }

  /**
   * Returns a view of the unread bytes. It is a plain `Uint8Array` even if the input is a Node `Buffer`, whose `slice`
   * behaves differently.
   */
  rest(): Uint8Array {
    const { buffer, byteOffset, byteLength } = this.#bytes;
    return new Uint8Array(buffer, byteOffset + this.#at, byteLength - this.#at);
  }
}
