/** Encodes a snapshot as a byte stream of length-prefixed sections. The stream can be split into chunks of any size. */

/** The number of sections before the application's state: the header and the sessions. */
export const sharedSections = 2;

/** The size of each section's length prefix, in bytes. */
export const lengthBytes = 4;

/** The largest section that `SectionReader` accepts. No correct member writes a larger one. */
const maxSectionBytes = 1024 * 1024 * 1024;

/** Writes length-prefixed sections as a stream of chunks of `partBytes` bytes each. The last chunk may be shorter. */
export function* splitIntoChunks(sections: Iterable<Uint8Array>, partBytes: number): Generator<Uint8Array> {
  let part = new Uint8Array(partBytes);
  let filled = 0;
  for (const section of sections) {
    const length = new Uint8Array(lengthBytes);
    new DataView(length.buffer).setUint32(0, section.byteLength);
    for (const bytes of [length, section]) {
      for (let offset = 0; offset < bytes.byteLength;) {
        const piece = bytes.subarray(offset, offset + partBytes - filled);
        part.set(piece, filled);
        offset += piece.byteLength;
        filled += piece.byteLength;
        if (filled < partBytes) continue;
        yield part;
        part = new Uint8Array(partBytes);
        filled = 0;
      }
    }
  }
  if (filled > 0) yield part.slice(0, filled);
}

/** Reassembles the sections of a snapshot from the chunks that `splitIntoChunks` produced. */
export class SectionReader {
  readonly sections: Uint8Array[] = [];
  #length = new Uint8Array(lengthBytes);
  /** The section being read; null while its length prefix is being read. */
  #section: Uint8Array | null = null;
  #filled = 0;

  /**
   * Consumes the next chunk, and appends each section that it completes to `sections`.
   * @throws RangeError if a section is too large
   */
  add(part: Uint8Array): void {
    let rest = part;
    while (rest.byteLength > 0 || this.#section?.byteLength === this.#filled) {
      const target: Uint8Array = this.#section ?? this.#length;
      const piece = rest.subarray(0, target.byteLength - this.#filled);
      target.set(piece, this.#filled);
      this.#filled += piece.byteLength;
      rest = rest.subarray(piece.byteLength);
      if (this.#filled === target.byteLength) this.#complete();
    }
  }

  #complete(): void {
    this.#filled = 0;
    if (this.#section !== null) {
      this.sections.push(this.#section);
      this.#section = null;
      this.#length = new Uint8Array(lengthBytes);
      return;
    }
    const length = new DataView(this.#length.buffer).getUint32(0);
    if (length > maxSectionBytes)
      throw new RangeError(`a snapshot section of ${length} bytes is too large (limit: 1 GiB)`);
    this.#section = new Uint8Array(length);
  }

  /**
   * Checks that the stream is complete.
   * @throws RangeError if it ends in the middle of a section
   */
  end(): void {
    if (this.#section !== null || this.#filled > 0)
      throw new RangeError('the snapshot is truncated: it ends within a section');
  }
}
