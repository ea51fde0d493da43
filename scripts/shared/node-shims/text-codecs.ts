/**
 * The `TextEncoder` and `TextDecoder` of @msgpack/msgpack, which constructs both when it is imported. These create the
 * platform's on first use, so that the package can be imported in Jest's jsdom environment, which has neither.
 */
export class TextEncoder {
  #encoder: InstanceType<typeof globalThis.TextEncoder> | undefined;

  encodeInto(text: string, target: Uint8Array): TextEncoderEncodeIntoResult {
    this.#encoder ??= new globalThis.TextEncoder();
    return this.#encoder.encodeInto(text, target);
  }
}

export class TextDecoder {
  #decoder: InstanceType<typeof globalThis.TextDecoder> | undefined;

  decode(bytes: Uint8Array): string {
    this.#decoder ??= new globalThis.TextDecoder();
    return this.#decoder.decode(bytes);
  }
}
