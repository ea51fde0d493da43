import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterAll, expect, test } from 'vitest';
import { bundleServerWorker } from '../../scripts/simulate-server/bundle.ts';
import { outboxScenarios } from '../../toolkit/server-simulation/outbox-scenarios.ts';
import type { RunResult } from '../../toolkit/server-simulation/report.ts';

const bundle = await bundleServerWorker(null);
const worker = new Worker(bundle.path, { execArgv: [] });
afterAll(async () => {
  await worker.terminate();
  bundle.remove();
});

test.each(Object.keys(outboxScenarios))('%s', { timeout: 300_000 }, async (scenario) => {
  // The plan of this seed has one group, with access control and an outbox.
  worker.postMessage({ seed: 8_400_202, scenario });
  const [{ violation, story }] = (await once(worker, 'message')) as [RunResult];
  expect(violation, story.join('\n')).toBeNull();
  expect(story.join('\n')).toContain('CLOSED, unknown');
});
