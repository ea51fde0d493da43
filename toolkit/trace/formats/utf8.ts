/** The UTF-8 codecs for commands. They are created on first use, because Jest's jsdom environment has neither. */

let encoder: InstanceType<typeof TextEncoder> | undefined;
let decoder: InstanceType<typeof TextDecoder> | undefined;

export const utf8Encoder = (): InstanceType<typeof TextEncoder> => (encoder ??= new TextEncoder());

export const textIn = (bytes: Uint8Array): string => (decoder ??= new TextDecoder()).decode(bytes);
