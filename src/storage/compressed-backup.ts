/** Backup files in gzip format, which `exportStore` writes on request and `BackupFile` detects by their signature. */
import { ExpandsTooMuch, gunzip, gzip, isGzip } from '../encoding/gzip.ts';
import { bytesOf, lengthBytes, maxRecordBytes } from './write-backup.ts';

/** Options of an export. */
export interface CompressionOption {
  /** Whether to write the file in gzip format. Releases up to 0.1 cannot read it without `gunzip`. Default: false. */
  readonly compression?: boolean | undefined;
}

/** Any file may expand to this size, which is the default limit of a group on a server. */
const minLimitBytes = 256 * 1024 * 1024;
/** A larger result is accepted up to this multiple of the compressed size. */
const maxRatio = 100;

/** The number of bytes read from a file, or put into one blob, at a time. */
const pieceBytes = 1024 * 1024;

const limitOf = ({ size }: Blob): number => Math.max(minLimitBytes, maxRatio * size);

/** Returns a backup file in gzip format, or unchanged if it compresses so well that a reader would refuse it. */
export async function compressBackup(file: Blob): Promise<Blob> {
  const compressed = await blobOf(gzip(piecesOf(file)), 'application/gzip');
  return file.size <= limitOf(compressed) ? compressed : file;
}

/**
 * Returns the content of a file in gzip format, and any other file unchanged. A first pass discards its output, so that
 * a file that expands too much, or to something other than records, is refused before memory is allocated for it.
 * @throws RangeError if the file is truncated or corrupt, or expands too much
 */
export async function decompressBackup(file: Blob): Promise<Blob> {
  if (!isGzip(await bytesOf(file, 0, lengthBytes))) return file;
  const content = (): AsyncIterable<Uint8Array> => gunzip(piecesOf(file), limitOf(file));
  try {
    await checkRecordLengths(content());
  } catch (cause) {
    if (!(cause instanceof ExpandsTooMuch)) throw cause;
    throw new RangeError(`${cause.message}; if you trust the file, decompress it with gunzip first`, { cause });
  }
  return blobOf(content(), 'application/octet-stream');
}

async function checkRecordLengths(content: AsyncIterable<Uint8Array>): Promise<void> {
  // The next record's length prefix, as far as it has been read, and its offset from the start of the current chunk.
  const prefix: number[] = [];
  let at = 0;
  for await (const chunk of content) {
    for (let byte = chunk[at]; byte !== undefined; byte = chunk[at]) {
      at++;
      if (prefix.push(byte) < lengthBytes) continue;
      const length = prefix.splice(0).reduceRight((sum, next) => sum * 256 + next, 0);
      if (length === 0 || length > maxRecordBytes)
        throw new RangeError(`the compressed data contains the invalid record length ${length}`);
      at += length;
    }
    at -= chunk.byteLength;
  }
}

async function* piecesOf(file: Blob): AsyncGenerator<Uint8Array> {
  for (let offset = 0; offset < file.size; offset += pieceBytes) yield await bytesOf(file, offset, pieceBytes);
}

/** Collects chunks in blobs, which a browser can move from memory to disk. */
async function blobOf(chunks: AsyncIterable<Uint8Array>, type: string): Promise<Blob> {
  const blobs: Blob[] = [];
  const recent: Uint8Array<ArrayBuffer>[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    recent.push(chunk as Uint8Array<ArrayBuffer>);
    bytes += chunk.byteLength;
    if (bytes >= (blobs.length + 1) * pieceBytes) blobs.push(new Blob(recent.splice(0)));
  }
  return new Blob([...blobs, ...recent], { type });
}
