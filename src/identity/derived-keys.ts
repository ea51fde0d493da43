/**
 * A group's access secret, and the keys derived from it.
 *
 * The full secret is 32 random bytes, generated when the group is created. It yields the read-only secret and an
 * Ed25519 key pair, the writer key. A read-only invite contains the read-only secret and the writer's public key. Its
 * holder can find the group, read, and authenticate writers, but can neither pose as a writer nor compute the full
 * secret. The read-only secret yields the signaling topic, the key that encrypts signaling messages, and the key that
 * proves possession of an invite.
 */
import { fromBase64Url, toBase64Url } from '../encoding/base64url.ts';
import { RaftError } from '../errors.ts';
import type { GroupId, RandomBytes } from '../ids.ts';
import { bufferSource, derive, type Key, keyPairOf, randomBytes } from './crypto.ts';
import { subtle } from './subtle.ts';

/** The level of access that a group secret grants. */
export type AccessKind = 'full' | 'read-only';

/** A group's access secret, as it appears in invites and in the database. It is as sensitive as the group's data. */
export type AccessSecret = string & { readonly __brand: 'Access' };

const secretBytes = 32;
/** The length of 32 bytes in base64url. */
const textLength = 43;
const textOf32 = `[\\w-]{${textLength}}`;
const fullForm = new RegExp(`^f${textOf32}$`);
const readOnlyForm = new RegExp(`^r${textOf32}${textOf32}$`);

export function isAccessSecret(text: unknown): text is AccessSecret {
  return typeof text === 'string' && (fullForm.test(text) || readOnlyForm.test(text));
}

export const isFullAccess = (text: unknown): text is AccessSecret => typeof text === 'string' && fullForm.test(text);

export function accessKindOf(access: AccessSecret): AccessKind {
  return access.startsWith('f') ? 'full' : 'read-only';
}

/**
 * Encodes a full-access secret.
 * @param secret 32 random bytes
 */
export function fullAccess(secret: Uint8Array = randomBytes(secretBytes)): AccessSecret {
  return `f${toBase64Url(secret)}` as AccessSecret;
}

/** Generates the full-access secret for a new group. */
export const newAccess = (random: RandomBytes): AccessSecret => fullAccess(random(secretBytes));

/** The keys of one group, derived from its secret. */
export interface Credentials {
  readonly group: GroupId;
  readonly kind: AccessKind;
  readonly access: AccessSecret;
  /** The secret to put into read-only invites. */
  readonly readOnlyAccess: AccessSecret;
  /** The signaling topic on which members discover each other. It reveals nothing about the group. */
  readonly topic: string;
  /** The AES-256-GCM key that encrypts signaling messages. */
  readonly sealingKey: Key;
  /** The HMAC-SHA-256 key with which a host proves that it holds an invite. */
  readonly admissionKey: Key;
  readonly writerPublicKey: Uint8Array;
  /** The Ed25519 private key that proves full access. Null with read-only access. */
  readonly writerKey: Key | null;
}

/** Returns the HKDF salt for all keys derived from a group's secrets. */
export const saltOf = (group: GroupId): Uint8Array => new TextEncoder().encode(`flotilla group ${group}`);

const topicFor = async (readOnlySecret: Uint8Array, salt: Uint8Array): Promise<string> =>
  toBase64Url(await derive(readOnlySecret, salt, 'flotilla 2 topic', 16));

/**
 * Derives only the signaling topic. This is faster than `deriveCredentials`, which matters for a server that needs the
 * topic of every hosted group.
 * @throws RaftError INVALID_INVITE for a malformed secret
 */
export async function deriveTopic(group: GroupId, access: AccessSecret): Promise<string> {
  const salt = saltOf(group);
  const [secret, writerPublicKey] = secretsOf(access);
  return topicFor(writerPublicKey === undefined ? await readOnlySecretOf(secret, salt) : secret, salt);
}

/**
 * Derives a group's topic and keys from its access secret.
 * @throws RaftError INVALID_INVITE for a malformed secret
 */
export async function deriveCredentials(group: GroupId, access: AccessSecret): Promise<Credentials> {
  const salt = saltOf(group);
  const { readOnlySecret, writerPublicKey, writerKey } = await open(access, salt);
  const [topic, keyBytes, admission] = await Promise.all([
    topicFor(readOnlySecret, salt),
    derive(readOnlySecret, salt, 'flotilla 2 signaling', 32),
    derive(readOnlySecret, salt, 'flotilla 2 admission', 32),
  ]);
  const hmac = { name: 'HMAC', hash: 'SHA-256' };
  return {
    group,
    kind: accessKindOf(access),
    access,
    readOnlyAccess: `r${toBase64Url(readOnlySecret)}${toBase64Url(writerPublicKey)}` as AccessSecret,
    topic,
    sealingKey: await subtle.importKey('raw', bufferSource(keyBytes), 'AES-GCM', false, ['encrypt', 'decrypt']),
    admissionKey: await subtle.importKey('raw', bufferSource(admission), hmac, false, ['sign', 'verify']),
    writerPublicKey,
    writerKey,
  };
}

interface Opened {
  readonly readOnlySecret: Uint8Array;
  readonly writerPublicKey: Uint8Array;
  readonly writerKey: Key | null;
}

const readOnlySecretOf = (secret: Uint8Array, salt: Uint8Array): Promise<Uint8Array> =>
  derive(secret, salt, 'flotilla 2 read-only', secretBytes);

async function open(access: AccessSecret, salt: Uint8Array): Promise<Opened> {
  const [secret, writerPublicKey] = secretsOf(access);
  if (writerPublicKey !== undefined) return { readOnlySecret: secret, writerPublicKey, writerKey: null };
  const [readOnlySecret, seed] = await Promise.all([
    readOnlySecretOf(secret, salt),
    derive(secret, salt, 'flotilla 2 writer', secretBytes),
  ]);
  const { privateKey, publicKey } = await keyPairOf(seed);
  return { readOnlySecret, writerPublicKey: publicKey, writerKey: privateKey };
}

/**
 * Decodes an access secret into the full secret, or into the read-only secret and the writer's public key.
 * @throws RaftError INVALID_INVITE if the text has the right format but is not valid base64url
 */
export function secretsOf(access: AccessSecret): readonly [secret: Uint8Array, writerPublicKey?: Uint8Array] {
  try {
    const secret = fromBase64Url(access.slice(1, 1 + textLength));
    const publicKey = access.slice(1 + textLength);
    return publicKey === '' ? [secret] : [secret, fromBase64Url(publicKey)];
  } catch (cause) {
    throw new RaftError('INVALID_INVITE', "the invite's secret is damaged: check that it was copied completely", {
      cause,
    });
  }
}
