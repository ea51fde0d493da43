/**
 * Random users of a club with roles save and replace personal links, lose, share and switch browsers, sign out, demote
 * and remove each other, and recover without a server. Every fourth seed has a server, and every fifth has some pages
 * of the previous release. In `random-users/club`, the files `link-checks.ts`, `authors.ts` and `reunion.ts` each state
 * one check.
 *
 * `FIRST_SEED=1000 SEEDS=300` chooses the seeds. A seed that fails prints all its steps. With `ON_RELEASE=1`, all pages
 * run 1.0.0-rc.1, whose faults the checks must find.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { cases, fullTier } from '../cases.ts';
import { previous, type RunnableRelease } from '../released/archives.ts';
import { unpackModules } from '../released/released-package.ts';
import { bundleReleased } from './random-users/bundles.ts';
import type { Run } from './random-users/club/worker.ts';
import { type SeedRunner, startSeedRunner } from './random-users/seed-runner.ts';

/** A batch of this size must have everything below. */
const fullBatch = 100;
const expected = [
  ...['submission', 'form draft', 'sent form', '[Try again]', '[Edit]', '[Discard]'],
  ...['second tab', 'closing a tab', 'reload', 'crash', 'offline period', 'absence', 'lost browser'],
  ...["loss of a link's holders", 'recovery by a personal link'],
  ...['saved link', 'confirmed link', 'failed replacement', 'admission by a personal link', 'notice of an ended link'],
  ...['switch', 'sign-out', 'sign-out that forgets the user', 'refused sign-out'],
  ...['promotion', 'demotion', 'removal', 'removal of a device', 'return by an invite'],
  ...['recovery', 'joining the other side', '[Add to the club]', '[Add to the club as mine]'],
  ...['owners who restrict each other', 'giving up a side', 'invite for the other side'],
  ...['restart of the server', 'deployment'],
  ...['check: a ready link', 'check: an ended link', 'check: the visitor after forgetting', 'check: agreement'],
];

const { FIRST_SEED = '1', SEEDS = cases(40) } = process.env;
const seeds = Array.from({ length: Number(SEEDS) }, (_, i) => Number(FIRST_SEED) + i);
const isOnRelease = process.env.ON_RELEASE === '1';

async function startRunner(release: RunnableRelease): Promise<SeedRunner<Run>> {
  const releasedPage = await bundleReleased(join(unpackModules(release), 'index.js'));
  return startSeedRunner(new URL('random-users/club/', import.meta.url), releasedPage);
}

const happened = new Set<string>();
let runner: SeedRunner<Run>;
beforeAll(async () => {
  runner = await startRunner(isOnRelease ? '03f91977' : previous);
});
afterAll(() => runner.close());

test.each(seeds)('ready links admit, changes keep their authors, and saved members agree: seed %i', async (seed) => {
  const { faults, counts, story } = await runner.run({ seed, isOnRelease });
  for (const what of Object.keys(counts)) happened.add(what);
  expect(faults, faults.length > 0 ? story.join('\n') : '').toEqual([]);
});

test.runIf(seeds.length >= fullBatch)('the seeds have exercised every kind of step and check', () => {
  expect(expected.filter((what) => !happened.has(what))).toEqual([]);
});

test('each check finds the faults of release 1.0.0-rc.1', { ...fullTier, timeout: 1_200_000 }, async () => {
  const missing = new Set<string>([
    ...['ready link admits nobody', 'ready link needs its own browser', 'ended link not reported'],
    ...['saved as another user', "in another user's form", 'not a new user after forgetting'],
    'saved but different',
  ]);
  const faulty = await startRunner('03f91977');
  onTestFinished(() => faulty.close());
  for (let seed = 1; seed <= fullBatch && missing.size > 0; seed++) {
    const { faults } = await faulty.run({ seed, isOnRelease: true });
    for (const { kind } of faults) missing.delete(kind);
  }
  expect([...missing]).toEqual([]);
});
