/** The result of signature verification when WebCrypto throws. */
import { afterEach, expect, test, vi } from 'vitest';
import { isMixedOrder } from '../../src/identity/curve.ts';
import { WebCryptoKeys } from '../../src/features/access-control/keys/device-keys.ts';
import { hostSigner, makeIdentity } from '../../src/identity/host-keys.ts';

afterEach(() => vi.restoreAllMocks());

const signer = await hostSigner(await makeIdentity());
const statement = new Uint8Array(3);
const signature = await signer.sign(statement);

function answerFor(key: Uint8Array, signed = signature): Promise<unknown> {
  return new Promise((resolve) => {
    const keys = new WebCryptoKeys(signer, { pause: () => Promise.resolve(), failed: ({ code }) => resolve(code) });
    keys.check(key, signed, statement, resolve);
  });
}

test('signature verification retries a transient WebCrypto error, and reports NOT_SUPPORTED if it persists', async () => {
  const verify = vi.spyOn(crypto.subtle, 'verify');
  verify.mockRejectedValueOnce(new Error('gone'));
  expect(await answerFor(signer.publicKey)).toBe(signer.id);
  verify.mockRejectedValue(new Error('gone'));
  expect(await answerFor(signer.publicKey)).toBe('NOT_SUPPORTED');
});

test('P3 an invalid curve point fails verification, without stopping the member, on an engine that throws for it', async () => {
  vi.spyOn(crypto.subtle, 'verify').mockRejectedValue(new Error('no point'));
  const numbers = Array.from({ length: 40 }, (_, i) => new Uint8Array(32).fill(i + 1));
  const others = [signer.publicKey, ...numbers.filter((number) => !isMixedOrder(number))];
  const asKeys = await Promise.all(others.map((key) => answerFor(key)));
  const inSignatures = await Promise.all(
    others.map((point) => answerFor(signer.publicKey, Uint8Array.of(...point, ...signature.subarray(32)))),
  );
  // Half of all numbers are not the coordinate of a point. The engine is never asked about a key of mixed order.
  expect(new Set(asKeys)).toEqual(new Set([null, 'NOT_SUPPORTED']));
  expect(inSignatures).toEqual(asKeys);
});
