/** The worker thread of the sign-out stories. */
import { workerData } from 'node:worker_threads';
import { Journal } from '../journal.ts';
import { PageBundle } from '../page-bundle.ts';
import type { WorkerData } from '../seed-runner.ts';
import { serveRuns } from '../serve-runs.ts';
import { Meeting, type MeetingPlan } from './meeting.ts';
import { stories, type Story } from './stories.ts';

export interface Run extends MeetingPlan {
  readonly story: Story;
}

/** @param shared the modules that the page's bundle imports, by path */
export function serveSeeds(shared: ReadonlyMap<string, object>): void {
  const { page } = workerData as WorkerData;
  serveRuns<Run>((scheduler, run) => ({
    journal: new Journal(scheduler),
    play: () => stories[run.story](new Meeting(scheduler, new PageBundle(page, shared), run)),
  }));
}
