/** Runs seeds of the server simulation in worker threads. */
import type { ServerMutant } from '../../test/server-simulation/mutants/server-mutant.ts';
import type { RunResult } from '../../test/server-simulation/report.ts';
import { runInWorkers } from '../simulate/worker-pool.ts';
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

const workerOptions = { execArgv: [], resourceLimits: { maxYoungGenerationSizeMb: 192 } };

export const seedsFrom = (first: number, count: number): number[] =>
  Array.from({ length: count }, (_, i) => (first + i) % 2 ** 32);

/** Starts the seeds in order. Returns their results, with stories only for those that failed or ran alone. */
export async function runSeeds(seeds: readonly number[], options: PoolOptions = {}): Promise<readonly RunResult[]> {
  const { mutant = null, workers = null, weeks, done } = options;
  const jobs = seeds.map((seed) => (weeks === undefined ? seed : { seed, weeks }));
  const results: RunResult[] = [];
  const bundle = await bundleServerWorker(mutant);
  await runInWorkers({ bundle, workers, options: workerOptions }, jobs, (message) => {
    const result = message as RunResult;
    results.push(result.violation === null && seeds.length > 1 ? { ...result, story: [] } : result);
    return done?.(result) ?? 'continue';
  });
  return results;
}
