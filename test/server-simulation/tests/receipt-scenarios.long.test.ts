import { afterAll, expect, test } from 'vitest';
import { seedsFrom } from '../../../scripts/simulate-server/pool.ts';
import { cases } from '../../cases.ts';
import { firstReceiptSeed } from '../plan.ts';
import { circleScenarios } from '../receipts/scenarios.ts';
import { startSimulationWorker } from './simulation-worker.ts';

const worker = await startSimulationWorker();
afterAll(() => worker.close());

// Odd seeds have roles.
test.each(Object.entries(circleScenarios))('%s', async (scenario, { needs }) => {
  const counted: string[] = [];
  for (const seed of seedsFrom(firstReceiptSeed, cases(4))) {
    const { violation, story, counts } = await worker.run(seed, scenario);
    expect(violation, story.join('\n')).toBeNull();
    counted.push(...Object.keys(counts));
  }
  expect(counted).toEqual(expect.arrayContaining(needs === undefined ? [] : [needs]));
});
