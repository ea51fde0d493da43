/**
 * Makes the real Web Crypto reproducible, for tests in virtual time (`host/tabs.ts`). Between `seedCrypto` and
 * `releaseCrypto`, keys and random values come from a seed, and calls settle in the order in which they were made,
 * whichever thread finishes first. `setup.ts` releases it after each test.
 *
 * A run consists of turns: one task of the event loop each, with its promise callbacks. Code that real timers or I/O
 * wake up, such as a host that an earlier test has left open, is outside the run. It gets real randomness, and its
 * calls only delay the next turn, so it cannot change the run.
 */
import { setImmediate } from 'node:timers/promises';
import { ed25519Point, p256Point } from '../toolkit/world/instant-crypto.ts';
import { Dice } from '../toolkit/world/dice.ts';

type Method = (...given: readonly unknown[]) => Promise<unknown>;

const { subtle } = crypto;
const methods = Object.getPrototypeOf(subtle) as object;
const realRandomValues = crypto.getRandomValues.bind(crypto);
const realRandom = Math.random;

/** `Math.random` has its own stream, because the test runner may draw from it during a turn. */
let seeded: { readonly bytes: Dice; readonly fractions: Dice } | null = null;
let lastTurn: Promise<unknown> = Promise.resolve();
let pending = 0;
let isInTurn = false;
/** The pending calls that were made outside a turn. */
const outside = new Set<Promise<unknown>>();

/** Marks the running code, and all promise callbacks that it causes, as a turn. */
function beginTurn(): void {
  isInTurn = true;
  // Node runs a tick that a microtask has queued only after the microtask queue is empty.
  queueMicrotask(() => process.nextTick(() => (isInTurn = false)));
}

/** Waits for a turn that comes after `work`, after all earlier turns, and while no outside call is pending. */
export function nextTurn(work?: Promise<unknown>): Promise<unknown> {
  lastTurn = Promise.allSettled([lastTurn, work]).then(async () => {
    do {
      if (outside.size > 0) await Promise.allSettled(outside);
      await setImmediate();
    } while (outside.size > 0);
    beginTurn();
  });
  return lastTurn;
}

/** Returns whether a Web Crypto call has not settled yet. */
export const isCryptoPending = (): boolean => pending + outside.size > 0;

function outOfOrder(work: Promise<unknown>): Promise<unknown> {
  outside.add(work);
  return work.finally(() => outside.delete(work));
}

async function inOrder(work: Promise<unknown>): Promise<unknown> {
  pending++;
  await nextTurn(work);
  pending--;
  return work;
}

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
    return callReal('importKey', ['jwk', key, algorithm, extractable, own]) as Promise<CryptoKey>;
  };
  return {
    privateKey: await importKey({ ...jwk, d: text(secret) }, isExtractable, false),
    publicKey: await importKey(jwk, true, true),
  };
}

function callReal(name: string, given: readonly unknown[]): Promise<unknown> {
  return Reflect.apply(Reflect.get(methods, name) as Method, subtle, given);
}

/** Starts a reproducible run. Await `releaseCrypto` first if an earlier run may still have calls pending. */
export function seedCrypto(seed: number): void {
  seeded = { bytes: new Dice(seed, 1), fractions: new Dice(seed, 2) };
  beginTurn();
}

/** Lets the pending calls settle, so that they cannot disturb the next run, and returns to real randomness. */
export async function releaseCrypto(): Promise<void> {
  if (seeded === null) return;
  do await nextTurn();
  while (isCryptoPending());
  seeded = null;
}

function replace(owner: object, name: string, value: unknown): void {
  Object.defineProperty(owner, name, { configurable: true, writable: true, value });
}

// The replacements stay for the life of the process, so that a test's spies can be added and restored at any time.
for (const name of Object.keys(methods)) {
  replace(subtle, name, (...given: readonly unknown[]) => {
    if (seeded === null) return callReal(name, given);
    if (!isInTurn) return outOfOrder(callReal(name, given));
    if (name !== 'generateKey') return inOrder(callReal(name, given));
    return inOrder(drawKeyPair(seeded.bytes, ...(given as [string | EcKeyGenParams, boolean, KeyUsage[]])));
  });
}
replace(crypto, 'getRandomValues', (array: ArrayBufferView<ArrayBuffer>) => {
  if (seeded === null || !isInTurn) return realRandomValues(array);
  new Uint8Array(array.buffer, array.byteOffset, array.byteLength).set(seeded.bytes.bytes(array.byteLength));
  return array;
});
replace(Math, 'random', () => (seeded !== null && isInTurn ? seeded.fractions.fraction() : realRandom()));
