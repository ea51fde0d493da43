/**
 * Measures the processor time of a page's main thread in Chromium for one more `submit`, until the outbox has it, while
 * 9,500 changes wait. The baseline is a page with 100. The two alternate, so that load affects them equally.
 */
import type { BrowserContext } from 'playwright';
import { middleOf } from '../scripts/shared/figures.ts';
import { benchPage, launch } from './browsers.ts';
import type { Measure } from './measure.ts';
import type { BacklogBench } from './pages/backlog.ts';
import { step } from './watchdog.ts';

declare const bench: BacklogBench;

const changesPerRound = 10;

/** Opens a page with waiting changes. Returns a function that measures a round, in milliseconds per change. */
async function withBacklog(browser: BrowserContext, waiting: number, warmUps: number): Promise<() => Promise<number>> {
  step(`a page to submit ${waiting} changes`);
  const page = await (await benchPage('backlog'))(browser);
  // Another group warms up the JIT compiler, so that both pages have run the same code.
  await page.evaluate((count) => bench.open(1).then(() => bench.submit(count)), warmUps);
  await page.evaluate((count) => bench.open(count), waiting);
  const session = await browser.newCDPSession(page);
  await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  async function usedMs(): Promise<number> {
    const { metrics } = await session.send('Performance.getMetrics');
    return 1000 * (metrics.find(({ name }) => name === 'TaskDuration')?.value ?? Number.NaN);
  }
  return async () => {
    step(`further changes after ${waiting}`);
    const before = await usedMs();
    await page.evaluate((count) => bench.submit(count), changesPerRound);
    return ((await usedMs()) - before) / changesPerRound;
  };
}

export const backlog: Measure = async (report, { rounds = 9, isSmallest }) => {
  const browser = await launch();
  const warmUps = isSmallest ? 1 : 300;
  const measureShort = await withBacklog(browser, 100, warmUps);
  const measureLong = await withBacklog(browser, isSmallest ? 200 : 9500, warmUps);
  const floors: number[] = [];
  const samples: number[] = [];
  for (let round = 0; round < rounds; round++) {
    floors.push(await measureShort());
    samples.push(await measureLong());
  }
  report({ name: 'backlog.submit', ...middleOf(samples), floor: middleOf(floors).value, unit: 'ms' });
};
