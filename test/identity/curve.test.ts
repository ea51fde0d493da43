/** Ed25519 gives the same results in every engine. `e2e/webkit.spec.ts` repeats the cases in WebKit. */
import { afterEach, expect, test, vi } from 'vitest';
import { keyPairOf, sign, verify } from '../../src/identity/crypto.ts';
import { isMixedOrder, verifyPortably } from '../../src/identity/curve.ts';
import { WebCryptoKeys } from '../../src/features/access-control/keys/device-keys.ts';
import { hostSigner, makeIdentity } from '../../src/identity/host-keys.ts';
import { keyWith, signatureCases } from './mixed-order.ts';

afterEach(() => vi.restoreAllMocks());

const message = Uint8Array.of(1, 2, 3);
const cases = await signatureCases(message);
const signer = await hostSigner(await makeIdentity());

test('P3 recognizes a key with any torsion component, and no other key', () => {
  expect([0, 1, 2, 3, 4, 5, 6, 7].filter((torsion) => !isMixedOrder(keyWith(torsion)))).toEqual([0]);
  expect(isMixedOrder(signer.publicKey)).toBe(false);
  expect(isMixedOrder(new Uint8Array(3))).toBe(false);
});

test('P3 portable verification agrees with Node, so existing logs replay to the same state', async () => {
  const verdicts = await Promise.all(cases.map(({ key, signature }) => verifyPortably(key, signature, message)));
  expect(verdicts).toEqual(cases.map(({ isValid }) => isValid));
});

test('P3 portable verification rejects another message, a truncated signature and an unreduced scalar', async () => {
  const signature = await signer.sign(message);
  expect(await verifyPortably(signer.publicKey, signature, message)).toBe(true);
  expect(await verifyPortably(signer.publicKey, signature, Uint8Array.of(1))).toBe(false);
  expect(await verifyPortably(signer.publicKey, signature.subarray(0, 40), message)).toBe(false);
  expect(await verifyPortably(signer.publicKey, signature.with(63, 0xff), message)).toBe(false);
});

test.each([true, false])('P3 ignores an engine that answers %s for every key of mixed order', async (answer) => {
  const mixed = cases.filter(({ key }) => isMixedOrder(key));
  expect(new Set(mixed.map(({ isValid }) => isValid)).size).toBe(2);
  vi.spyOn(crypto.subtle, 'verify').mockResolvedValue(answer);
  const keys = new WebCryptoKeys(signer);
  for (const { key, signature, isValid } of mixed) {
    const device = await new Promise((checked) => keys.check(key, signature, message, checked));
    expect(device !== null).toBe(isValid);
  }
});

test('derives the same key pair in an engine that rejects a seed with a leading zero byte', async () => {
  const seed = Uint8Array.from({ length: 32 }, (_, i) => i);
  const usual = await keyPairOf(seed);
  vi.spyOn(crypto.subtle, 'importKey').mockRejectedValueOnce(new DOMException('rejected', 'DataError'));
  const { publicKey, privateKey } = await keyPairOf(seed);
  expect(publicKey).toEqual(usual.publicKey);
  expect(privateKey.extractable).toBe(false);
  expect(await verify(usual.publicKey, await sign(privateKey, message), message)).toBe(true);
});
