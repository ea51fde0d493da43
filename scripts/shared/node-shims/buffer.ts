/** Replaces `buffer` for simple-peer, which only wraps the binary messages of its own data channel. */
export const Buffer = {
  from: (data: ArrayBuffer): Uint8Array => new Uint8Array(data),
};
