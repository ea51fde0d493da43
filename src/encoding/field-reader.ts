/**
 * Reads the elements of a decoded array in order, validating each. Its methods throw a `RangeError` for a missing or
 * invalid field.
 */

export class FieldReader {
  readonly #fields: readonly unknown[];
  #next = 0;

  /**
   * Starts reading at the first element of `value`.
   * @throws RangeError if `value` is not an array
   */
  constructor(value: unknown) {
    if (!Array.isArray(value)) throw new RangeError('malformed record: expected an array of fields');
    this.#fields = value;
  }

  /** Consumes and returns all remaining fields, without validating them. */
  rest(): readonly unknown[] {
    const rest = this.#fields.slice(this.#next);
    this.#next = this.#fields.length;
    return rest;
  }

  get remaining(): number {
    return this.#fields.length - this.#next;
  }

  #take(): unknown {
    if (this.remaining === 0) throw new RangeError(`malformed record: field ${this.#next} is missing`);
    return this.#fields[this.#next++];
  }

  #fail(expected: string): never {
    throw new RangeError(`malformed record: field ${this.#next - 1} is not ${expected}`);
  }

  /** Reads a safe integer between `min` and `max` inclusive. */
  integer(min = 0, max: number = Number.MAX_SAFE_INTEGER): number {
    const value = this.#take();
    if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < min || value > max) {
      this.#fail(`a whole number from ${min} to ${max}`);
    }
    return value;
  }

  integerOrNull(): number | null {
    return this.takeNull() ? null : this.integer();
  }

  boolean(): boolean {
    const value = this.#take();
    return typeof value === 'boolean' ? value : this.#fail('true or false');
  }

  /** Reads a string, which must satisfy `isValid`. */
  text<Text extends string>(isValid: (text: string) => text is Text): Text {
    const value = this.#take();
    return typeof value === 'string' && isValid(value) ? value : this.#fail('a string in the expected format');
  }

  textOrNull<Text extends string>(isValid: (text: string) => text is Text): Text | null {
    return this.takeNull() ? null : this.text(isValid);
  }

  /** Consumes the next field if it is null, and returns whether it was. */
  takeNull(): boolean {
    if (this.#fields[this.#next] !== null) return false;
    this.#next++;
    return true;
  }

  bytes(maxLength: number = Number.MAX_SAFE_INTEGER): Uint8Array {
    const value = this.#take();
    return value instanceof Uint8Array && value.length <= maxLength
      ? value
      : this.#fail(`a byte string of at most ${maxLength} bytes`);
  }

  get hasBytesNext(): boolean {
    return this.#fields[this.#next] instanceof Uint8Array;
  }

  bytesOrNull(maxLength: number): Uint8Array | null {
    return this.takeNull() ? null : this.bytes(maxLength);
  }

  /** Reads a nested array, by passing a reader for its fields to `read`. */
  record<Content>(read: (fields: FieldReader) => Content): Content {
    return read(new FieldReader(this.#take()));
  }

  list<Item>(item: (fields: FieldReader) => Item): Item[] {
    const fields = new FieldReader(this.#take());
    const items: Item[] = [];
    while (fields.remaining > 0) items.push(item(fields));
    return items;
  }
}
