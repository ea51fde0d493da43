/** Compresses and decompresses gzip data with the platform's streams, for frames in transfer and backup files. */
import { ownBytes } from '../realms.ts';
import { concatenate } from './concatenate.ts';

type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/**
 * A browser inflates each piece of its input at once, and gzip expands by a factor of up to 1,032. Pieces of this size
 * bound the memory that is allocated before the output can be counted.
 */
const inputBytes = 4096;

let runningStreams = 0;

/** Returns whether a stream is running. Tests in virtual time wait for it, because it takes real time. */
export const isCompressing = (): boolean => runningStreams > 0;

/** Returns whether `start`, the first bytes of some data, has the signature of gzip. */
export const isGzip = (start: Uint8Array): boolean => start[0] === 0x1f && start[1] === 0x8b && start[2] === 8;

export function gzip(chunks: Chunks): AsyncGenerator<Uint8Array> {
  return piped(chunks, new CompressionStream('gzip'));
}

/** @throws RangeError if the data is truncated or corrupt, or as soon as it has expanded to more than `maxBytes` */
export async function* gunzip(chunks: Chunks, maxBytes: number): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  try {
    for await (const chunk of piped(sliced(chunks), new DecompressionStream('gzip'))) {
      bytes += chunk.byteLength;
      if (bytes > maxBytes) break;
      yield chunk;
    }
  } catch (cause) {
    throw new RangeError('the compressed data is truncated or corrupt', { cause });
  }
  if (bytes > maxBytes) throw new ExpandsTooMuch(`the compressed data expands to more than ${maxBytes} bytes`);
}

export class ExpandsTooMuch extends RangeError {
  override readonly name = 'ExpandsTooMuch';
}

export async function readAll(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return concatenate(all);
}

async function* sliced(chunks: Chunks): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.byteLength; at += inputBytes) yield chunk.subarray(at, at + inputBytes);
  }
}

/** Yields the output of `stream` for `chunks`. Rethrows an error of either, and stops both when the caller does. */
async function* piped(chunks: Chunks, stream: CompressionStream | DecompressionStream): AsyncGenerator<Uint8Array> {
  const writer = stream.writable.getWriter();
  const reader = stream.readable.getReader();
  const failures: unknown[] = [];
  const write = async (): Promise<void> => {
    for await (const chunk of chunks) await writer.write(chunk as Uint8Array<ArrayBuffer>);
    await writer.close();
  };
  runningStreams++;
  write().catch((error: unknown) => {
    failures.push(error);
    reader.cancel().catch(() => undefined);
  });
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield ownBytes(next.value);
    if (failures.length > 0) throw failures[0];
  } finally {
    runningStreams--;
    reader.cancel().catch(() => undefined);
  }
}
