/** A seed gives the same run on every platform. */
import { drawPlan } from '../toolkit/simulation/plan.ts';
import { runPlan } from '../toolkit/simulation/run.ts';
import { expect, test } from './fixtures.ts';
import type { Simulate } from './pages/simulation.ts';

declare const simulate: Simulate;

test('a simulated run has the same events in the browser as in Node @long', async ({ browserContext, harness: at }) => {
  const page = await browserContext.newPage();
  await page.goto(`${at}simulation.html`);
  for (const seed of [5, 7]) {
    const here = runPlan(drawPlan(seed)).hash;
    expect(await page.evaluate((one) => simulate(one), seed)).toBe(here);
  }
});
