/**
 * The order and the number of the connections that a joining WebKit page makes.
 *
 * @module-tag full
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test } from 'vitest';
import { bundleServerWorker } from '../../../scripts/simulate-server/bundle.ts';
import type { PacedVisit } from './paced-join-worker.ts';

test('a WebKit page connects to the voters first, and to every peer once', { timeout: 120_000 }, async () => {
  const peers = 15;
  const bundle = await bundleServerWorker(null, new URL('./paced-join-worker.ts', import.meta.url));
  const worker = new Worker(bundle.path, { execArgv: [] });
  onTestFinished(async () => {
    await worker.terminate();
    bundle.remove();
  });
  worker.postMessage(peers);
  const [visits] = (await once(worker, 'message')) as [PacedVisit[] | string];
  if (typeof visits === 'string') throw new Error(visits);
  for (const { toVoter, startedAtCommit } of visits) {
    expect(toVoter).toHaveLength(peers);
    // The first connection starts before any voter has been heard.
    expect(toVoter.slice(0, 6).filter(Boolean)).toHaveLength(5);
    expect(toVoter.slice(6)).not.toContain(true);
    expect(startedAtCommit).toBeLessThan(peers);
  }
});
