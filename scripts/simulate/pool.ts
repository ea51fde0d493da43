/** Runs jobs of the Raft simulator in worker threads. */
import { bundleWorker } from './bundle.ts';
import type { Job, JobResult } from './jobs.ts';
import { runInWorkers } from './worker-pool.ts';

/**
 * Runs all jobs, started in order.
 * @param workers the number of threads; null for one per core
 * @param done called with each result
 * @throws any error of a worker: a job itself does not throw
 */
export async function performAll(
  jobs: readonly Job[],
  workers: number | null,
  done: (result: JobResult) => void,
): Promise<void> {
  const bundle = await bundleWorker(new URL('./worker.ts', import.meta.url), { sourcemap: true });
  await runInWorkers({ bundle, workers, options: { execArgv: ['--enable-source-maps'] } }, jobs, (result) => {
    done(result as JobResult);
    return 'continue';
  });
}
