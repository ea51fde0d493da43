/**
 * The key of a server that keeps groups. Its public half stands in the address that applications are given:
 * `wss://sync.example.org#KEY`. A page seals the invite of its group to it, so that a proxy that ends TLS does not
 * learn the group's secret, and no other server can take the group.
 *
 * The keys are of the curve P-256, because browsers that are still in use have no X25519. The text is short: of a
 * public key it has only the coordinate x, and only keys are made whose y is even and whose text is letters and digits.
 * So a double click selects the whole key, and no program takes its end for punctuation.
 */
import { fromBase64Url, toBase64Url } from '../encoding/base64url.ts';
import { bufferSource, derive } from './crypto.ts';

/** Anyone who has it can read the invites that pages send to the server. */
export interface ServerKey {
  /** The text in the server's address, 43 letters and digits. */
  readonly publicKey: string;
  readonly privateKey: string;
}

const { subtle } = crypto;
const curve = { name: 'ECDH', namedCurve: 'P-256' } as const;
const keyText = /^[A-Za-z0-9]{43}$/;
/** A public key as WebCrypto exports it: 4, x and y. */
const pointBytes = 65;
const secretBits = 256;
const sealingKeyBytes = 32;
/** Each key seals one message. */
const onlyIv = new Uint8Array(12);

/** Of P-256 (FIPS 186-4, D.1.2.3): y² = x³ - 3x + b, modulo p. */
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

/** The even y that belongs to the x in a public key. @throws RangeError when there is none */
function evenY(publicKey: string): string {
  const x = keyText.test(publicKey) ? numberOf(fromBase64Url(publicKey)) : p;
  const square = ((((x * x - 3n) * x + b) % p) + p) % p;
  const root = power(square, (p + 1n) / 4n);
  if (x >= p || (root * root) % p !== square) throw new RangeError('invalid server public key');
  const y = root % 2n === 0n ? root : p - root;
  return toBase64Url(Uint8Array.from({ length: 32 }, (_, i) => Number((y >> BigInt(8 * (31 - i))) & 0xffn)));
}

export async function makeServerKey(): Promise<ServerKey> {
  for (;;) {
    const { privateKey } = await subtle.generateKey(curve, true, ['deriveBits']);
    const { x = '', y, d = '' } = await subtle.exportKey('jwk', privateKey);
    if (keyText.test(x) && y === evenY(x)) return { publicKey: x, privateKey: d };
  }
}

/** The key that seals one message from the end that made `point` for it to the server. */
async function sealingKey(
  own: CryptoKey,
  other: CryptoKey,
  point: Uint8Array,
  publicKey: string,
  use: 'encrypt' | 'decrypt',
): Promise<CryptoKey> {
  const secret = await subtle.deriveBits({ name: 'ECDH', public: other }, own, secretBits);
  const key = await derive(new Uint8Array(secret), point, `flotilla for the server ${publicKey}`, sealingKeyBytes);
  return subtle.importKey('raw', bufferSource(key), 'AES-GCM', false, [use]);
}

/**
 * Seals bytes so that only the server with this public key can read them.
 * @throws RangeError for a text that is no such key
 */
export async function sealForServer(publicKey: string, bytes: Uint8Array): Promise<Uint8Array<ArrayBuffer>> {
  const jwk = { kty: 'EC', crv: curve.namedCurve, x: publicKey, y: evenY(publicKey) };
  const server = await subtle.importKey('jwk', jwk, curve, false, []);
  const fresh = await subtle.generateKey(curve, false, ['deriveBits']);
  const point = new Uint8Array(await subtle.exportKey('raw', fresh.publicKey));
  const key = await sealingKey(fresh.privateKey, server, point, publicKey, 'encrypt');
  const sealed = new Uint8Array(await subtle.encrypt({ name: 'AES-GCM', iv: onlyIv }, key, bufferSource(bytes)));
  const message = new Uint8Array(pointBytes + sealed.byteLength);
  message.set(point);
  message.set(sealed, pointBytes);
  return message;
}

/**
 * Opens what a page has sealed to this server.
 * @throws RangeError when it was sealed to another key, or damaged
 */
export async function openFromPage({ publicKey, privateKey }: ServerKey, sealed: Uint8Array): Promise<Uint8Array> {
  const jwk = { kty: 'EC', crv: curve.namedCurve, x: publicKey, y: evenY(publicKey), d: privateKey };
  const own = await subtle.importKey('jwk', jwk, curve, false, ['deriveBits']);
  try {
    const point = bufferSource(sealed.subarray(0, pointBytes));
    const fresh = await subtle.importKey('raw', point, curve, false, []);
    const key = await sealingKey(own, fresh, point, publicKey, 'decrypt');
    const bytes = bufferSource(sealed.subarray(pointBytes));
    return new Uint8Array(await subtle.decrypt({ name: 'AES-GCM', iv: onlyIv }, key, bytes));
  } catch (cause) {
    throw new RangeError("the message was not encrypted for this server's key", { cause });
  }
}
