/**
 * Derives a room's key from its name, a human-friendly alternative to an invite. The name and an optional password
 * yield the room's id and secret, so anyone who knows them can enter the room. A group created in a room has its own
 * random id and secret, which cannot be derived from the name.
 *
 * A name is easier to guess than 32 random bytes, so the derivation is deliberately slow (PBKDF2).
 */
import { validateRoomText } from '../../arguments.ts';
import { toBase64Url } from '../../encoding/base64url.ts';
import { encode } from '../../encoding/msgpack.ts';
import { bufferSource, derive } from '../../identity/crypto.ts';
import { subtle } from '../../identity/subtle.ts';
import { fullAccess } from '../../identity/derived-keys.ts';
import type { RoomKey } from '../../identity/group-room.ts';
import { type GroupId, groupIdBytes } from '../../ids.ts';
import { previewSuffixOf } from '../../machine/define/preview-name.ts';
import { bufferBytes } from '../../realms.ts';

/** The iteration count that OWASP recommends for PBKDF2-HMAC-SHA-256. It makes each guess of a name expensive. */
const iterations = 600_000;

const keyBytes = 32;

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
 * @param machineName matters only for a preview, which must not occupy the live site's room on a shared server
 * @throws RaftError INVALID_ARGUMENT
 */
export async function deriveRoomKey(name: string, password?: string, machineName = ''): Promise<RoomKey> {
  validateRoomText(name, 'name');
  if (password !== undefined) validateRoomText(password, 'password');
  const composed = name.normalize('NFC');
  const secretText = password?.normalize('NFC') ?? null;
  const known = bufferSource(encode([`flotilla room${previewSuffixOf(machineName)}`, composed, secretText]));
  const salt = new TextEncoder().encode(`flotilla room ${composed}`);
  const material = await subtle.importKey('raw', known, 'PBKDF2', false, ['deriveBits']);
  const slow = { name: 'PBKDF2', hash: 'SHA-256', salt, iterations };
  const secret = bufferBytes(await subtle.deriveBits(slow, material, 8 * keyBytes));
  const [id, access] = await Promise.all([
    derive(secret, salt, 'flotilla 2 room', groupIdBytes),
    derive(secret, salt, 'flotilla 2 room secret', keyBytes),
  ]);
  return { id: toBase64Url(id) as GroupId, access: fullAccess(access) };
}
