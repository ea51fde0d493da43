/** A worker thread of the server simulation: runs one seed after the other, and posts each result. */
import { parentPort } from 'node:worker_threads';
import { runSeed } from '../../toolkit/server-simulation/run.ts';

parentPort?.on('message', (seed: number) => {
  void runSeed(seed).then((result) => parentPort?.postMessage(result));
});
