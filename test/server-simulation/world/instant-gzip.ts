/** Real gzip behind the parts of the compression streams that the library uses, without Node's thread pool. */
import { gunzipSync, gzipSync } from 'node:zlib';

/** Collects its input, and yields the whole output in one chunk after a virtual millisecond. */
class InstantStream {
  readonly writable: { getWriter(): Pick<WritableStreamDefaultWriter<Uint8Array>, 'write' | 'close'> };
  readonly readable: { getReader(): Pick<ReadableStreamDefaultReader<Uint8Array>, 'read' | 'cancel'> };

  constructor(transform: (input: Uint8Array) => Uint8Array) {
    const input: Uint8Array[] = [];
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    let isRead = false;
    const write = (chunk: Uint8Array = new Uint8Array(0)): Promise<void> => Promise.resolve(void input.push(chunk));
    const close = (): Promise<void> => Promise.resolve(void setTimeout(end, 1));
    const read = async (): Promise<ReadableStreamReadResult<Uint8Array>> => {
      await ended;
      if (isRead) return { done: true, value: undefined };
      isRead = true;
      return { done: false, value: new Uint8Array(transform(Buffer.concat(input))) };
    };
    this.writable = { getWriter: () => ({ write, close }) };
    this.readable = { getReader: () => ({ read, cancel: close }) };
  }
}

export const instantGzip: Readonly<Record<string, unknown>> = {
  CompressionStream: InstantStream.bind(null, gzipSync),
  DecompressionStream: InstantStream.bind(null, gunzipSync),
};
