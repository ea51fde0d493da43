/** The worker thread that runs seeds, because the simulation replaces global timers. */
import { parentPort, workerData } from 'node:worker_threads';
import { Dice } from '../../../toolkit/world/dice.ts';
import { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { useGlobals } from '../../server-simulation/world/globals.ts';
import type { Ledger } from './ledger.ts';
import { PageBundle } from './page-bundle.ts';
import { type Race, runRace } from './sign-in-races.ts';
import { useVirtualIndexedDb } from './virtual-indexeddb.ts';
import { Workload } from './workload.ts';
import { World } from './world.ts';

export type SeedResult = Pick<Ledger, 'faults' | 'counts' | 'story'>;

export interface Run {
  readonly seed: number;
  /** Replaces the random steps. */
  readonly race?: Race | undefined;
}

const limitMs = 20 * 60_000;

const describe = (error: unknown): string => (error instanceof Error ? String(error.stack) : String(error));

async function run({ seed, race }: Run, page: PageBundle): Promise<SeedResult> {
  const scheduler = new Scheduler();
  useGlobals(scheduler, new Dice(seed, 0));
  useVirtualIndexedDb(scheduler);
  const world = new World(scheduler, seed, page);
  const { ledger } = world;
  const onError = (error: unknown): void => ledger.fail('error', describe(error));
  let isOver = false;
  scheduler.director.later(() => {
    void (race === undefined ? new Workload(world).run() : runRace(world, race))
      .catch((error: unknown) => ledger.fail('stuck', describe(error)))
      .finally(() => (isOver = true));
  });
  scheduler.director.after(limitMs, () => {
    ledger.fail('stuck', 'a step does not end');
    isOver = true;
  });
  process.on('unhandledRejection', onError);
  await scheduler.run(() => isOver).catch(onError);
  process.off('unhandledRejection', onError);
  return { faults: ledger.faults, counts: ledger.counts, story: ledger.story };
}

/** @param shared the modules that the page's bundle imports, by path */
export function serveSeeds(shared: ReadonlyMap<string, object>): void {
  const page = new PageBundle(workerData as string, shared);
  // Rollbacks and refusals cause many warnings.
  Object.assign(console, { warn: () => undefined });
  parentPort?.on('message', (given: Run) => void run(given, page).then((result) => parentPort?.postMessage(result)));
}
