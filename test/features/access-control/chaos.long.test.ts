/** More seeds of the randomized scenario in `chaos-scenario.ts`, including forced recoveries by removed owners. */
import { expect, test } from 'vitest';
import { cases } from '../../cases.ts';
import { accessControlMutants } from '../../server-simulation/mutants/host-mutants.ts';
import { failureOf, firstSeeds, mutantTest, PinnedSeeds } from '../../pinned-seeds.ts';
import { play, search } from './chaos-scenario.ts';

test(
  'P9 P10 P11 P12 P13 P14 in random scenarios, current members converge and outsiders learn nothing',
  { timeout: 240_000 },
  () => search(2, cases(16)),
);

const seeds = new PinnedSeeds(import.meta.url);

test.each<[rule: string, wrong: RegExp]>([
  ['P9', /in by a link that has ended/],
  ['P10', /has the secret/],
  ['P11', /was sent the secret/],
  ['P12', /to be let in/],
  ['P13', /who was away to be in/],
  ['P14', /to go on with their own/],
])('%s is broken by a mutant, and the randomized test detects it', mutantTest, (rule, wrong) => {
  const { name, plant } = accessControlMutants.find(({ breaks }) => breaks === rule) ?? expect.fail();
  const failure = (seed: number): Promise<string> => failureOf(() => play(seed));
  return seeds.expectDetected(name, {
    detects: async (seed) => {
      const takeOut = plant();
      return wrong.test(await failure(seed).finally(takeOut));
    },
    passes: async (seed) => (await failure(seed)) === '',
    candidates: firstSeeds(50),
  });
});
