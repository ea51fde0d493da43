/** Ed25519 keys and signatures outside the subgroup of prime order, as only a modified client produces them. */
import { createHash } from 'node:crypto';
import { etc, Point } from '@noble/ed25519';

const { n: order } = Point.CURVE();
const ofOrder8 = Point.fromHex('26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05');

const numberOf = (bytes: Uint8Array): bigint => BigInt(`0x${etc.bytesToHex(bytes.toReversed())}`);
const bytesOf = (number: bigint): Uint8Array => etc.hexToBytes(number.toString(16).padStart(64, '0')).toReversed();
const hashOf = (...parts: readonly Uint8Array[]): bigint =>
  numberOf(createHash('sha512').update(Buffer.concat(parts)).digest());

/** Returns `scalar` times the base point, plus `torsion` times a point of order 8. */
const pointOf = (scalar: bigint, torsion: number): Uint8Array<ArrayBuffer> =>
  Point.BASE.multiply(scalar)
    .add(ofOrder8.multiplyUnsafe(BigInt(torsion)))
    .toBytes();

const secret = 0x5eed_5eed_5eedn;

/**
 * Returns a public key with a torsion component.
 * @param torsion from 1 to 7; 0 gives an ordinary key
 */
export const keyWith = (torsion: number): Uint8Array<ArrayBuffer> => pointOf(secret, torsion);

/**
 * Signs for `keyWith(keyTorsion)`. The signature always satisfies the cofactored equation. Whether it satisfies the
 * cofactorless one depends on its hash.
 * @param nonce selects one of many signatures; above 0
 */
export function signWith(
  keyTorsion: number,
  message: Uint8Array,
  nonce: number,
  rTorsion = 0,
): Uint8Array<ArrayBuffer> {
  const r = pointOf(BigInt(nonce), rTorsion);
  const s = (BigInt(nonce) + hashOf(r, keyWith(keyTorsion), message) * secret) % order;
  return Uint8Array.of(...r, ...bytesOf(s));
}

/** Returns the verdict of Node's WebCrypto, which released versions use when they apply a log. */
export async function isValidInNode(key: Uint8Array, signature: Uint8Array, message: Uint8Array): Promise<boolean> {
  const imported = await crypto.subtle.importKey('raw', key.slice(), 'Ed25519', false, ['verify']);
  return crypto.subtle.verify('Ed25519', imported, signature.slice(), message.slice());
}

export interface SignatureCase {
  readonly key: Uint8Array;
  readonly signature: Uint8Array;
  readonly isValid: boolean;
}

/** Signs a message with every combination of torsion in the key and in the point R. */
export function signatureCases(message: Uint8Array): Promise<SignatureCase[]> {
  return Promise.all(
    Array.from({ length: 64 }, async (_, i) => {
      const key = keyWith(i % 8);
      const signature = signWith(i % 8, message, i + 1, Math.floor(i / 8));
      return { key, signature, isValid: await isValidInNode(key, signature, message) };
    }),
  );
}
