/**
 * The key pair of a `flotilla serve` server. The public key is part of its address: `wss://sync.example.org#KEY`. A
 * page encrypts its group's invite to this key, so that neither a TLS-terminating proxy nor another server learns the
 * group's secret.
 *
 * The curve is P-256, because some browsers still in use lack X25519. The public key is written as its x coordinate
 * only. Key generation retries until y is even and the text has only letters and digits, so that a double click selects
 * the whole key and no program mistakes its end for punctuation.
 */
import { fromBase64Url, toBase64Url } from '../../encoding/base64url.ts';
import { bufferSource, derive } from '../../identity/crypto.ts';
import { subtle } from '../../identity/subtle.ts';
import { bufferBytes } from '../../realms.ts';

/** A server's key pair. Anyone who has the private key can decrypt the invites that pages send to the server. */
export interface ServerKey {
  /** The public key as it appears in the server's address: 43 letters and digits. */
  readonly publicKey: string;
  readonly privateKey: string;
}

const curve = { name: 'ECDH', namedCurve: 'P-256' } as const;
const keyText = /^[A-Za-z0-9]{43}$/;
/** The size of an uncompressed P-256 public key, as Web Crypto exports it: the byte 4, then x and y. */
const pointBytes = 65;
const secretBits = 256;
const encryptionKeyBytes = 32;
/** A constant IV, which is safe because each derived key encrypts only one message. */
const onlyIv = new Uint8Array(12);

/** The parameters of P-256 (FIPS 186-4, D.1.2.3): y² = x³ - 3x + b, modulo p. */
const p = 2n ** 256n - 2n ** 224n + 2n ** 192n + 2n ** 96n - 1n;
const b = 0x5ac635d8aa3a93e7b3ebbd55769886bc651d06b0cc53b0f63bce3c3e27d2604bn;

function power(base: bigint, exponent: bigint): bigint {
  let result = 1n;
  for (let rest = exponent, square = base; rest > 0n; rest >>= 1n, square = (square * square) % p) {
    if ((rest & 1n) === 1n) result = (result * square) % p;
  }
  return result;
}

const numberOf = (bytes: Uint8Array): bigint => bytes.reduce((number, byte) => (number << 8n) | BigInt(byte), 0n);

/** The last result of `evenY`. Every registration needs the same one, and it takes a modular exponentiation. */
let lastPoint: { readonly x: string; readonly y: string } | null = null;

/**
 * Computes the even y coordinate for the x coordinate in `publicKey`.
 * @throws RangeError if x is not on the curve
 */
function evenY(publicKey: string): string {
  if (lastPoint?.x === publicKey) return lastPoint.y;
  const x = keyText.test(publicKey) ? numberOf(fromBase64Url(publicKey)) : p;
  const square = ((((x * x - 3n) * x + b) % p) + p) % p;
  const root = power(square, (p + 1n) / 4n);
  if (x >= p || (root * root) % p !== square) throw new RangeError('invalid server public key');
  const y = root % 2n === 0n ? root : p - root;
  const bytes = Uint8Array.from({ length: 32 }, (_, i) => Number((y >> BigInt(8 * (31 - i))) & 0xffn));
  lastPoint = { x: publicKey, y: toBase64Url(bytes) };
  return lastPoint.y;
}

export async function makeServerKey(): Promise<ServerKey> {
  for (;;) {
    const { privateKey } = await subtle.generateKey(curve, true, ['deriveBits']);
    const { x = '', y, d = '' } = await subtle.exportKey('jwk', privateKey);
    if (keyText.test(x) && y === evenY(x)) return { publicKey: x, privateKey: d };
  }
}

/** Derives the AES-GCM key for one message to the server, using ECDH. `point` is the sender's ephemeral public key. */
async function encryptionKey(
  own: CryptoKey,
  other: CryptoKey,
  point: Uint8Array,
  publicKey: string,
  use: 'encrypt' | 'decrypt',
): Promise<CryptoKey> {
  const secret = await subtle.deriveBits({ name: 'ECDH', public: other }, own, secretBits);
  const key = await derive(new Uint8Array(secret), point, `flotilla for the server ${publicKey}`, encryptionKeyBytes);
  return subtle.importKey('raw', bufferSource(key), 'AES-GCM', false, [use]);
}

/**
 * Encrypts bytes so that only the server with this public key can decrypt them.
 * @throws RangeError if `publicKey` is not a valid server key
 */
export async function encryptForServer(publicKey: string, bytes: Uint8Array): Promise<Uint8Array<ArrayBuffer>> {
  const jwk = { kty: 'EC', crv: curve.namedCurve, x: publicKey, y: evenY(publicKey) };
  const server = await subtle.importKey('jwk', jwk, curve, false, []);
  const fresh = await subtle.generateKey(curve, false, ['deriveBits']);
  const point = bufferBytes(await subtle.exportKey('raw', fresh.publicKey));
  const key = await encryptionKey(fresh.privateKey, server, point, publicKey, 'encrypt');
  const encrypted = bufferBytes(await subtle.encrypt({ name: 'AES-GCM', iv: onlyIv }, key, bufferSource(bytes)));
  const message = new Uint8Array(pointBytes + encrypted.byteLength);
  message.set(point);
  message.set(encrypted, pointBytes);
  return message;
}

/** The imported private keys. Importing one validates it, which costs more than the key agreement itself. */
const privateKeys = new WeakMap<ServerKey, CryptoKey>();

/**
 * Decrypts a message that `encryptForServer` has encrypted for this server.
 * @throws RangeError if it was encrypted for another key or is corrupt
 */
export async function openFromPage(serverKey: ServerKey, encrypted: Uint8Array): Promise<Uint8Array> {
  const { publicKey, privateKey } = serverKey;
  const jwk = { kty: 'EC', crv: curve.namedCurve, x: publicKey, y: evenY(publicKey), d: privateKey };
  const own = privateKeys.get(serverKey) ?? (await subtle.importKey('jwk', jwk, curve, false, ['deriveBits']));
  privateKeys.set(serverKey, own);
  try {
    const point = bufferSource(encrypted.subarray(0, pointBytes));
    const fresh = await subtle.importKey('raw', point, curve, false, []);
    const key = await encryptionKey(own, fresh, point, publicKey, 'decrypt');
    const bytes = bufferSource(encrypted.subarray(pointBytes));
    return bufferBytes(await subtle.decrypt({ name: 'AES-GCM', iv: onlyIv }, key, bytes));
  } catch (cause) {
    throw new RangeError("the message was not encrypted for this server's key", { cause });
  }
}
