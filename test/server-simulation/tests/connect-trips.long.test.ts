/**
 * Counts the round trips in which two browsers without a server connect, in virtual time. The simulation omits those of
 * TCP and TLS, and all but one of ICE, DTLS and SCTP.
 *
 * @module-tag full
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterAll, expect, test } from 'vitest';
import { bundleServerWorker } from '../../../scripts/simulate-server/bundle.ts';
import type { Meeting, MeetingResult } from './connect-trips-worker.ts';

const bundle = await bundleServerWorker(null, new URL('./connect-trips-worker.ts', import.meta.url));
const worker = new Worker(bundle.path, { execArgv: [] });
afterAll(async () => {
  await worker.terminate();
  bundle.remove();
});

async function meetings(losesNetwork: boolean): Promise<MeetingResult[]> {
  const results: MeetingResult[] = [];
  for (let seed = 1; seed <= 12; seed++) {
    worker.postMessage({ seed, losesNetwork } satisfies Meeting);
    const [result] = (await once(worker, 'message')) as [MeetingResult | string];
    if (typeof result === 'string') throw new Error(result);
    results.push(result);
  }
  return results;
}

/** Returns the mean of the worst cases of both orders of the hosts' ids, which are equally likely, to one decimal. */
function roundTrips(results: readonly MeetingResult[], measure: 'join' | 'unlock'): number {
  const worst = (phoneOffers: boolean): number => {
    const trips = results.filter((result) => result.phoneOffers === phoneOffers).map((result) => result[measure]);
    expect(trips).not.toEqual([]);
    return Math.max(...trips);
  };
  return Number(((worst(true) + worst(false)) / 2).toFixed(1));
}

test('an invite leads to the first state within 8.8 round trips', async () => {
  expect(roundTrips(await meetings(false), 'join')).toBeLessThanOrEqual(8.8);
});

test('a phone whose socket has died while it was locked commits within 11 round trips, on one new socket', async () => {
  const results = await meetings(true);
  expect(roundTrips(results, 'unlock')).toBeLessThanOrEqual(11);
  expect(new Set(results.map(({ dials }) => dials))).toEqual(new Set([1]));
});

test('a phone whose socket has survived dials at most one spare', async () => {
  for (const { dials } of await meetings(false)) expect(dials).toBeLessThanOrEqual(1);
});
