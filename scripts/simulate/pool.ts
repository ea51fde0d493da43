/** Distributes jobs to worker threads. */
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import { bundleWorker } from './bundle.ts';
import type { Job, JobResult } from './jobs.ts';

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
  const waiting = [...jobs].reverse();
  const bundle = await bundleWorker();
  try {
    await Promise.all(
      Array.from({ length: Math.min(workers ?? availableParallelism(), jobs.length) }, async () => {
        const worker = new Worker(bundle.path, { execArgv: ['--enable-source-maps'] });
        try {
          for (let job = waiting.pop(); job !== undefined; job = waiting.pop()) done(await ask(worker, job));
        } finally {
          await worker.terminate();
        }
      }),
    );
  } finally {
    bundle.remove();
  }
}

function ask(worker: Worker, job: Job): Promise<JobResult> {
  return new Promise((resolve, reject) => {
    worker.once('error', reject);
    worker.once('message', (result: JobResult) => {
      worker.off('error', reject);
      resolve(result);
    });
    worker.postMessage(job);
  });
}
