/**
 * Encodes messages as frames and decodes them, according to the tables in `frame-formats.ts`. A frame is one flat
 * MessagePack array:
 *
 *     [major, group, kind, ...fields]
 *
 * `major` is the major wire version, `group` is the group id (null for a link control frame), and `kind` is the number
 * of the message kind. The type, range and length of every received field are validated before use (rules N1 and N3).
 * Unknown trailing fields are ignored, so that later versions can add fields.
 */
import { FieldReader } from '../../encoding/field-reader.ts';
import { decode, encode } from '../../encoding/msgpack.ts';
import { RefusalError } from '../../identity/refusals.ts';
import { type GroupId, groupIdBytes, isGroupId } from '../../ids.ts';
import { maxFrameBytes } from '../link.ts';
import type { GroupMessage } from '../messages.ts';
import type { GroupFrame } from '../transport.ts';
import { isNewerMinor } from '../wire-minors.ts';
import type { Form } from './field-types.ts';
import { groupFrames, linkFrames } from './frame-formats.ts';
import type { LinkMessage } from './link-messages.ts';

/**
 * The major wire version, incremented for incompatible changes. Hosts with different major versions refuse each other.
 */
export const wireMajor = 1;

/** Thrown for a frame whose message kind is unknown, for example because a later minor version added it. */
export class UnknownKind extends RangeError {
  override readonly name = 'UnknownKind';
}

type Properties = Record<string, unknown>;

interface Property {
  readonly name: string;
  readonly form: Form<unknown>;
}

/** The format of one message kind, with its properties as an ordered list. */
interface Row {
  readonly kind: string;
  readonly number: number;
  readonly properties: readonly Property[];
}

type Table = Readonly<Record<string, { readonly number: number; readonly properties: object }>>;

class Codec<Message extends { readonly kind: string }> {
  readonly #byKind: ReadonlyMap<string, Row>;
  readonly #byNumber: ReadonlyMap<number, Row>;

  constructor(table: Table) {
    const rows = Object.entries(table).map(([kind, { number, properties }]) => ({
      kind,
      number,
      properties: Object.entries(properties).map(([name, form]) => ({ name, form: form as Form<unknown> })),
    }));
    this.#byKind = new Map(rows.map((row) => [row.kind, row]));
    this.#byNumber = new Map(rows.map((row) => [row.number, row]));
  }

  encode(group: GroupId | null, message: Message): Uint8Array {
    const row = this.#byKind.get(message.kind);
    if (row === undefined) throw new UnknownKind(`unknown message kind ${message.kind}`);
    const fields: unknown[] = [wireMajor, group, row.number];
    for (const { name, form } of row.properties) {
      const value = (message as Properties)[name];
      if (form.write === undefined) fields.push(value);
      else form.write(fields, value, message as never);
    }
    return encode(fields);
  }

  /**
   * Decodes a message from `fields`, starting at its kind number.
   * @throws UnknownKind if the kind is not in the table
   * @throws RangeError if a field is invalid
   */
  decode(fields: FieldReader): Message {
    const number = fields.integer();
    const row = this.#byNumber.get(number);
    if (row === undefined) throw new UnknownKind(`unknown message kind ${number}`);
    const message: Properties = { kind: row.kind };
    for (const { name, form } of row.properties) {
      const value = form.read(fields, message as never);
      if (value !== undefined) message[name] = value;
    }
    return message as unknown as Message;
  }
}

const groupCodec = new Codec<GroupMessage>(groupFrames);
const linkCodec = new Codec<LinkMessage>(linkFrames);

export function encodeFrame(group: GroupId, message: GroupMessage): Uint8Array {
  return groupCodec.encode(group, message);
}

/**
 * A frame may have `maxFields` fields, or one field per `minBytesPerField` bytes if that is more. The smallest valid
 * fields in a large frame are those of log entries, which average at least 18 bytes.
 */
const maxFields = 24 * 1024;
const minBytesPerField = 16;

/**
 * Decodes and validates a group frame.
 * @throws UnknownKind if the message kind is unknown
 * @throws OverLimit if the frame has more fields than a correct host sends; checked before allocating them
 * @throws RangeError if the frame is otherwise invalid or has another major version
 */
export function decodeFrame(frame: Uint8Array): GroupFrame {
  if (frame.byteLength > maxFrameBytes)
    throw new RangeError(`a frame of ${frame.byteLength} bytes is too large; the limit is ${maxFrameBytes}`);
  const most = Math.max(maxFields, Math.floor(frame.byteLength / minBytesPerField));
  const fields = new FieldReader(decode(frame, 2, most));
  const version = fields.integer();
  if (version !== wireMajor) throw new RangeError(`unsupported wire format version ${version}; expected ${wireMajor}`);
  return { group: fields.text(isGroupId), message: groupCodec.decode(fields) };
}

/**
 * Like `decodeFrame`, but returns null for an unknown message kind if the sender's `minor` version is newer than ours.
 */
export function decodeFrameOf(minor: number, frame: Uint8Array): GroupFrame | null {
  try {
    return decodeFrame(frame);
  } catch (error) {
    if (error instanceof UnknownKind && isNewerMinor(minor)) return null;
    throw error;
  }
}

/** The byte offset of the kind number in a heartbeat frame: after the array header, the version and the group id. */
const kindAt = 3 + Math.ceil((groupIdBytes * 8) / 6);
const heartbeats: readonly (number | undefined)[] = [
  groupFrames.Heartbeat.number,
  groupFrames.HeartbeatResponse.number,
];

/** Returns a cache key made of the group and kind of a heartbeat or heartbeat response; null for any other frame. */
export function heartbeatKey(frame: Uint8Array): string | null {
  return heartbeats.includes(frame[kindAt]) ? String.fromCharCode(...frame.subarray(3, kindAt + 1)) : null;
}

/** The maximum size of a link control frame, in bytes. Group frames may be larger. */
const maxLinkFrameBytes = 128 * 1024;

export function encodeLinkFrame(message: LinkMessage): Uint8Array {
  return linkCodec.encode(null, message);
}

const nil = 0xc0;

/** Returns whether `frame` is a link control frame, that is, its group field is null. Reads only the first bytes. */
export function isLinkFrame(frame: Uint8Array): boolean {
  const [head = 0] = frame;
  const fields = head === 0xdc ? 3 : head === 0xdd ? 5 : 1;
  return frame[fields + 1] === nil;
}

/**
 * Decodes and validates a link control frame. Returns null for an unknown kind, which a later minor version may have
 * added.
 * @throws RefusalError with the reason `version` if the frame has another major version
 * @throws RangeError if the frame is otherwise invalid
 */
export function decodeLinkFrame(frame: Uint8Array): LinkMessage | null {
  if (frame.byteLength > maxLinkFrameBytes)
    throw new RangeError(`a link frame of ${frame.byteLength} bytes is too large; the limit is ${maxLinkFrameBytes}`);
  const fields = new FieldReader(decode(frame, 2));
  const major = fields.integer();
  if (major !== wireMajor) {
    throw new RefusalError('version', `the peer uses wire format version ${major}, but this host uses ${wireMajor}`);
  }
  if (fields.textOrNull(isGroupId) !== null) throw new RangeError('expected a link frame, got a group frame');
  try {
    return linkCodec.decode(fields);
  } catch (error) {
    if (error instanceof UnknownKind) return null;
    throw error;
  }
}
