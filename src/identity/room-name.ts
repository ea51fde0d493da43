/**
 * Rooms: a name that people can say and type, instead of an invite. The name, with an optional password, gives the id
 * of the room, where its hosts find each other, and the secret that lets them in. So everyone who knows the name can
 * enter. The group that is founded in a room has a random id and secret of its own, and the name reveals neither.
 *
 * A name is easier to guess than 32 random bytes, so the derivation is slow on purpose (PBKDF2).
 */
import { type Reader, text } from '../arguments.ts';
import { toBase64Url } from '../encoding/base64url.ts';
import type { FieldReader } from '../encoding/field-reader.ts';
import { encode } from '../encoding/msgpack.ts';
import { type GroupId, groupIdBytes, isGroupId } from '../ids.ts';
import { type AccessSecret, fullAccess, isFullAccess } from './derived-keys.ts';
import { bufferSource, derive } from './crypto.ts';

/** The id and secret of a room, derived from its name and password. */
export interface RoomKey {
  /** The room's id. */
  readonly id: GroupId;
  /** The room's access secret. */
  readonly access: AccessSecret;
}

/** A room that resolves to a group. Every member with full access stores it. */
export interface GroupRoom extends RoomKey {
  /** How many times the room was unlisted or listed again. When members disagree, the higher count wins. */
  readonly changes: number;
}

/** Whether the group is offered in the room. */
export const isOpenRoom = ({ changes }: GroupRoom): boolean => changes % 2 === 0;

/** The most rooms that a group has. Each member is in a topic of the signaling server for each of them. */
export const maxRooms = 16;

/** Rooms as fields of an array, for the disk and for the wire. */
export function roomFields(rooms: readonly GroupRoom[]): unknown[] {
  return rooms.slice(0, maxRooms).flatMap(({ id, access, changes }) => [id, access, changes]);
}

/** @throws RangeError for fields that `roomFields` does not write */
export function readRooms(fields: FieldReader): readonly GroupRoom[] {
  const rooms: GroupRoom[] = [];
  while (fields.remaining > 0) {
    if (rooms.length === maxRooms) throw new RangeError(`more than ${maxRooms} rooms`);
    rooms.push({ id: fields.text(isGroupId), access: fields.text(isFullAccess), changes: fields.integer() });
  }
  return rooms;
}

/** OWASP's advice for PBKDF2 with HMAC-SHA-256: a large part of a second, also for each guess of an attacker. */
const iterations = 600_000;

const keyBytes = 32;

/** For names and passwords. */
export const aRoomText: Reader = text(256);

/**
 * The name without what a phone makes of it: spaces at its ends, a capital at the beginning, and typographic quotes.
 * Only a capital that begins a word of small letters counts, so codes such as `Xk3J` and `xk3J` stay two names.
 */
export function plainName(name: string): string {
  const tidy = name.normalize('NFC').trim().replaceAll(/\s+/g, ' ').replaceAll(/[‘’]/g, "'").replaceAll(/[“”]/g, '"');
  const plain = tidy.replace(/^\p{Lu}(?=\p{Ll}+(?![\p{L}\p{N}]))/u, (capital) => capital.toLowerCase());
  return plain === '' ? name : plain;
}

/**
 * Derives the key of a room. Names are used in Unicode's composed form (NFC); case and spaces count.
 * @param name 1 to 256 characters
 * @param password 1 to 256 characters; undefined for none
 * @throws RaftError INVALID_ARGUMENT
 */
export async function deriveRoomKey(name: string, password?: string): Promise<RoomKey> {
  aRoomText(name, 'name');
  if (password !== undefined) aRoomText(password, 'password');
  const [composed, secretText] = [name.normalize('NFC'), password?.normalize('NFC') ?? null];
  const known = bufferSource(encode(['flotilla room', composed, secretText]));
  const salt = new TextEncoder().encode(`flotilla room ${composed}`);
  const { subtle } = crypto;
  const material = await subtle.importKey('raw', known, 'PBKDF2', false, ['deriveBits']);
  const slow = { name: 'PBKDF2', hash: 'SHA-256', salt, iterations };
  const secret = new Uint8Array(await subtle.deriveBits(slow, material, 8 * keyBytes));
  const [id, access] = await Promise.all([
    derive(secret, salt, 'flotilla 2 room', groupIdBytes),
    derive(secret, salt, 'flotilla 2 room secret', keyBytes),
  ]);
  return { id: toBase64Url(id) as GroupId, access: fullAccess(access) };
}
