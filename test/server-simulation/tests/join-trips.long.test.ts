/**
 * Counts the round trips from opening an invite to the first state, in virtual time. "Joining a group" in
 * docs/internals/wire-format.md lists them. A simulated WebRTC connection opens one round trip after the answer, where
 * ICE, DTLS and SCTP take about four.
 *
 * @module-tag full
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterAll, expect, test } from 'vitest';
import { bundleServerWorker } from '../../../scripts/simulate-server/bundle.ts';
import type { Visit, VisitResult } from './join-trips-worker.ts';

const bundle = await bundleServerWorker(null, new URL('./join-trips-worker.ts', import.meta.url));
const worker = new Worker(bundle.path, { execArgv: [] });
afterAll(async () => {
  await worker.terminate();
  bundle.remove();
});

/** Plays a visit, and rounds its durations to half round trips: disks and timers add a few milliseconds. */
async function measure(visit: Visit): Promise<Pick<VisitResult, 'join' | 'reload' | 'sockets'>> {
  worker.postMessage(visit);
  const [result] = (await once(worker, 'message')) as [VisitResult | string];
  if (typeof result === 'string') throw new Error(result);
  const { join, reload, sockets, state, committed } = result;
  expect(state).toBe(committed);
  return { join: Math.round(2 * join) / 2, reload: Math.round(2 * reload) / 2, sockets };
}

test.each<[string, Partial<Visit>, number, number]>([
  ['another page is online', {}, 7, 8],
  ['the admission commits after the page has asked for entries', { isVoterFar: true }, 7, 8],
  ['the state is in a snapshot', { isCompacted: true }, 7, 8],
  ['the server has to load the group', { isUnloaded: true }, 7, 8],
  ['the group has access control', { hasAccessControl: true }, 8, 8],
])('a page joins through a server on one WebSocket, in few round trips, if %s', async (_, visit, join, reload) => {
  expect(await measure({ seed: 1, through: 'server', ...visit })).toEqual({ join, reload, sockets: 1 });
});

test('a page joins over WebRTC in few round trips, whichever side sends the offer', async () => {
  const joins = new Set<number>();
  for (const seed of [1, 2, 3, 4]) joins.add((await measure({ seed, through: 'webrtc' })).join);
  expect(joins).toEqual(new Set([10.5, 11]));
});
