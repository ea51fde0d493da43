/**
 * Encodes the data of a stored state: its snapshot sections, each after its length as a big-endian 32-bit integer, in
 * gzip. Browsers run gzip on the main thread too, so every step yields after each slice.
 */
import { concatenate } from '../../encoding/concatenate.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import { gunzip, gzip, readAll } from '../../encoding/gzip.ts';
import type { HistoryStore } from '../../storage/history-store.ts';

type Pacer = Pick<HistoryStore, 'nextTask'>;

const sliceBytes = 64 * 1024;
const lengthBytes = 4;
/** A larger state is unlikely to fit after compression, and is not worth the memory to try. */
const maxEncodedBytes = 64 * 1024 * 1024;

export interface EncodedState {
  readonly slices: readonly Uint8Array[];
  readonly bytes: number;
  readonly checksum: number;
}

async function* paced(
  parts: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  pacer: Pacer,
): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const part of parts) {
    yield part;
    bytes += part.length;
    if (bytes < sliceBytes) continue;
    bytes = 0;
    await pacer.nextTask();
  }
}

/** Prefixes the sections with their lengths, joins small ones, and splits large ones. */
function* slicesOf(sections: Iterable<Uint8Array>): Generator<Uint8Array> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for (const section of sections) {
    const length = new Uint8Array(lengthBytes);
    new DataView(length.buffer).setUint32(0, section.length);
    parts.push(length);
    for (let offset = 0; offset < section.length; offset += sliceBytes) {
      const part = section.subarray(offset, offset + sliceBytes);
      parts.push(part);
      bytes += part.length;
      if (bytes < sliceBytes) continue;
      bytes = 0;
      yield concatenate(parts.splice(0));
    }
  }
  if (parts.length > 0) yield concatenate(parts);
}

/** @throws RangeError if the state is too large */
export async function encodeState(sections: Iterable<Uint8Array>, pacer: Pacer): Promise<EncodedState> {
  const slices: Uint8Array[] = [];
  let bytes = 0;
  let checksum = 0;
  for await (const slice of paced(slicesOf(sections), pacer)) {
    slices.push(slice);
    bytes += slice.length;
    checksum = crc32c(slice, checksum);
    if (bytes > maxEncodedBytes) throw new RangeError('the state exceeds 64 MiB');
  }
  return { slices, bytes, checksum };
}

export const compressState = ({ slices }: EncodedState, pacer: Pacer): Promise<Uint8Array> =>
  readAll(gzip(paced(slices, pacer)));

function* splitSections(encoded: Uint8Array): Generator<Uint8Array> {
  const view = new DataView(encoded.buffer, encoded.byteOffset, encoded.length);
  for (let end = 0; end < encoded.length;) {
    const start = end + lengthBytes;
    end = start + view.getUint32(end);
    yield encoded.subarray(start, end);
  }
}

/** @throws RangeError if the data is damaged, which gzip's own checksum detects */
export async function* decodeState(data: Uint8Array, pacer: Pacer): AsyncGenerator<Uint8Array> {
  const encoded = await readAll(paced(gunzip([data], maxEncodedBytes), pacer));
  yield* paced(splitSections(encoded), pacer);
}
