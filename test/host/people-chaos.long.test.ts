/** More seeds of the randomized scenario in `people-life.ts`, including forced recoveries by removed owners. */
import { test } from 'vitest';
import { expectMutantDetected, search } from './people-life.ts';

test(
  'P9 P10 P11 P12 P13 P14 in random scenarios, current members converge and outsiders learn nothing',
  { timeout: 240_000 },
  () => search(2, 16),
);

/** Each row ends with a seed that detects the violation of its rule. */
test.each<[rule: string, wrong: RegExp, seed: number]>([
  ['P13', /who was away to be in/, 2],
  ['P14', /to go on with their own/, 3],
])('%s is broken by a mutant, and the randomized test detects it', { timeout: 60_000 }, expectMutantDetected);
