/**
 * The wire codec: messages to frames and back, by the table in `frame-formats.ts`. Hosts call it for the frames of
 * groups, links for those about the link itself. A frame is one flat MessagePack array
 *
 * [major, group, kind, ...fields]
 *
 * with the major version, the group's id or null for a frame about the link, and the number of the kind. Every field
 * that arrives is checked before it is used (N1, N3): its type, its range, its length. Fields behind those that are
 * known are ignored, so that later versions may add some.
 */
import { FieldReader } from '../../encoding/field-reader.ts';
import { decode, encode } from '../../encoding/msgpack.ts';
import { RefusalError } from '../../identity/refusals.ts';
import { type GroupId, groupIdBytes, isGroupId } from '../../ids.ts';
import { maxFrameBytes } from '../link.ts';
import type { GroupMessage } from '../messages.ts';
import type { GroupFrame } from '../transport.ts';
import type { Form } from './field-types.ts';
import { groupFrames, linkFrames } from './frame-formats.ts';
import type { LinkMessage } from './link-messages.ts';

/** Counts up with changes that older code would misread: hosts of different major versions refuse each other. */
export const wireMajor = 1;

/** Counts up with fields and kinds that older code can do without, and ignores. Told in the handshake. */
export const wireMinor = 4;

/** A frame of a kind that is not known here: a later minor version may have brought it. */
export class UnknownKind extends RangeError {
  override readonly name = 'UnknownKind';
}

type Properties = Record<string, unknown>;

interface Property {
  readonly name: string;
  readonly form: Form<unknown>;
}

/** One row of the table, ready for use. */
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
      else form.write(fields, value);
    }
    return encode(fields);
  }

  /** @throws UnknownKind, RangeError */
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

/** A frame has so many fields, or more if they have so many bytes each. Entries of the log, the shortest, have 18. */
const maxFields = 24 * 1024;
const bytesOfFurther = 16;

/**
 * @throws UnknownKind
 * @throws OverLimit for more fields than any host sends, before memory is spent on them
 * @throws RangeError for anything else that is not a frame of this version, saying why
 */
export function decodeFrame(frame: Uint8Array): GroupFrame {
  if (frame.byteLength > maxFrameBytes) throw new RangeError(`a frame of ${frame.byteLength} bytes is too large`);
  const most = Math.max(maxFields, Math.floor(frame.byteLength / bytesOfFurther));
  const fields = new FieldReader(decode(frame, 2, most));
  const version = fields.integer();
  if (version !== wireMajor) throw new RangeError(`unsupported wire format version ${version}; expected ${wireMajor}`);
  return { group: fields.text(isGroupId), message: groupCodec.decode(fields) };
}

/**
 * Like `decodeFrame`, for a frame of a host that speaks the given minor version. Null for a kind that a later one has
 * brought.
 */
export function decodeFrameOf(minor: number, frame: Uint8Array): GroupFrame | null {
  try {
    return decodeFrame(frame);
  } catch (error) {
    if (error instanceof UnknownKind && minor > wireMinor) return null;
    throw error;
  }
}

/** Where the kind of a frame is: behind the head of the array, the version and the id of the group. */
const kindAt = 3 + Math.ceil((groupIdBytes * 8) / 6);
const heartbeats: readonly (number | undefined)[] = [
  groupFrames.Heartbeat.number,
  groupFrames.HeartbeatResponse.number,
];

/** Names the group and the kind of a heartbeat, or of the answer to one; null for any other frame. */
export function heartbeatKey(frame: Uint8Array): string | null {
  return heartbeats.includes(frame[kindAt]) ? String.fromCharCode(...frame.subarray(3, kindAt + 1)) : null;
}

/** No frame about a link is larger; those of groups may be. */
const maxLinkFrameBytes = 128 * 1024;

export function encodeLinkFrame(message: LinkMessage): Uint8Array {
  return linkCodec.encode(null, message);
}

const nil = 0xc0;

/** Whether a frame is about the link itself, by a look at its first bytes. */
export function isLinkFrame(frame: Uint8Array): boolean {
  const [head = 0] = frame;
  const fields = head === 0xdc ? 3 : head === 0xdd ? 5 : 1;
  return frame[fields + 1] === nil;
}

/**
 * Null for a kind that a later minor version may have brought.
 * @throws RefusalError version, for a frame of another major version
 * @throws RangeError for anything else that is no frame about a link
 */
export function decodeLinkFrame(frame: Uint8Array): LinkMessage | null {
  if (frame.byteLength > maxLinkFrameBytes) throw new RangeError(`a frame of ${frame.byteLength} bytes is too large`);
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
