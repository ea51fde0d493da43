import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterAll, expect, test } from 'vitest';
import { bundleServerWorker } from '../../scripts/simulate-server/bundle.ts';
import { expiryScenarios } from '../../toolkit/server-simulation/expiry-scenarios.ts';
import type { RunResult } from '../../toolkit/server-simulation/report.ts';

const bundle = await bundleServerWorker(null);
const worker = new Worker(bundle.path, { execArgv: [] });
afterAll(async () => {
  await worker.terminate();
  bundle.remove();
});

test.each(Object.keys(expiryScenarios))('%s', { timeout: 300_000 }, async (scenario) => {
  // Access control by invite and by room name, and no access control.
  for (const seed of [17, 32, 72]) {
    worker.postMessage({ seed, scenario });
    const [{ violation, story }] = (await once(worker, 'message')) as [RunResult];
    expect(violation, `seed ${seed}\n${story.join('\n')}`).toBeNull();
  }
});
