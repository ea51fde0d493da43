/** Tests that the server simulation detects each mutant, at a pinned seed that passes without the mutant. */
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { seedsFrom } from '../../../scripts/simulate-server/pool.ts';
import { seedsWith } from '../focus.ts';
import { serverMutants } from '../mutants/mutants.ts';
import type { ServerMutant } from '../mutants/server-mutant.ts';
import { firstPeopleSeed, firstPersonalLinkSeed, firstReceiptSeed, firstReleaseSeed } from '../plan.ts';
import { mutantTest, PinnedSeeds } from '../../pinned-seeds.ts';
import { startSimulationWorker } from './simulation-worker.ts';

const seeds = new PinnedSeeds(import.meta.url);

const correct = await startSimulationWorker();
afterAll(() => correct.close());

const passes = async (seed: number): Promise<boolean> => (await correct.run(seed)).violation === null;

function candidatesFor({ focus }: ServerMutant): readonly number[] {
  if (focus === 'people') return seedsFrom(firstPeopleSeed, 100);
  if (focus === 'receipts') return seedsFrom(firstReceiptSeed, 100);
  if (focus === 'personal-links') return seedsFrom(firstPersonalLinkSeed, 100);
  return focus === 'releases' ? seedsFrom(firstReleaseSeed, 100) : seedsWith(focus, 100);
}

test.each(serverMutants)('the server simulation detects the injected bug $name', mutantTest, async (mutant) => {
  const mutated = await startSimulationWorker(mutant);
  onTestFinished(() => mutated.close());
  await seeds.expectDetected(mutant.name, {
    async detects(seed) {
      const { violation } = await mutated.run(seed);
      return violation !== null && mutant.breaks.includes(violation.invariant);
    },
    passes,
    candidates: candidatesFor(mutant),
  });
});

test('every seed has a mutant', () => {
  expect(seeds.names.toSorted()).toEqual(serverMutants.map(({ name }) => name).toSorted());
});

// Several mutants share a seed, which needs to run only once.
test.each(seeds.values)('seed %i passes without a mutant', mutantTest, async (seed) => {
  expect(await passes(seed)).toBe(true);
});
