/**
 * Draws keys and random values from a seed, between `seedCrypto` and `releaseCrypto`, for tests in virtual time
 * (`host/tabs.ts`). `setup.ts` releases it after each test. Code outside the run's turns gets real randomness.
 */
import { isInTurn, nextTurn, orderCrypto, stopOrderingCrypto } from '../toolkit/testing/virtual/cryptography.ts';
import { ed25519Point, p256Point } from './server-simulation/world/instant-crypto.ts';
import { Dice } from '../toolkit/world/dice.ts';

const { subtle } = crypto;
const realGenerateKey = subtle.generateKey.bind(subtle);
const realDeriveBits = subtle.deriveBits.bind(subtle);
const realRandomValues = crypto.getRandomValues.bind(crypto);
const realRandom = Math.random;

/** `Math.random` has its own stream, because the test runner may draw from it during a turn. */
let seeded: { readonly bytes: Dice; readonly fractions: Dice } | null = null;

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64url');

/** Does what `generateKey` does for Ed25519 and ECDH on P-256, with a private key drawn from `dice`. */
export async function drawKeyPair(
  dice: Dice,
  algorithm: string | EcKeyGenParams,
  isExtractable: boolean,
  usages: readonly KeyUsage[],
): Promise<CryptoKeyPair> {
  const secret = Buffer.from(dice.bytes(32));
  const name = typeof algorithm === 'string' ? algorithm : algorithm.name;
  const point = name === 'Ed25519' ? ed25519Point(secret) : p256Point(secret);
  const jwk =
    name === 'Ed25519'
      ? { kty: 'OKP', crv: name, x: text(point) }
      : { kty: 'EC', crv: 'P-256', x: text(point.subarray(1, 33)), y: text(point.subarray(33)) };
  const importKey = (key: JsonWebKey, extractable: boolean, isPublic: boolean): Promise<CryptoKey> => {
    const own = usages.filter((usage) => (usage === 'verify') === isPublic);
    return subtle.importKey('jwk', key, algorithm, extractable, own);
  };
  return {
    privateKey: await importKey({ ...jwk, d: text(secret) }, isExtractable, false),
    publicKey: await importKey(jwk, true, true),
  };
}

const derived = new Map<string, Promise<ArrayBuffer>>();

/** Does what `deriveBits` does for PBKDF2, but only once for each input: tests open the same rooms again and again. */
async function deriveOnce(algorithm: Pbkdf2Params, key: CryptoKey, length: number): Promise<ArrayBuffer> {
  // The key is not extractable. A single iteration identifies it, together with the salt and the hash function.
  const inputs = await realDeriveBits({ ...algorithm, iterations: 1 }, key, 256);
  const id = `${text(new Uint8Array(inputs))} ${algorithm.iterations} ${length}`;
  const bits = derived.get(id) ?? realDeriveBits(algorithm, key, length);
  derived.set(id, bits);
  return structuredClone(await bits);
}

/** Starts a reproducible run. Await `releaseCrypto` first if an earlier run may still have calls pending. */
export function seedCrypto(seed: number): void {
  seeded = { bytes: new Dice(seed, 1), fractions: new Dice(seed, 2) };
  orderCrypto();
}

/** Lets the pending calls settle, so that they cannot disturb the next run, and returns to real randomness. */
export async function releaseCrypto(): Promise<void> {
  if (seeded !== null) await nextTurn();
  await stopOrderingCrypto();
  seeded = null;
}

function replace(owner: object, name: string, value: unknown): void {
  Object.defineProperty(owner, name, { configurable: true, writable: true, value });
}

// The replacements stay for the life of the process, so that a test's spies can be added and restored at any time.
replace(subtle, 'generateKey', (...given: [string | EcKeyGenParams, boolean, KeyUsage[]]) =>
  seeded !== null && isInTurn() ? drawKeyPair(seeded.bytes, ...given) : realGenerateKey(...given),
);
// Virtual time stands still during a call, so a run cannot tell how long a derivation takes.
replace(subtle, 'deriveBits', (...given: [Pbkdf2Params, CryptoKey, number]) =>
  seeded !== null && isInTurn() && given[0].name === 'PBKDF2' ? deriveOnce(...given) : realDeriveBits(...given),
);
replace(crypto, 'getRandomValues', (array: ArrayBufferView<ArrayBuffer>) => {
  if (seeded === null || !isInTurn()) return realRandomValues(array);
  new Uint8Array(array.buffer, array.byteOffset, array.byteLength).set(seeded.bytes.bytes(array.byteLength));
  return array;
});
replace(Math, 'random', () => (seeded !== null && isInTurn() ? seeded.fractions.fraction() : realRandom()));
