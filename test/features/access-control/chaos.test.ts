/** The randomized scenario of `chaos-scenario.ts`. `chaos.long.test.ts` runs more seeds, and the mutants. */
import { test } from 'vitest';
import { search } from './chaos-scenario.ts';

test('P9 P10 P11 P12 P13 in a random scenario, current members converge and outsiders learn nothing', () =>
  search(1, 1));
