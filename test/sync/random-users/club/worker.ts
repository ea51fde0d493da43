/** The worker thread of the club's test. */
import { workerData } from 'node:worker_threads';
import { PageBundle } from '../page-bundle.ts';
import type { WorkerData } from '../seed-runner.ts';
import { type Seeded, serveRuns } from '../serve-runs.ts';
import type { Pages } from './tab.ts';
import { Workload } from './workload.ts';
import { World } from './world.ts';

/** @param shared the modules that the page's bundle imports, by path */
export function serveSeeds(shared: ReadonlyMap<string, object>): void {
  const { page, releasedPage } = workerData as WorkerData;
  const pages: Pages = { today: new PageBundle(page, shared), released: new PageBundle(releasedPage) };
  serveRuns<Seeded>((scheduler, { seed }) => {
    const world = new World(scheduler, seed, pages);
    return { journal: world.journal, play: () => new Workload(world).run() };
  });
}
