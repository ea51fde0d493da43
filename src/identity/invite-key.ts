/**
 * The key of an invite to a group with people. The invite has a seed of it, and the group knows its public half. Who
 * opens the invite signs with it for the key of this browser, which the group then lists. So the group can end one
 * invite and keep the others.
 */
import { fromBase64Url, toBase64Url } from '../encoding/base64url.ts';
import type { GroupId, RandomBytes } from '../ids.ts';
import { type Credentials, saltOf } from './derived-keys.ts';
import { derive, type KeyPair, keyPairOf } from './crypto.ts';
import type { GroupRoom } from './room-name.ts';

/** The seed of an invite's signing key, encoded as a string. */
export type InviteKey = string & { readonly __brand: 'InviteKey' };

const utf8 = new TextEncoder();
const seedBytes = 16;
/** Of 16 bytes. */
const textLength = 22;
const form = /^[\w-]{22}$/;

export const isInviteKey = (text: unknown): text is InviteKey => typeof text === 'string' && form.test(text);

/**
 * A key that no group lists. A page sends it to a server that the group knows by its device key: the server then
 * presents no invite that could give it another role.
 */
export const noInviteKey = 'A'.repeat(textLength) as InviteKey;

export const newInviteKey = (random: RandomBytes): InviteKey => toBase64Url(random(seedBytes)) as InviteKey;

/** The two parts of a text that ends with a key. */
export const splitKey = (text: string): readonly [before: string, key: string] => [
  text.slice(0, -textLength),
  text.slice(-textLength),
];

/** The Ed25519 key pair. Its public half names the invite in the group. */
export async function inviteKeys(group: GroupId, key: InviteKey): Promise<KeyPair> {
  return keyPairOf(await derive(fromBase64Url(key), saltOf(group), 'flotilla 3 invite', 32));
}

/** The key for those who know the name of a room. It is another one each time that the room is opened. */
export async function roomInviteKey(group: GroupId, { access, changes }: GroupRoom): Promise<InviteKey> {
  const seed = await derive(utf8.encode(access), saltOf(group), `flotilla 3 room ${changes}`, seedBytes);
  return toBase64Url(seed) as InviteKey;
}

/**
 * A link from before the group had people counts as an invite: the full one with the writer's key, and the read-only
 * one with a key that comes from all of its secret.
 */
export function linkKeys(credentials: Credentials): Promise<KeyPair> {
  const { writerKey, writerPublicKey } = credentials;
  if (writerKey === null) return readOnlyLinkKeys(credentials);
  return Promise.resolve({ privateKey: writerKey, publicKey: writerPublicKey });
}

export async function readOnlyLinkKeys({ group, readOnlyAccess }: Credentials): Promise<KeyPair> {
  return keyPairOf(await derive(utf8.encode(readOnlyAccess), saltOf(group), 'flotilla 3 read-only link', 32));
}
