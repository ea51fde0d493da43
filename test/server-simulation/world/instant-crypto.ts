/**
 * A Web Crypto that settles without real time passing, with keys drawn from the seed.
 *
 * Hashes, HMAC, HKDF, AES-GCM and public keys are real. Signatures and key agreement are hashes over the public keys,
 * and PBKDF2 has one iteration, because real ones would take most of a run's time. A wrong key or message is still
 * rejected. They could be forged, but no simulated process tries to.
 */
import {
  createCipheriv,
  createDecipheriv,
  createECDH,
  createHash,
  createHmac,
  createPrivateKey,
  type KeyObject,
  sign,
} from 'node:crypto';

type Source = ArrayBuffer | ArrayBufferView;

interface Parameters {
  readonly name: string;
  readonly salt?: Source;
  readonly info?: Source;
  readonly iv?: Source;
  readonly additionalData?: Source;
  readonly public?: SimKey;
}

const empty = Buffer.alloc(0);
const tagBytes = 16;
const pkcs8Prefix = Buffer.from('302e020100300506032b657004220420', 'hex');

const view = (source: Source = empty): Buffer =>
  ArrayBuffer.isView(source) ? Buffer.from(source.buffer, source.byteOffset, source.byteLength) : Buffer.from(source);
const copy = (bytes: Uint8Array): ArrayBuffer => new Uint8Array(bytes).buffer;
const nameOf = (algorithm: string | Parameters): string => (typeof algorithm === 'string' ? algorithm : algorithm.name);
const hmac = (key: Buffer, data: Buffer): Buffer => createHmac('sha256', key).update(data).digest();
const text = (bytes: Buffer): string => bytes.toString('base64url');
const fromText = (encoded = ''): Buffer => Buffer.from(encoded, 'base64url');

class SimKey {
  readonly type: KeyType;
  readonly algorithm: { readonly name: string };
  readonly extractable: boolean;
  readonly secret: Buffer;
  /** The public key of a pair, in raw format. */
  readonly point: Buffer;

  constructor(type: KeyType, name: string, extractable: boolean, secret: Buffer, point: Buffer = empty) {
    this.type = type;
    this.algorithm = { name };
    this.extractable = extractable;
    this.secret = secret;
    this.point = point;
  }
}

/** Up to version 24, Node derives `x` from `d`, and imports a JWK much faster than PKCS #8. */
export function ed25519Key(seed: Buffer): KeyObject {
  try {
    return createPrivateKey({ format: 'jwk', key: { kty: 'OKP', crv: 'Ed25519', d: text(seed), x: '' } });
  } catch {
    return createPrivateKey({ format: 'der', type: 'pkcs8', key: Buffer.concat([pkcs8Prefix, seed]) });
  }
}

/** Each tab derives the keys of its group's invites again. */
const ed25519Points = new Map<string, Buffer>();

export function ed25519Point(seed: Buffer): Buffer {
  if (ed25519Points.size > 1000) ed25519Points.clear();
  const point = ed25519Points.get(text(seed)) ?? fromText(ed25519Key(seed).export({ format: 'jwk' }).x);
  ed25519Points.set(text(seed), point);
  return point;
}

export function p256Point(secret: Buffer): Buffer {
  const curve = createECDH('prime256v1');
  curve.setPrivateKey(secret);
  return curve.getPublicKey();
}

/** In canonical form: a valid point, then a number below the order of the curve. */
function signature({ algorithm, point, secret }: SimKey, message: Source): Buffer {
  if (algorithm.name === 'HMAC') return hmac(secret, view(message));
  // The library verifies the proof of a recovery with its own curve code, so that signature must be real.
  if (view(message).includes('flotilla recovery')) return sign(null, view(message), ed25519Key(secret));
  const hash = createHash('sha256').update(point).update(view(message)).digest();
  return Buffer.concat([point, hash.fill(0, 31)]);
}

function hkdf(secret: Buffer, { salt, info }: Parameters, length: number): Buffer {
  const key = hmac(view(salt), secret);
  const blocks: Buffer[] = [];
  while (32 * blocks.length < length) {
    blocks.push(hmac(key, Buffer.concat([blocks.at(-1) ?? empty, view(info), Buffer.of(blocks.length + 1)])));
  }
  return Buffer.concat(blocks, length);
}

function importKey(format: string, data: Source | JsonWebKey, algorithm: string | Parameters, open: boolean): SimKey {
  const name = nameOf(algorithm);
  if (format === 'jwk') {
    const { x, y, d } = data as JsonWebKey;
    const point = name === 'ECDH' ? Buffer.concat([Buffer.of(4), fromText(x), fromText(y)]) : fromText(x);
    const secret = fromText(d);
    if (d !== undefined && !point.equals(name === 'ECDH' ? p256Point(secret) : ed25519Point(secret))) {
      throw new DOMException('the private key does not match the public key', 'DataError');
    }
    return new SimKey(d === undefined ? 'public' : 'private', name, open, secret, point);
  }
  const bytes = Buffer.from(view(data as Source));
  if (format === 'pkcs8') {
    const seed = bytes.subarray(pkcs8Prefix.length);
    return new SimKey('private', name, open, seed, ed25519Point(seed));
  }
  if (name !== 'Ed25519' && name !== 'ECDH') return new SimKey('secret', name, open, bytes);
  if (bytes.length !== (name === 'ECDH' ? 65 : 32)) throw new DOMException('invalid public key', 'DataError');
  return new SimKey('public', name, open, empty, bytes);
}

function exportKey(format: string, { algorithm, point, secret }: SimKey): ArrayBuffer | JsonWebKey {
  if (format === 'raw') return copy(point);
  if (format === 'pkcs8') return copy(Buffer.concat([pkcs8Prefix, secret]));
  if (algorithm.name === 'Ed25519') return { x: text(point), d: text(secret) };
  return { x: text(point.subarray(1, 33)), y: text(point.subarray(33)), d: text(secret) };
}

function deriveBits(parameters: Parameters, key: SimKey, bits: number): ArrayBuffer {
  if (parameters.public === undefined) return copy(hkdf(key.secret, parameters, bits / 8));
  const points = [key.point, parameters.public.point].sort((one, other) => one.compare(other));
  return copy(createHash('sha256').update(Buffer.concat(points)).digest());
}

function encrypt({ iv, additionalData }: Parameters, { secret }: SimKey, plain: Source): ArrayBuffer {
  const cipher = createCipheriv('aes-256-gcm', secret, view(iv)).setAAD(view(additionalData));
  return copy(Buffer.concat([cipher.update(view(plain)), cipher.final(), cipher.getAuthTag()]));
}

function decrypt({ iv, additionalData }: Parameters, { secret }: SimKey, encrypted: Source): ArrayBuffer {
  const bytes = view(encrypted);
  const cipher = createDecipheriv('aes-256-gcm', secret, view(iv)).setAAD(view(additionalData));
  cipher.setAuthTag(bytes.subarray(-tagBytes));
  return copy(Buffer.concat([cipher.update(bytes.subarray(0, -tagBytes)), cipher.final()]));
}

/** Replaces the methods of `crypto.subtle`, which modules have already taken a reference to. */
export function installCrypto(randomBytes: (length: number) => Uint8Array): void {
  const generateKey = (algorithm: string | Parameters, open: boolean): Record<keyof CryptoKeyPair, SimKey> => {
    const name = nameOf(algorithm);
    const secret = view(randomBytes(32));
    // Only the server's own key, which is extractable, is ever checked against the curve.
    const agreed = (): Buffer => (open ? p256Point(secret) : Buffer.concat([Buffer.of(4), randomBytes(64)]));
    const point = name === 'ECDH' ? agreed() : ed25519Point(secret);
    return {
      privateKey: new SimKey('private', name, open, secret, point),
      publicKey: new SimKey('public', name, true, empty, point),
    };
  };
  const methods: Readonly<Record<string, (...given: never[]) => unknown>> = {
    generateKey,
    importKey,
    exportKey,
    deriveBits,
    encrypt,
    decrypt,
    digest: (algorithm: string, data: Source) => copy(createHash(algorithm).update(view(data)).digest()),
    sign: (_: unknown, key: SimKey, message: Source) => copy(signature(key, message)),
    verify: (_: unknown, key: SimKey, given: Source, message: Source) => signature(key, message).equals(view(given)),
  };
  for (const [name, method] of Object.entries(methods)) {
    const value = (...given: never[]): Promise<unknown> => new Promise((resolve) => resolve(method(...given)));
    Object.defineProperty(crypto.subtle, name, { value });
  }
  Object.defineProperty(globalThis, 'CryptoKey', { value: SimKey });
}
