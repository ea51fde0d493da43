/**
 * Draws keys and random values from a seed, between `seedCrypto` and `releaseCrypto`, for tests in virtual time
 * (`host/tabs.ts`). `setup.ts` releases it after each test. Code outside the run's turns gets real randomness.
 *
 * In any run's turns, also those of `flotilla/testing`, hashes and repeated imports of a key take a cheaper way to the
 * same result. The search for one personal link needs about 2,000 hashes and 1,000 imports.
 */
import { hash } from 'node:crypto';
import { isInTurn, nextTurn, orderCrypto, stopOrderingCrypto } from '../toolkit/testing/virtual/cryptography.ts';
import { ed25519Point, p256Point } from './server-simulation/world/instant-crypto.ts';
import { Dice } from '../toolkit/world/dice.ts';

const { subtle } = crypto;
const realGenerateKey = subtle.generateKey.bind(subtle);
const realDeriveBits = subtle.deriveBits.bind(subtle);
const realDigest = subtle.digest.bind(subtle);
const realImportKey = subtle.importKey.bind(subtle);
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

/** Does what `digest` does for SHA-256, without the thread pool, which costs several times as much as the hash. */
const hashHere = (bytes: Uint8Array): Promise<ArrayBuffer> =>
  Promise.resolve(Uint8Array.from(hash('sha256', bytes, 'buffer')).buffer);

type Import = [
  format: 'pkcs8',
  bytes: Uint8Array<ArrayBuffer>,
  algorithm: string,
  isExtractable: boolean,
  usages: KeyUsage[],
];

const imported = new Map<string, Promise<CryptoKey>>();
const maxImported = 20_000;

/** Does what `importKey` does, but only once for each input: tests with the same seed try the same keys. */
function importOnce(...given: Import): Promise<CryptoKey> {
  const [, bytes, algorithm, isExtractable, usages] = given;
  const id = `${text(bytes)} ${algorithm} ${isExtractable} ${usages.join()}`;
  if (imported.size >= maxImported) imported.clear();
  const key = imported.get(id) ?? realImportKey(...given);
  imported.set(id, key);
  return key;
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
replace(subtle, 'digest', (algorithm: AlgorithmIdentifier, bytes: BufferSource) =>
  isInTurn() && algorithm === 'SHA-256' && bytes instanceof Uint8Array ? hashHere(bytes) : realDigest(algorithm, bytes),
);
replace(subtle, 'importKey', (...given: Parameters<typeof realImportKey>) =>
  isInTurn() && given[0] === 'pkcs8' && given[1] instanceof Uint8Array && given[2] === 'Ed25519'
    ? importOnce(...(given as Import))
    : realImportKey(...given),
);
replace(crypto, 'getRandomValues', (array: ArrayBufferView<ArrayBuffer>) => {
  if (seeded === null || !isInTurn()) return realRandomValues(array);
  new Uint8Array(array.buffer, array.byteOffset, array.byteLength).set(seeded.bytes.bytes(array.byteLength));
  return array;
});
replace(Math, 'random', () => (seeded !== null && isInTurn() ? seeded.fractions.fraction() : realRandom()));
