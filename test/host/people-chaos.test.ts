/** The randomized scenario of `people-life.ts`, and mutants of its rules. `people-chaos.long.test.ts` runs more. */
import { test } from 'vitest';
import { expectMutantDetected, search } from './people-life.ts';

test('P9 P10 P11 P12 P13 in a random scenario, current members converge and outsiders learn nothing', () =>
  search(1, 1));

/** Each row ends with a seed that detects the violation of its rule. */
test.each<[rule: string, wrong: RegExp, seed: number]>([
  ['P9', /in by a link that has ended/, 1],
  ['P10', /has the secret/, 1],
  ['P11', /was sent the secret/, 1],
  ['P12', /to be let in/, 1],
])('%s is broken by a mutant, and the randomized test detects it', expectMutantDetected);
