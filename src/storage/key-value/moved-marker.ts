/**
 * The record that replaces a directory's format marker when `flotilla serve --move-to` has moved its data. It claims
 * the highest format version, so that every release refuses the directory: it would be the same member twice.
 */
import { crc32c } from '../../encoding/crc32c.ts';
import { encodeWithHeadroom, decode } from '../../encoding/msgpack.ts';
import { versionOf } from '../record-format.ts';

export interface Move {
  /** A random UUID, which the destination also stores. */
  readonly id: string;
  /** The destination, for messages. It has no credentials. */
  readonly destination: string;
}

/** The layout is that of `record-format.ts`. */
const checksumBytes = 4;
const headerBytes = 5;
const movedVersion = 255;

export function encodeMove({ id, destination }: Move): Uint8Array {
  const record = encodeWithHeadroom(headerBytes, [id, destination]);
  record[checksumBytes] = movedVersion;
  new DataView(record.buffer).setUint32(0, crc32c(record.subarray(checksumBytes)), true);
  return record;
}

/** Returns the move that a format marker records, or null for any other marker. */
export function moveIn(record: Uint8Array): Move | null {
  if (versionOf(record) !== movedVersion) return null;
  const checksum = new DataView(record.buffer, record.byteOffset).getUint32(0, true);
  if (checksum !== crc32c(record.subarray(checksumBytes))) return null;
  const [id, destination] = decode(record.subarray(headerBytes), 1) as [string, string];
  return { id, destination };
}
