/**
 * Random users of a club with roles save and replace personal links, lose, share and switch browsers, sign out, demote
 * and remove each other, and recover without a server. Every fourth seed has a server, and every fifth has some pages
 * of the previous release. In `random-users/club`, the files `link-checks.ts`, `authors.ts` and `reunion.ts` each state
 * one check.
 *
 * `FIRST_SEED=1000 SEEDS=300` chooses the seeds. A seed that fails prints all its steps.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { cases } from '../cases.ts';
import { previous } from '../released/archives.ts';
import { unpackModules } from '../released/released-package.ts';
import { bundleReleased } from './random-users/bundles.ts';
import { type SeedRunner, startSeedRunner } from './random-users/seed-runner.ts';
import type { Seeded } from './random-users/serve-runs.ts';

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

const happened = new Set<string>();
let runner: SeedRunner<Seeded>;
beforeAll(async () => {
  const releasedPage = await bundleReleased(join(unpackModules(previous), 'index.js'));
  runner = await startSeedRunner(new URL('random-users/club/', import.meta.url), releasedPage);
});
afterAll(() => runner.close());

test.each(seeds)('ready links admit, changes keep their authors, and saved members agree: seed %i', async (seed) => {
  const { faults, counts, story } = await runner.run({ seed });
  for (const what of Object.keys(counts)) happened.add(what);
  expect(faults, faults.length > 0 ? story.join('\n') : '').toEqual([]);
});

test.runIf(seeds.length >= fullBatch)('the seeds have exercised every kind of step and check', () => {
  expect(expected.filter((what) => !happened.has(what))).toEqual([]);
});
