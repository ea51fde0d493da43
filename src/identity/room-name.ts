/**
 * Derives a room's key from its name, a human-friendly alternative to an invite. The name and an optional password
 * yield the room's id and secret, so anyone who knows them can enter the room. A group created in a room has its own
 * random id and secret, which cannot be derived from the name.
 *
 * A name is easier to guess than 32 random bytes, so the derivation is deliberately slow (PBKDF2).
 */
import { type Validator, text } from '../arguments.ts';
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

/** Returns whether the group is currently listed in the room, which is the case after an even number of changes. */
export const isOpenRoom = ({ changes }: GroupRoom): boolean => changes % 2 === 0;

/** The maximum number of rooms per group. Each room costs every member one signaling subscription. */
export const maxRooms = 16;

/** Flattens rooms into array fields, for storage and for the wire. */
export function roomFields(rooms: readonly GroupRoom[]): unknown[] {
  return rooms.slice(0, maxRooms).flatMap(({ id, access, changes }) => [id, access, changes]);
}

/**
 * Decodes the rooms that `roomFields` has encoded.
 * @throws RangeError for malformed fields
 */
export function readRooms(fields: FieldReader): readonly GroupRoom[] {
  const rooms: GroupRoom[] = [];
  while (fields.remaining > 0) {
    if (rooms.length === maxRooms) throw new RangeError(`more than ${maxRooms} rooms`);
    rooms.push({ id: fields.text(isGroupId), access: fields.text(isFullAccess), changes: fields.integer() });
  }
  return rooms;
}

/** The iteration count that OWASP recommends for PBKDF2-HMAC-SHA-256. It makes each guess of a name expensive. */
const iterations = 600_000;

const keyBytes = 32;

/** Validates a room name or password: 1 to 256 characters. */
export const validateRoomText: Validator = text(256);

/**
 * Normalizes a room name by undoing what phone keyboards add: extra spaces, an initial capital and typographic quotes.
 * The capital is lowercased only if the rest of its word is lowercase, so codes such as `Xk3J` and `xk3J` stay
 * distinct.
 */
export function normalizeRoomName(name: string): string {
  const tidy = name.normalize('NFC').trim().replaceAll(/\s+/g, ' ').replaceAll(/[‘’]/g, "'").replaceAll(/[“”]/g, '"');
  const plain = tidy.replace(/^\p{Lu}(?=\p{Ll}+(?![\p{L}\p{N}]))/u, (capital) => capital.toLowerCase());
  return plain === '' ? name : plain;
}

/**
 * Derives the key of a room. The name and password are normalized to NFC; case and spaces are significant.
 * @param name 1 to 256 characters
 * @param password 1 to 256 characters, or undefined for none
 * @throws RaftError INVALID_ARGUMENT
 */
export async function deriveRoomKey(name: string, password?: string): Promise<RoomKey> {
  validateRoomText(name, 'name');
  if (password !== undefined) validateRoomText(password, 'password');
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
