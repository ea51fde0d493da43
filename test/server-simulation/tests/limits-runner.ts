/** Runs the scripts of `limits-worker.ts` for one test file. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterAll } from 'vitest';
import { bundleServerWorker } from '../../../scripts/simulate-server/bundle.ts';
import type { LimitsRun } from './limits-worker.ts';

/** Returns a function that plays a script, and resolves with its error, or with null. */
export async function limitsRunner(): Promise<(run: LimitsRun) => Promise<unknown>> {
  const bundle = await bundleServerWorker(null, new URL('./limits-worker.ts', import.meta.url));
  const worker = new Worker(bundle.path, { execArgv: [] });
  afterAll(async () => {
    await worker.terminate();
    bundle.remove();
  });
  return async (run) => {
    worker.postMessage(run);
    return ((await once(worker, 'message')) as [unknown])[0];
  };
}
