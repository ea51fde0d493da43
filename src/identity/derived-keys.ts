/**
 * The secret of a group, and the keys that are derived from it.
 *
 * The full secret is 32 random bytes, drawn when the group is created. From it come the read-only secret and an Ed25519
 * key, the writer's key. A read-only invite contains the read-only secret and the public half of the writer's key. With
 * it a host can find the group, read, and verify writers, but it can neither prove to be a writer nor compute the full
 * secret. Both kinds of invites lead to the read-only secret. From that come the topic at the signaling server, the key
 * that seals signaling messages, and the key that proves possession of an invite.
 */
import { fromBase64Url, toBase64Url } from '../encoding/base64url.ts';
import { RaftError } from '../errors.ts';
import type { GroupId, HostId, RandomBytes } from '../ids.ts';
import { bufferSource, derive, type Key, keyPairOf, randomBytes } from './crypto.ts';

/** The level of access that a group secret grants. */
export type AccessKind = 'full' | 'read-only';

interface Roles {
  readonly hasBegun: boolean;
  authorOf(browser: HostId): { readonly role: string } | null;
}

/**
 * What a browser may do in a group with people, by its role; null when it is not in the group. Undefined while the
 * secret of the group decides.
 */
export function rightOf(people: Roles | null, browser: HostId): AccessKind | null | undefined {
  if (people?.hasBegun !== true) return undefined;
  const author = people.authorOf(browser);
  return author && (author.role === 'reader' ? 'read-only' : 'full');
}

/** A group's access secret, as it appears in invites and in the database. It is as sensitive as the group's data. */
export type AccessSecret = string & { readonly __brand: 'Access' };

const secretBytes = 32;
/** Of 32 bytes. */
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

/** @param secret 32 random bytes */
export function fullAccess(secret: Uint8Array = randomBytes(secretBytes)): AccessSecret {
  return `f${toBase64Url(secret)}` as AccessSecret;
}

/** For a new group. */
export const newAccess = (random: RandomBytes): AccessSecret => fullAccess(random(secretBytes));

/** The keys of one group, derived from its secret. */
export interface Credentials {
  readonly group: GroupId;
  readonly kind: AccessKind;
  readonly access: AccessSecret;
  /** For read-only invites. */
  readonly readOnlyAccess: AccessSecret;
  /** Where the members find each other at the signaling server. It reveals nothing about the group. */
  readonly topic: string;
  /** AES-256-GCM. */
  readonly sealingKey: Key;
  /** HMAC-SHA-256. */
  readonly admissionKey: Key;
  readonly writerPublicKey: Uint8Array;
  /** Null with read-only access. */
  readonly writerKey: Key | null;
}

/** For all that is derived from the secrets of a group. */
export const saltOf = (group: GroupId): Uint8Array => new TextEncoder().encode(`flotilla group ${group}`);

const topicFor = async (readOnlySecret: Uint8Array, salt: Uint8Array): Promise<string> =>
  toBase64Url(await derive(readOnlySecret, salt, 'flotilla 2 topic', 16));

/**
 * The topic alone: a server looks for that of each group, and keys take time.
 * @throws RaftError INVALID_INVITE for a damaged secret
 */
export async function deriveTopic(group: GroupId, access: AccessSecret): Promise<string> {
  const salt = saltOf(group);
  const [secret, writerPublicKey] = secretsOf(access);
  return topicFor(writerPublicKey === undefined ? await readOnlySecretOf(secret, salt) : secret, salt);
}

/** @throws RaftError INVALID_INVITE for a damaged secret */
export async function deriveCredentials(group: GroupId, access: AccessSecret): Promise<Credentials> {
  const salt = saltOf(group);
  const { readOnlySecret, writerPublicKey, writerKey } = await open(access, salt);
  const [topic, seal, admission] = await Promise.all([
    topicFor(readOnlySecret, salt),
    derive(readOnlySecret, salt, 'flotilla 2 signaling', 32),
    derive(readOnlySecret, salt, 'flotilla 2 admission', 32),
  ]);
  const { subtle } = crypto;
  const hmac = { name: 'HMAC', hash: 'SHA-256' };
  return {
    group,
    kind: accessKindOf(access),
    access,
    readOnlyAccess: `r${toBase64Url(readOnlySecret)}${toBase64Url(writerPublicKey)}` as AccessSecret,
    topic,
    sealingKey: await subtle.importKey('raw', bufferSource(seal), 'AES-GCM', false, ['encrypt', 'decrypt']),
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
 * The decoded bytes: the full secret, or the read-only secret and the writer's public key.
 * @throws RaftError INVALID_INVITE for damaged text of the right form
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
