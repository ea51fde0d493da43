import { expect, test } from 'vitest';
import { runSeeds } from '../../scripts/simulate-server/pool.ts';
import { seedsWith } from '../../toolkit/server-simulation/focus.ts';
import { serverMutants } from '../../toolkit/server-simulation/mutants.ts';
import type { RunResult } from '../../toolkit/server-simulation/report.ts';

/**
 * The search stops at the first seed that catches the mutant, usually after a few. The limit leaves a margin for
 * changes to the simulator.
 */
const mostSeeds = 100;

test.each(serverMutants)(
  `the server simulation detects the injected bug $name within ${mostSeeds} targeted seeds`,
  { timeout: 900_000 },
  async (mutant) => {
    const isCaught = ({ violation }: RunResult): boolean => mutant.breaks.some((name) => name === violation?.invariant);
    const done = (result: RunResult): 'stop' | 'continue' => (isCaught(result) ? 'stop' : 'continue');
    let seeds = seedsWith(mutant.focus, mostSeeds);
    for (;;) {
      // One worker: each thread first has to warm up, which costs as much as several seeds.
      const results = await runSeeds(seeds, { mutant, workers: 1, done });
      const caughtBy = results.filter(isCaught).map(({ seed }) => seed);
      expect(caughtBy, 'the seeds that fail with the mutant, and pass without it').not.toEqual([]);
      if ((await runSeeds(caughtBy)).every(({ violation }) => violation === null)) return;
      seeds = seeds.slice(results.length);
    }
  },
);
