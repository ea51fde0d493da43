/** The worker thread that plays the stories. */
import assert from 'node:assert/strict';
import { workerData } from 'node:worker_threads';
import { Journal } from '../../../sync/random-users/journal.ts';
import { PageBundle } from '../../../sync/random-users/page-bundle.ts';
import type { WorkerData } from '../../../sync/random-users/seed-runner.ts';
import { type Seeded, serveRuns } from '../../../sync/random-users/serve-runs.ts';
import { Site } from './site.ts';
import { stories, storiesWithoutRoles } from './stories.ts';
import type { Build, Pages } from './tab.ts';

export interface Run extends Seeded {
  readonly title: string;
  readonly hasRoles: boolean;
  /** The bundles of the other builds. */
  readonly sources: Readonly<Record<Exclude<Build, 'today'>, string>>;
}

/** @param shared the modules that the page's bundle imports, by path */
export function serveSeeds(shared: ReadonlyMap<string, object>): void {
  const { page } = workerData as WorkerData;
  let pages: Pages | undefined;
  serveRuns<Run>((scheduler, { seed, title, hasRoles, sources }) => {
    const story = stories[title] ?? storiesWithoutRoles[title] ?? assert.fail(title);
    const others = Object.entries(sources).map(([build, source]) => [build, new PageBundle(source)]);
    pages ??= { today: new PageBundle(page, shared), ...Object.fromEntries(others) } as Pages;
    const site = new Site(scheduler, seed, pages, hasRoles);
    return { journal: new Journal(scheduler), play: () => story(site) };
  });
}
