/**
 * Numbers and short texts as plain bytes, for what every member reads with each command. In a fixed order and without
 * marks of their types they are read several times as fast as MessagePack.
 */

/** A whole number has seven bits in each byte, the lowest first. All but the last byte have the highest bit set. */
const more = 0x80;

/** The most bytes of a safe integer. */
const maxNumberBytes = 8;

/** Writes fields one after the other into memory that it uses again. */
export class ByteWriter {
  #bytes: Uint8Array = new Uint8Array(1024);
  #length = 0;

  /** Forgets what was written. */
  begin(): void {
    this.#length = 0;
  }

  get length(): number {
    return this.#length;
  }

  /** @throws RangeError for anything but a safe integer that is not below 0 */
  integer(value: number): void {
    if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`${value} is not a non-negative integer`);
    this.#reserve(maxNumberBytes);
    let rest = value;
    for (; rest >= more; rest = Math.floor(rest / more)) this.#bytes[this.#length++] = (rest % more) | more;
    this.#bytes[this.#length++] = rest;
  }

  /** @param text characters up to U+00FF */
  text(text: string): void {
    this.integer(text.length);
    this.#reserve(text.length);
    for (let i = 0; i < text.length; i++) this.#bytes[this.#length++] = text.charCodeAt(i);
  }

  bytes(bytes: Uint8Array): void {
    this.integer(bytes.byteLength);
    this.rest(bytes);
  }

  /** Bytes without their length, so they have to be the last field. */
  rest(bytes: Uint8Array): void {
    this.#reserve(bytes.byteLength);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.byteLength;
  }

  #reserve(count: number): void {
    const needed = this.#length + count;
    if (needed <= this.#bytes.byteLength) return;
    const larger = new Uint8Array(2 * needed);
    larger.set(this.#bytes);
    this.#bytes = larger;
  }

  /** A copy of all that was written. */
  copy(): Uint8Array {
    return this.#bytes.slice(0, this.#length);
  }
}

/** Reads what a `ByteWriter` wrote, and checks each field before it is used. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** A safe integer from `min` to `max`. */
  integer(min = 0, max: number = Number.MAX_SAFE_INTEGER): number {
    let value = 0;
    let unit = 1;
    let byte = more;
    for (let i = 0; byte >= more; i++) {
      const next = this.#bytes[this.#at++];
      if (next === undefined || i === maxNumberBytes) throw new RangeError('truncated or overlong varint');
      byte = next;
      value += (byte % more) * unit;
      unit *= more;
    }
    if (value < min || value > max) throw new RangeError(`${value} is outside the range ${min} to ${max}`);
    return value;
  }

  /**
   * Text of a form that `isValid` accepts.
   * @param likely a text of that form, which is returned if it is the same. That takes a third of the time.
   */
  text<Text extends string>(isValid: (text: string) => text is Text, likely: Text | null = null): Text {
    const start = this.#skip();
    const length = this.#at - start;
    if (likely?.length === length && this.#isAt(start, likely)) return likely;
    let text = '';
    for (let i = start; i < this.#at; i++) text += String.fromCharCode(this.#bytes[i] ?? 0);
    if (!isValid(text)) throw new RangeError('a string field has an invalid format');
    return text;
  }

  /** Skips a field with its length in front, and returns where its content begins. */
  #skip(): number {
    const length = this.integer(0, this.#bytes.byteLength);
    const start = this.#at;
    this.#at += length;
    if (this.#at > this.#bytes.byteLength) throw new RangeError('truncated field');
    return start;
  }

  /** A copy of the bytes. */
  bytes(): Uint8Array {
    return new Uint8Array(this.#bytes.subarray(this.#skip(), this.#at));
  }

  get position(): number {
    return this.#at;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.byteLength;
  }

  #isAt(start: number, text: string): boolean {
    for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== this.#bytes[start + i]) return false;
    return true;
  }

  /**
   * The bytes behind the last field, as a view. It is a plain array even if the bytes came as a `Buffer`, on which
   * methods such as `slice` do something else.
   */
  rest(): Uint8Array {
    const { buffer, byteOffset, byteLength } = this.#bytes;
    return new Uint8Array(buffer, byteOffset + this.#at, byteLength - this.#at);
  }
}
