/** A worker thread of the simulator: runs one job after the other, and posts each result. */
import { parentPort } from 'node:worker_threads';
import { type Job, perform } from './jobs.ts';

parentPort?.on('message', (job: Job) => {
  parentPort?.postMessage(perform(job));
});
