import { expect, test } from 'vitest';
import { runSeeds, seedsFrom } from '../../scripts/simulate-server/pool.ts';
import { serverMutants } from '../../workshop/server-simulation/mutants.ts';
import type { RunResult } from '../../workshop/server-simulation/report.ts';

const mostSeeds = 300;

test.each(serverMutants)(
  `the server simulation finds $name within ${mostSeeds} seeds`,
  { timeout: 900_000 },
  async (mutant) => {
    const isCaught = ({ violation }: RunResult): boolean => mutant.breaks.some((name) => name === violation?.invariant);
    const results = await runSeeds(seedsFrom(1, mostSeeds), {
      mutant,
      done: (result) => (isCaught(result) ? 'stop' : 'continue'),
    });
    const caughtBy = results.filter(isCaught).map(({ seed }) => seed);
    expect(caughtBy).not.toEqual([]);
    // The violation must come from the mutant.
    expect((await runSeeds(caughtBy)).map(({ violation }) => violation)).toContain(null);
  },
);
