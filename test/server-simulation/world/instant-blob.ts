/** The parts of `Blob` that backups use. Node's own may return to the real event loop while it reads. */
export class InstantBlob {
  readonly #bytes: Uint8Array<ArrayBuffer>;

  constructor(parts: readonly (InstantBlob | Uint8Array | ArrayBuffer)[]) {
    const chunks = parts.map((part) => (part instanceof InstantBlob ? part.#bytes : new Uint8Array(part)));
    this.#bytes = new Uint8Array(Buffer.concat(chunks));
  }

  get size(): number {
    return this.#bytes.byteLength;
  }

  slice(start?: number, end?: number): InstantBlob {
    return new InstantBlob([this.#bytes.subarray(start, end)]);
  }

  arrayBuffer(): Promise<ArrayBuffer> {
    return Promise.resolve(this.#bytes.slice().buffer);
  }
}
