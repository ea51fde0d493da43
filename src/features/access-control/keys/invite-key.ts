/**
 * The signing key of an invite to an access-controlled group. The invite link contains its seed, and the group stores
 * its public key. A joining browser signs its device id with this key, and the group then admits the device. Because
 * each invite has its own key, invites can be revoked individually.
 */
import { fromBase64Url, toBase64Url } from '../../../encoding/base64url.ts';
import type { GroupId, RandomBytes } from '../../../ids.ts';
import { type Credentials, saltOf } from '../../../identity/derived-keys.ts';
import { derive, type KeyPair, keyPairOf } from '../../../identity/crypto.ts';
import type { GroupRoom } from '../../../identity/group-room.ts';
import { type InviteKey, inviteKeyLength } from '../../../identity/stored-keys.ts';

const seedBytes = 16;

/**
 * A placeholder key that matches no invite. A page sends it to a server that the group already knows by its device key,
 * so that the server receives no invite that could give it another role.
 */
export const noInviteKey = 'A'.repeat(inviteKeyLength) as InviteKey;

export const newInviteKey = (random: RandomBytes): InviteKey => toBase64Url(random(seedBytes)) as InviteKey;

/** Derives an invite's Ed25519 key pair from its seed. The public key is the invite's id in the group. */
export async function inviteKeys(group: GroupId, key: InviteKey): Promise<KeyPair> {
  return keyPairOf(await derive(fromBase64Url(key), saltOf(group), 'flotilla 3 invite', 32));
}

/** Derives the invite key for anyone who knows a room's name. The key changes each time the room is relisted. */
export async function roomInviteKey(group: GroupId, { access, changes }: GroupRoom): Promise<InviteKey> {
  const seed = await derive(new TextEncoder().encode(access), saltOf(group), `flotilla 3 room ${changes}`, seedBytes);
  return toBase64Url(seed) as InviteKey;
}

/**
 * Returns the invite key pair for a link that predates access control: the writer key for a full link, or a key derived
 * from the secret for a read-only link.
 */
export function linkKeys(credentials: Credentials): Promise<KeyPair> {
  const { writerKey, writerPublicKey } = credentials;
  if (writerKey === null) return readOnlyLinkKeys(credentials);
  return Promise.resolve({ privateKey: writerKey, publicKey: writerPublicKey });
}

export async function readOnlyLinkKeys({ group, readOnlyAccess }: Credentials): Promise<KeyPair> {
  return keyPairOf(
    await derive(new TextEncoder().encode(readOnlyAccess), saltOf(group), 'flotilla 3 read-only link', 32),
  );
}
