import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterAll, expect, test } from 'vitest';
import { bundleServerWorker } from '../../scripts/simulate-server/bundle.ts';
import { accessScenarios } from '../../toolkit/server-simulation/access-scenarios.ts';
import { networkScenarios } from '../../toolkit/server-simulation/network-scenarios.ts';
import type { RunResult } from '../../toolkit/server-simulation/report.ts';

const bundle = await bundleServerWorker(null);
const worker = new Worker(bundle.path, { execArgv: [] });
afterAll(async () => {
  await worker.terminate();
  bundle.remove();
});

test.each(Object.keys({ ...networkScenarios, ...accessScenarios }))('%s', { timeout: 300_000 }, async (scenario) => {
  for (const seed of [1, 2, 3]) {
    worker.postMessage({ seed, scenario });
    const [{ violation, story }] = (await once(worker, 'message')) as [RunResult];
    expect(violation, `seed ${seed}\n${story.join('\n')}`).toBeNull();
  }
});
