/** Group time on a simulated server, whose date changes by 5, 120, -2 and 3 days while the group is unloaded. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterAll, expect, test } from 'vitest';
import { bundleServerWorker } from '../../../scripts/simulate-server/bundle.ts';
import { someOf } from '../../cases.ts';
import type { TimeRun } from './server-time-worker.ts';

const bundle = await bundleServerWorker(null, new URL('./server-time-worker.ts', import.meta.url));
const worker = new Worker(bundle.path, { execArgv: [] });
afterAll(async () => {
  await worker.terminate();
  bundle.remove();
});

const capped = [1, 1, 0, 1];
const followed = [5, 120, 0, 1];

test.each<[TimeRun, number[]]>(
  someOf([
    [{}, capped],
    [{ hasAccessControl: true, plan: { hibernateAfterMs: 2000 } }, capped],
    [{ plan: { serverTime: true } }, followed],
    [{ hasDue: true }, followed],
    [{ hasDue: true, hasAccessControl: true, plan: { processes: 2 } }, followed],
  ]),
)('C15 C16 with %j, pauses count as %j days, and all replicas know the time', async (run, days) => {
  worker.postMessage(run);
  expect(await once(worker, 'message')).toEqual([days]);
});
