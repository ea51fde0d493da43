/** Runs seeds of the server simulation in worker threads. */
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import type { ServerMutant } from '../../test/server-simulation/mutants/server-mutant.ts';
import type { RunResult } from '../../test/server-simulation/report.ts';
import { bundleServerWorker } from './bundle.ts';

export interface PoolOptions {
  readonly mutant?: ServerMutant | null;
  /** The number of weeks of the simulated year to run, instead of the seed's own plan. */
  readonly weeks?: number;
  /** One for each core by default. */
  readonly workers?: number | null;
  /** Called with each result. With `stop`, no further seed is started. */
  readonly done?: (result: RunResult) => 'stop' | 'continue';
}

export const seedsFrom = (first: number, count: number): number[] =>
  Array.from({ length: count }, (_, i) => (first + i) % 2 ** 32);

/** Starts the seeds in order. Returns their results, with stories only for those that failed or ran alone. */
export async function runSeeds(seeds: readonly number[], options: PoolOptions = {}): Promise<readonly RunResult[]> {
  const { mutant = null, workers = null, weeks, done } = options;
  const waiting = seeds.toReversed();
  const results: RunResult[] = [];
  const bundle = await bundleServerWorker(mutant);
  const work = async (): Promise<void> => {
    const worker = new Worker(bundle.path, { execArgv: [], resourceLimits: { maxYoungGenerationSizeMb: 192 } });
    try {
      for (let seed = waiting.pop(); seed !== undefined; seed = waiting.pop()) {
        worker.postMessage(weeks === undefined ? seed : { seed, weeks });
        const [result] = (await once(worker, 'message')) as [RunResult];
        results.push(result.violation === null && seeds.length > 1 ? { ...result, story: [] } : result);
        if (done?.(result) === 'stop') waiting.length = 0;
      }
    } finally {
      await worker.terminate();
    }
  };
  try {
    await Promise.all(Array.from({ length: Math.min(workers ?? availableParallelism(), seeds.length) }, work));
    return results;
  } finally {
    bundle.remove();
  }
}
