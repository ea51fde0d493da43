/** Starts the worker thread of the stories for a test file. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterAll } from 'vitest';
import { bundleServerWorker } from '../../../scripts/simulate-server/bundle.ts';
import type { Stories } from '../worker-site/stories.ts';
import type { StoryResponse } from '../worker-site/worker.ts';

type RunStory = <Name extends keyof Stories>(
  name: Name,
  argument?: Parameters<Stories[Name]>[1],
) => Promise<Awaited<ReturnType<Stories[Name]>>>;

export async function startStories(): Promise<RunStory> {
  const bundle = await bundleServerWorker(null, new URL('../worker-site/worker.ts', import.meta.url));
  const worker = new Worker(bundle.path, { execArgv: [], resourceLimits: { maxYoungGenerationSizeMb: 192 } });
  afterAll(async () => {
    await worker.terminate();
    bundle.remove();
  });
  return async (name, argument): Promise<never> => {
    worker.postMessage([name, argument]);
    const [response] = (await once(worker, 'message')) as [StoryResponse];
    if ('error' in response) throw new Error(`${name} failed: ${response.error}`);
    return response.result as never;
  };
}
