/** The worker thread that plays the stories. */
import assert from 'node:assert/strict';
import { workerData } from 'node:worker_threads';
import { Journal } from '../random-users/journal.ts';
import { PageBundle } from '../random-users/page-bundle.ts';
import type { WorkerData } from '../random-users/seed-runner.ts';
import { type Seeded, serveRuns } from '../random-users/serve-runs.ts';
import { type Build, type Pages, type Scene, Site } from './site.ts';
import { storedStories } from './stored-stories.ts';
import { stories } from './stories.ts';

/** A story with the build of its user's pages, or a stored one with the recorded scenes. */
export type Run = Seeded & { readonly title: string } & (
    | { readonly build: Build }
    | { readonly scenes: Readonly<Record<string, Scene>>; readonly namesUsers: boolean }
  );

/** @param shared the modules that the page's bundle imports, by path */
export function serveSeeds(shared: ReadonlyMap<string, object>): void {
  const { page, releasedPage } = workerData as WorkerData;
  const pages: Pages = { today: new PageBundle(page, shared), released: new PageBundle(releasedPage) };
  serveRuns<Run>((scheduler, run) => {
    async function play(): Promise<void> {
      const site = new Site(scheduler, pages);
      if ('build' in run) return (stories[run.title] ?? assert.fail(run.title))(site, run.build);
      const [name, story] = storedStories[run.title] ?? assert.fail(run.title);
      const scene = run.scenes[name] ?? assert.fail(name);
      return story(site, await site.restore(scene), { ...scene, namesUsers: run.namesUsers });
    }
    return { journal: new Journal(scheduler), play };
  });
}
