/**
 * Ed25519 in JavaScript, for the cases in which WebCrypto engines fail or disagree. Pages load this file only for a
 * group with access control, or if their engine rejects some seeds.
 */
import { etc, getPublicKeyAsync, Point } from '@noble/ed25519';
import { bufferBytes } from '../realms.ts';
import { subtle } from './subtle.ts';

export const publicKeyOfSeed = (seed: Uint8Array): Promise<Uint8Array> => getPublicKeyAsync(seed);

const pointBytes = 32;

function decodePoint(bytes: Uint8Array): Point | null {
  try {
    // Also accept non-canonical encodings, as Web Crypto engines do.
    return Point.fromBytes(bytes, true);
  } catch {
    return null;
  }
}

export const isPoint = (bytes: Uint8Array): boolean => decodePoint(bytes) !== null;

/** Caches the results of `isMixedOrder`. The check takes milliseconds, and a few keys sign many commands. */
const verdicts = new Map<string, boolean>();
const maxVerdicts = 10_000;

/**
 * Returns whether a public key is a point outside the subgroup of prime order. Key generation never produces one.
 *
 * Engines disagree on the signatures of such a key: WebKitGTK does not reduce the hash modulo the group order, which
 * only matters outside the subgroup. The point R of a signature needs no such test. WebCrypto specifies the
 * cofactorless equation, which no R outside the subgroup satisfies for a key inside it.
 */
export function isMixedOrder(key: Uint8Array): boolean {
  const name = etc.bytesToHex(key);
  const verdict = verdicts.get(name) ?? decodePoint(key)?.isTorsionFree() === false;
  if (verdicts.size >= maxVerdicts) verdicts.clear();
  verdicts.set(name, verdict);
  return verdict;
}

const littleEndian = (bytes: Uint8Array): bigint => bytes.reduceRight((sum, byte) => sum * 256n + BigInt(byte), 0n);

/**
 * Verifies a signature in JavaScript, so that the result is the same in every engine. It matches Node, Chromium and
 * Firefox, which have applied the existing logs. The curve library's `verify` is not used because its cofactored
 * equation accepts more signatures.
 */
export async function verifyPortably(key: Uint8Array, signature: Uint8Array, message: Uint8Array): Promise<boolean> {
  const { n: order } = Point.CURVE();
  const point = decodePoint(key);
  const r = signature.subarray(0, pointBytes);
  const s = littleEndian(signature.subarray(pointBytes));
  if (point === null || signature.byteLength !== 2 * pointBytes || s >= order) return false;
  const hash = bufferBytes(await subtle.digest('SHA-512', etc.concatBytes(r, key, message)));
  const expected = Point.BASE.multiplyUnsafe(s).subtract(point.multiplyUnsafe(littleEndian(hash) % order));
  return expected.toHex() === etc.bytesToHex(r);
}
