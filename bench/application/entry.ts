/**
 * Measures the CPU time of a page's main thread for each entry of a batch, in the group's time zone and in another. The
 * baseline is the reducer alone. Each has its own page, because replacing the globals changes how the engine compiles
 * all other code. They alternate, so that load affects them equally.
 */
import { middleOf } from '../../scripts/shared/figures.ts';
import { launch } from '../browsers.ts';
import type { Measure } from '../measure.ts';
import { step } from '../watchdog.ts';
import type { EntryBench, Way } from './entry-page/main.ts';
import { MeteredPage, serveApplication } from './metered-page.ts';

declare const bench: EntryBench;

/** These rounds warm up the JIT compiler. */
const warmUps = 3;

export const entry: Measure = async (report, { rounds = 15, isSmallest }) => {
  const entries = isSmallest ? 2 : 5000;
  const url = await serveApplication('entry-page');
  const browser = await launch();
  const samples: Record<Way, number[]> = { reducer: [], 'own-zone': [], 'other-zone': [] };
  const tabs = new Map<Way, MeteredPage>();
  for (const way of ['reducer', 'own-zone', 'other-zone'] as const) {
    const tab = await MeteredPage.open(browser, url);
    await tab.page.evaluate((given) => bench.open(given), way);
    tabs.set(way, tab);
  }
  for (let round = -warmUps; round < rounds; round++) {
    step('a round of entries');
    for (const [way, tab] of tabs) {
      await tab.page.evaluate((count) => bench.prepare(count), entries);
      const ms = await tab.cpuMsOf((page) => page.evaluate(() => bench.run()));
      if (round >= 0) samples[way].push((1000 * ms) / entries);
    }
  }
  const floor = middleOf(samples.reducer).value;
  for (const way of ['own-zone', 'other-zone'] as const)
    report({ name: `application.entry.${way}`, ...middleOf(samples[way]), floor, unit: 'µs' });
};
