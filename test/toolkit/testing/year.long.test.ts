/**
 * Rules that hosts keep for their group, left out one at a time: the weeks of `npm run simulate` find what comes of it.
 * Each row ends with a seed that does; the next ones are tried if a later change gives that seed another life. The
 * rules about copies that need fewer people are left out in `test/host/copies-chaos.test.ts`.
 */
import { expect, test } from 'vitest';
import { hostMutants } from '../../../toolkit/testing/year/mutants.ts';
import { playYear } from '../../../toolkit/testing/year/year.ts';

test('weeks in which laptops are copied, disks restored and builds deployed end with one group and one state', async () => {
  const report = await playYear({ seed: 1, weeks: 3 });
  expect(report['copied laptops']).toBeGreaterThan(0);
});

test('a newcomer that waits for a sleeping leader is not expected to invite the next one', async () => {
  const report = await playYear({ seed: 816_814_985, weeks: 3 });
  expect(report.newcomers).toBeGreaterThan(0);
});

test('I6 a member on a diverged history that is longer than that of the group detects it', async () => {
  const report = await playYear({ seed: 1_798_253_075, weeks: 3 });
  expect(report['told COPIED']).toBeGreaterThan(1);
});

const maxSeeds = 20;

test.each([
  ['I3 a member that finds out that its store is a copy goes on', 'copies-go-on', 1],
  ['C7 members never compare their states', 'states-not-compared', 2],
  ['N5 only those who came by the name of a room offer the group there', 'rooms-kept-secret', 1],
])('%s, and that is noticed', { timeout: 600_000 }, async (_, name, first) => {
  const mutant = hostMutants.find((one) => one.name === name) ?? expect.fail();
  for (let seed = first; seed < first + maxSeeds; seed++) {
    try {
      await playYear({ seed, weeks: 3, mutant });
    } catch {
      return;
    }
  }
  expect.fail(`${name} was not noticed`);
});
