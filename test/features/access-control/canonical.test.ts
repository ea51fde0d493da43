/**
 * Non-canonical Ed25519 keys and signatures. Engines disagree on them, so one such command would make replicas diverge.
 */
import { expect, test } from 'vitest';
import { hostSigner, makeIdentity } from '../../../src/identity/host-keys.ts';
import { standardAccessRules } from '../../../src/features/access-control/table/access-rules.ts';

const prime = 2n ** 255n - 19n;
const order = 2n ** 252n + 27742317777372353535851937790883648493n;

/** Encodes a number as 32 little-endian bytes (RFC 8032). */
const bytesOf = (number: bigint): Uint8Array =>
  Uint8Array.from({ length: 32 }, (_, i) => Number((number >> BigInt(8 * i)) & 255n));
const numberOf = (bytes: Uint8Array): bigint => bytes.reduceRight((sum, byte) => sum * 256n + BigInt(byte), 0n);

const signer = await hostSigner(await makeIdentity());
const key = signer.publicKey;
const signature = await signer.sign(new Uint8Array(3));
const point = signature.slice(0, 32);
const scalar = signature.slice(32);
const sign = 1n << 255n;

test('P3 a canonical key and signature are accepted', () => {
  expect(standardAccessRules.isCanonical({ key, signature })).toBe(true);
});

test.each<[string, Uint8Array, Uint8Array, Uint8Array]>([
  ['the neutral element as the key', bytesOf(1n), point, scalar],
  ['the neutral element with the sign bit as the key', bytesOf(1n | sign), point, scalar],
  ['the key of order 2', bytesOf(prime - 1n), point, scalar],
  ['a key of order 4', bytesOf(0n), point, scalar],
  ['a key that is not reduced', bytesOf(prime + 1n), point, scalar],
  ['a signature that is valid for every message', bytesOf(1n), bytesOf(1n), bytesOf(0n)],
  ['a point of small order in the signature', key, bytesOf(1n), scalar],
  ['a point that is not reduced in the signature', key, bytesOf(prime + 3n), scalar],
  ['a scalar that is not reduced', key, point, bytesOf(numberOf(scalar) + order)],
])('P3 %s is refused', (_, odd, first, second) => {
  expect(standardAccessRules.isCanonical({ key: odd, signature: Uint8Array.of(...first, ...second) })).toBe(false);
});
