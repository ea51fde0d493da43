/**
 * The identity of a host: an Ed25519 key pair. The private key cannot be extracted from the platform, and the host's id
 * is the fingerprint of the public key. A host that has lost its key returns with a new id.
 */
import { toBase64Url } from '../encoding/base64url.ts';
import { RaftError } from '../errors.ts';
import { hasLinkMark, type HostId, hostIdBytes } from '../ids.ts';
import { bufferBytes } from '../realms.ts';
import { bufferSource, exportPublicKey, type Key, sign } from './crypto.ts';
import { subtle } from './subtle.ts';

/** A host's Ed25519 key pair. */
export interface HostKeys {
  readonly privateKey: Key;
  readonly publicKey: Key;
}

/** The identity of a host: its key pair, and the id derived from it. */
export interface HostIdentity {
  /** The host's id: the fingerprint of `keys.publicKey`. */
  readonly host: HostId;
  /** The host's Ed25519 key pair. The private key is not extractable. */
  readonly keys: HostKeys;
}

const algorithm = 'Ed25519';

/**
 * Creates the identity of a new host.
 * @param attempts how often to try. WebKitGTK fails for about 1 key pair in 128: those with a leading zero byte.
 * @throws RaftError NOT_SUPPORTED if Web Crypto lacks Ed25519 or the page is not a secure context
 */
export async function makeIdentity(attempts = 5): Promise<HostIdentity> {
  try {
    const keys = await subtle.generateKey(algorithm, false, ['sign', 'verify']);
    if (!isKeyPair(keys)) throw new TypeError('generateKey returned no key pair');
    const host = await hostIdOfKey(keys.publicKey);
    return hasLinkMark(host) ? await makeIdentity(attempts) : { host, keys };
  } catch (cause) {
    if (attempts > 1) return makeIdentity(attempts - 1);
    const message = `cannot generate ${algorithm} keys: use a newer browser and a secure context (https:)`;
    throw new RaftError('NOT_SUPPORTED', message, { cause });
  }
}

/**
 * A key pair as bytes, for databases that cannot store a `CryptoKey`. Anyone who reads them can impersonate the host.
 */
export interface KeyBytes {
  /** The private key in PKCS #8 format. */
  readonly privateKey: Uint8Array<ArrayBuffer>;
  readonly publicKey: Uint8Array<ArrayBuffer>;
}

/** Generates a new host's key pair as bytes, which `identityOf` imports. */
export async function makeKeyBytes(): Promise<KeyBytes> {
  const keys = await subtle.generateKey(algorithm, true, ['sign', 'verify']);
  const [privateKey, publicKey] = await Promise.all([
    subtle.exportKey('pkcs8', keys.privateKey),
    subtle.exportKey('raw', keys.publicKey),
  ]);
  if (hasLinkMark(await hostIdOf(new Uint8Array(publicKey)))) return makeKeyBytes();
  return { privateKey: new Uint8Array(privateKey), publicKey: new Uint8Array(publicKey) };
}

/**
 * Imports a stored key pair and derives its host id.
 * @throws Error if a key is invalid, or if the two keys do not match
 */
export async function identityOf(bytes: KeyBytes): Promise<HostIdentity> {
  const [privateKey, publicKey] = await Promise.all([
    subtle.importKey('pkcs8', bytes.privateKey, algorithm, false, ['sign']),
    subtle.importKey('raw', bytes.publicKey, algorithm, true, ['verify']),
  ]);
  const sample = new Uint8Array(hostIdBytes);
  const signature = await subtle.sign(algorithm, privateKey, sample);
  if (!(await subtle.verify(algorithm, publicKey, signature, sample))) {
    throw new RangeError('the private key does not match the public key');
  }
  return { host: await hostIdOfKey(publicKey), keys: { privateKey, publicKey } };
}

/** Returns whether a value is an Ed25519 key pair with a non-extractable private key. */
export function isKeyPair(value: unknown): value is HostKeys {
  if (typeof value !== 'object' || value === null) return false;
  const { publicKey, privateKey } = value as Partial<HostKeys>;
  return (
    publicKey instanceof CryptoKey &&
    privateKey instanceof CryptoKey &&
    publicKey.type === 'public' &&
    privateKey.type === 'private' &&
    publicKey.algorithm.name === algorithm &&
    privateKey.algorithm.name === algorithm &&
    !privateKey.extractable
  );
}

export async function hostIdOfKey(publicKey: Key): Promise<HostId> {
  return hostIdOf(bufferBytes(await subtle.exportKey('raw', publicKey)));
}

/** Computes a host id from a raw 32-byte public key: the first 16 bytes of its SHA-256 hash, in base64url. */
export async function hostIdOf(publicKey: Uint8Array<ArrayBuffer>): Promise<HostId> {
  const digest = await subtle.digest('SHA-256', publicKey);
  return toBase64Url(new Uint8Array(digest, 0, hostIdBytes)) as HostId;
}

/** What a host needs in order to authenticate itself: its id, its public key and a signing function. */
export interface HostSigner {
  readonly id: HostId;
  /** The raw public key, 32 bytes. */
  readonly publicKey: Uint8Array;
  sign(message: Uint8Array): Promise<Uint8Array>;
}

export async function hostSigner({ keys }: Pick<HostIdentity, 'keys'>): Promise<HostSigner> {
  const publicKey = await exportPublicKey(keys.publicKey);
  return { id: await hostIdOf(bufferSource(publicKey)), publicKey, sign: (message) => sign(keys.privateKey, message) };
}
