/** Starts the worker thread of the random test, and runs seeds in it. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { bundle } from './bundles.ts';
import type { Race } from './sign-in-races.ts';
import type { Run, SeedResult } from './worker.ts';

export interface SeedRunner {
  run(seed: number, race?: Race): Promise<SeedResult>;
  close(): Promise<void>;
}

export async function startSeedRunner(): Promise<SeedRunner> {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-random-'));
  const file = join(directory, 'worker.mjs');
  const { worker: code, page } = await bundle();
  writeFileSync(file, code);
  const resourceLimits = { maxYoungGenerationSizeMb: 192 };
  const worker = new Worker(file, { execArgv: [], resourceLimits, workerData: page });
  return {
    async run(seed, race) {
      worker.postMessage({ seed, race } satisfies Run);
      const [result] = (await once(worker, 'message')) as [SeedResult];
      return result;
    },
    async close() {
      await worker.terminate();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
