/** A worker thread of the server simulation that a test keeps for many runs, because starting one takes seconds. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { bundleServerWorker } from '../../../scripts/simulate-server/bundle.ts';
import type { Job } from '../../../scripts/simulate-server/worker.ts';
import type { RunResult } from '../report.ts';
import type { ServerMutant } from '../mutants/server-mutant.ts';
import type { YearPlan } from '../year/year.ts';

export interface SimulationWorker {
  /** Runs a seed's random steps, or the named scenario. Only one run may be active at a time. */
  run(seed: number, scenario?: string): Promise<RunResult>;
  runYear(plan: YearPlan): Promise<RunResult>;
  close(): Promise<void>;
}

export async function startSimulationWorker(mutant: ServerMutant | null = null): Promise<SimulationWorker> {
  const bundle = await bundleServerWorker(mutant);
  const worker = new Worker(bundle.path, { execArgv: [], resourceLimits: { maxYoungGenerationSizeMb: 192 } });
  const perform = async (job: Job): Promise<RunResult> => {
    worker.postMessage(job);
    const [result] = (await once(worker, 'message')) as [RunResult];
    return result;
  };
  return {
    run: (seed, scenario) => perform(scenario === undefined ? seed : { seed, scenario }),
    runYear: perform,
    async close() {
      await worker.terminate();
      bundle.remove();
    },
  };
}
