/**
 * The stored format of `Checkpoint.data`: a CRC-32C of the rest (4 bytes, big-endian), then the format number and the
 * fields of `CheckpointContent` in order, as `ByteWriter` encodes them.
 */
import type { Index, NodeId, Term } from '../../core/types.ts';
import { ByteReader, ByteWriter } from '../../encoding/byte-fields.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import { RaftError } from '../../errors.ts';
import { isBytes } from '../../realms.ts';
import type { Checkpoint } from './persistent-machine.ts';

/** The writer of a checkpoint. */
export interface CheckpointOwner {
  readonly group: string;
  readonly member: NodeId;
  /** The incarnation id of the member's store, which distinguishes two processes that run clones of one store. */
  readonly incarnation: number;
}

export interface CheckpointContent extends CheckpointOwner {
  /** The last applied entry; 0 if the state cannot be resumed. */
  readonly index: Index;
  readonly term: Term;
  /** `ReplicatedMachine.shared` at that entry; empty if `index` is 0. */
  readonly sections: readonly Uint8Array[];
}

const format = 1;
const checksumBytes = 4;
const isText = (text: string): text is NodeId => text !== '';

export function encodeCheckpoint({ group, member, incarnation, index, term, sections }: CheckpointContent): Checkpoint {
  const fields = new ByteWriter();
  fields.rest(new Uint8Array(checksumBytes));
  fields.integer(format);
  fields.text(group);
  fields.text(member);
  for (const number of [incarnation, index, term]) fields.integer(number);
  for (const section of sections) fields.bytes(section);
  const data = fields.copy();
  new DataView(data.buffer).setUint32(0, crc32c(data.subarray(checksumBytes)));
  return { index, data };
}

/** Returns the checksum that a checkpoint starts with, without verifying it; null if there is no checkpoint. */
export function checksumIn(checkpoint: Checkpoint | null): number | null {
  if (checkpoint === null) return null;
  const { buffer, byteOffset } = checkpoint.data;
  return new DataView(buffer, byteOffset).getUint32(0);
}

/**
 * Decodes and verifies a checkpoint that the application has stored.
 * @throws RaftError STORAGE_CORRUPT
 */
export function decodeCheckpoint(checkpoint: Checkpoint): CheckpointContent {
  try {
    if (!isBytes(checkpoint.data)) throw new TypeError('`data` is not a Uint8Array');
    const content = checkpoint.data.subarray(checksumBytes);
    if (crc32c(content) !== checksumIn(checkpoint)) throw new RangeError('checksum mismatch');
    const fields = new ByteReader(content);
    if (fields.integer() !== format) throw new RangeError('a newer version of Flotilla wrote it');
    const group = fields.text(isText);
    const member = fields.text(isText);
    const incarnation = fields.integer();
    const index = fields.integer();
    const term = fields.integer();
    if (index !== checkpoint.index) throw new RangeError(`\`index\` must be ${index}`);
    const sections: Uint8Array[] = [];
    while (!fields.isAtEnd) sections.push(fields.bytes());
    return { group, member, incarnation, index, term, sections };
  } catch (cause) {
    const remedy = '`checkpoint` must return what `commit` received; delete a damaged database to rebuild it';
    const message = `the checkpoint in the machine's database is invalid (${String(cause)}): ${remedy}`;
    throw new RaftError('STORAGE_CORRUPT', message, { cause });
  }
}
