/** A browser passes to another user, with real pages in virtual time, and with released tabs and stores. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { previous, readJson } from '../released/archives.ts';
import { unpackModules } from '../released/released-package.ts';
import type { Scene } from './passed-browser/site.ts';
import { storedStories } from './passed-browser/stored-stories.ts';
import { stories } from './passed-browser/stories.ts';
import type { Run } from './passed-browser/worker.ts';
import { bundleReleased } from './random-users/bundles.ts';
import { type SeedRunner, startSeedRunner } from './random-users/seed-runner.ts';

let runner: SeedRunner<Run>;
beforeAll(async () => {
  const releasedPage = await bundleReleased(join(unpackModules(previous), 'index.js'));
  runner = await startSeedRunner(new URL('passed-browser/', import.meta.url), releasedPage);
});
afterAll(() => runner.close());

describe.each(['today', 'released'] as const)('P54 after a user has worked in pages of %s code', (build) => {
  test.each(Object.keys(stories))('%s', async (title) => {
    expect((await runner.run({ seed: 1, title, build })).faults).toEqual([]);
  });
});

describe.each([
  ['03f91977', false],
  ['fbf8df9a', true],
] as const)('P54 in the stores of %s (they name users: %s)', (release, namesUsers) => {
  const scenes = readJson(release, 'passed-browsers.br') as Readonly<Record<string, Scene>>;
  test.each(Object.keys(storedStories))('%s', async (title) => {
    expect((await runner.run({ seed: 1, title, scenes, namesUsers })).faults).toEqual([]);
  });
});
