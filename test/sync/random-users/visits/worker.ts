/** The worker thread of the stories about `watchGroups`. */
import { workerData } from 'node:worker_threads';
import { Journal } from '../journal.ts';
import { PageBundle } from '../page-bundle.ts';
import type { WorkerData } from '../seed-runner.ts';
import { serveRuns } from '../serve-runs.ts';
import { stories, type Story } from './stories.ts';
import { Street, type StreetPlan } from './street.ts';

export interface Run extends StreetPlan {
  readonly story: Story;
}

/** @param shared the modules that the page's bundle imports, by path */
export function serveSeeds(shared: ReadonlyMap<string, object>): void {
  const { page } = workerData as WorkerData;
  serveRuns<Run>((scheduler, run) => ({
    journal: new Journal(scheduler),
    play: () => stories[run.story](new Street(scheduler, new PageBundle(page, shared), run)),
  }));
}
