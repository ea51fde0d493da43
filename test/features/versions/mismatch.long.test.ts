/** Pages whose releases cannot share a group, with the real code of 1.0.0-rc.2 and a simulated later release. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { oldestMinor, wireMinor } from '../../../src/transport/wire-minors.ts';
import { someOf } from '../../cases.ts';
import { unpackModules } from '../../released/released-package.ts';
import { bundleReleased } from '../../sync/random-users/bundles.ts';
import { type SeedRunner, startSeedRunner } from '../../sync/random-users/seed-runner.ts';
import { stories, storiesWithoutRoles } from './mismatch/stories.ts';
import type { Run } from './mismatch/worker.ts';

/** Bundles today's page as the release with this wire version, which accepts the one before it. */
function bundleAt(minor: number): Promise<string> {
  const transform = (code: string, id: string): string | null =>
    id.endsWith('wire-minors.ts')
      ? code
          .replace(/wireMinor = \d+/, `wireMinor = ${minor}`)
          .replace(/oldestMinor = \d+/, `oldestMinor = ${minor - 1}`)
      : null;
  return bundleReleased(fileURLToPath(new URL('mismatch/page.ts', import.meta.url)), [{ name: 'minor', transform }]);
}

let runner: SeedRunner<Run>;
let sources: Run['sources'];
beforeAll(async () => {
  sources = {
    'rc.2': await bundleReleased(join(unpackModules('fbf8df9a'), 'index.js')),
    future: await bundleAt(wireMinor + 2),
    past: await bundleAt(oldestMinor - 1),
  };
  runner = await startSeedRunner(new URL('mismatch/', import.meta.url));
});
afterAll(() => runner.close());

/** The seed draws the keys, whose order decides which host dials. */
const seed = Number(process.env.FIRST_SEED ?? 1);

describe.each([
  ['without roles', false],
  ['with roles', true],
])('N9 N10 I10 pages of different releases, %s', (_, hasRoles) => {
  const titles = hasRoles ? someOf(Object.keys(stories)) : Object.keys({ ...stories, ...storiesWithoutRoles });
  test.each(titles)('story: %s', async (title) => {
    expect((await runner.run({ seed, title, hasRoles, sources })).faults).toEqual([]);
  });
});
