/** A seed determines a run of the simulated tabs (`tabs.ts`), however long the real cryptography takes. */
import { createHash, randomInt } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { randomBytes, sha256 } from '../../src/identity/crypto.ts';
import { subtle } from '../../src/identity/subtle.ts';
import { play } from '../features/access-control/chaos-scenario.ts';
import { Tabs } from './tabs.ts';

/** Plays the access-control scenario, and returns the time, receiver and hash of every frame. */
async function historyOf(seed: number): Promise<readonly string[]> {
  const history: string[] = [];
  await play(seed, (at, receiver, frame) => {
    history.push(`${at} ${receiver} ${createHash('sha256').update(frame).digest('base64url')}`);
  });
  return history;
}

/** Delays some results of Web Crypto at random, as a busy machine does. */
function delayCryptoAtRandom(): void {
  type Methods = Record<'digest' | 'sign' | 'verify', (...given: unknown[]) => Promise<unknown>>;
  const methods = Object.getPrototypeOf(crypto.subtle) as Methods;
  for (const name of ['digest', 'sign', 'verify'] as const) {
    const real = methods[name];
    const spy = vi.spyOn(methods, name).mockImplementation(async (...given) => {
      const result = await real.apply(crypto.subtle, given);
      return randomInt(20) === 0 ? setTimeout(2, result) : result;
    });
    onTestFinished(() => spy.mockRestore());
  }
}

/** Uses Web Crypto from a real timer, like a host that an earlier test has left open. */
function useCryptoInBackground(): void {
  const timer = setInterval(() => void sha256(randomBytes(16)), 20);
  onTestFinished(() => clearInterval(timer));
}

test('two runs of one seed deliver the same frames at the same times', async () => {
  const first = await historyOf(1);
  delayCryptoAtRandom();
  useCryptoInBackground();
  expect(first.length).toBeGreaterThan(100);
  expect(await historyOf(1)).toEqual(first);
});

test('the seed determines keys and random values', async () => {
  const draw = async (seed: number): Promise<readonly unknown[]> => {
    const tabs = new Tabs(seed);
    const pairs = [
      subtle.generateKey('Ed25519', false, ['sign', 'verify']),
      subtle.generateKey({ name: 'ECDH', namedCurve: 'P-256' }, false, ['deriveBits']),
    ] as const;
    const keys = (await tabs.outcome(Promise.all(pairs))).map(({ publicKey }) => subtle.exportKey('jwk', publicKey));
    return [...(await Promise.all(keys)), crypto.getRandomValues(new Uint8Array(16)), Math.random()];
  };
  const first = await draw(1);
  expect(await draw(1)).toEqual(first);
  for (const [i, value] of (await draw(2)).entries()) expect(value).not.toEqual(first[i]);
});

test('Web Crypto calls settle in the order in which they were made', async () => {
  const tabs = new Tabs();
  const order: string[] = [];
  // Node hashes on another thread, and imports a key at once.
  const slow = sha256(new Uint8Array(1)).then(() => order.push('slow'));
  const key = subtle.importKey('raw', new Uint8Array(32), 'HKDF', false, ['deriveBits']);
  await tabs.outcome(Promise.all([slow, key.then(() => order.push('fast'))]));
  expect(order).toEqual(['slow', 'fast']);
});

test('virtual time stops at the event that calls Web Crypto, until the call has settled', async () => {
  const tabs = new Tabs();
  const hashed = new Promise((resolve) => void tabs.clock.after(2, () => resolve(sha256(new Uint8Array(1)))));
  const settledAt = hashed.then(() => tabs.clock.now());
  expect(await tabs.outcome(settledAt, 20)).toBe(2);
});
