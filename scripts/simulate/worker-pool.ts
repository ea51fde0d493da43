/** Distributes the jobs of either simulator to worker threads. */
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { Worker, type WorkerOptions } from 'node:worker_threads';
import type { Bundle } from './bundle.ts';

interface Pool {
  /** The worker's script, which posts one result for each job. It is deleted at the end. */
  readonly bundle: Bundle;
  /** The number of threads; null for one per core. */
  readonly workers: number | null;
  readonly options: WorkerOptions;
}

/**
 * Runs the jobs, started in order.
 * @param done called with each result. With `stop`, no further job is started.
 * @throws any error of a worker: a job itself does not throw
 */
export async function runInWorkers(
  { bundle, workers, options }: Pool,
  jobs: readonly unknown[],
  done: (result: unknown) => 'stop' | 'continue',
): Promise<void> {
  const waiting = jobs.toReversed();
  const work = async (): Promise<void> => {
    const worker = new Worker(bundle.path, options);
    try {
      for (let job = waiting.pop(); job !== undefined; job = waiting.pop()) {
        worker.postMessage(job);
        const [result] = (await once(worker, 'message')) as [unknown];
        if (done(result) === 'stop') waiting.length = 0;
      }
    } finally {
      await worker.terminate();
    }
  };
  try {
    await Promise.all(Array.from({ length: Math.min(workers ?? availableParallelism(), jobs.length) }, work));
  } finally {
    bundle.remove();
  }
}
