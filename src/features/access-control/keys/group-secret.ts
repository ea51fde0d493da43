/**
 * The rotating secret of an access-controlled group. The private signaling topic is derived from the newest secret, so
 * a removed user cannot see who is online there. The log identifies each secret by its hash, called its name.
 */
import { fromBase64Url, toBase64Url } from '../../../encoding/base64url.ts';
import { encode } from '../../../encoding/msgpack.ts';
import type { GroupId, HostId, RandomBytes } from '../../../ids.ts';
import type { SecretName } from '../table/operations.ts';
import { type Credentials, saltOf } from '../../../identity/derived-keys.ts';
import { bufferSource, derive, sha256 } from '../../../identity/crypto.ts';
import { subtle } from '../../../identity/subtle.ts';
import type { GroupSecret } from '../../../identity/stored-keys.ts';

const secretBytes = 32;

export const newGroupSecret = (random: RandomBytes): GroupSecret => toBase64Url(random(secretBytes)) as GroupSecret;

export const nameOf = async (group: GroupId, secret: GroupSecret): Promise<SecretName> =>
  toBase64Url(await sha256(encode(['flotilla secret', group, secret]))) as SecretName;

/** Derives the private signaling topic and its encryption key from a group secret. */
export async function privateTopicOf(
  group: GroupId,
  secret: GroupSecret,
): Promise<Pick<Credentials, 'group' | 'topic' | 'sealingKey'>> {
  const bytes = fromBase64Url(secret);
  const salt = saltOf(group);
  const [topic, keyBytes] = await Promise.all([
    derive(bytes, salt, 'flotilla 3 topic', 16),
    derive(bytes, salt, 'flotilla 3 signaling', 32),
  ]);
  const sealingKey = await subtle.importKey('raw', bufferSource(keyBytes), 'AES-GCM', false, ['encrypt', 'decrypt']);
  return { group, topic: toBase64Url(topic), sealingKey };
}

/** Derives a proof that the host with the id `linkHost` knows the secret. */
export const proofOf = (group: GroupId, secret: GroupSecret, linkHost: HostId): Promise<Uint8Array> =>
  derive(fromBase64Url(secret), saltOf(group), `flotilla 3 proof ${linkHost}`, 32);
