/** A worker thread of the server simulation: runs one seed after the other, and posts each result. */
import { parentPort } from 'node:worker_threads';
import { accessScenarios } from '../../toolkit/server-simulation/access-scenarios.ts';
import { expiryScenarios } from '../../toolkit/server-simulation/expiry-scenarios.ts';
import { networkScenarios } from '../../toolkit/server-simulation/network-scenarios.ts';
import { outboxScenarios } from '../../toolkit/server-simulation/outbox-scenarios.ts';
import { runSeed } from '../../toolkit/server-simulation/run.ts';
import { scenarios } from '../../toolkit/server-simulation/scenarios.ts';

parentPort?.on('message', (job: number | { readonly seed: number; readonly scenario: string }) => {
  const run =
    typeof job === 'number'
      ? runSeed(job)
      : runSeed(
          job.seed,
          { ...scenarios, ...accessScenarios, ...networkScenarios, ...expiryScenarios, ...outboxScenarios }[
            job.scenario
          ],
        );
  void run.then((result) => parentPort?.postMessage(result));
});
