/**
 * Measures the processor time of a page's main thread in Chromium, from navigation to the first state of a stored group
 * of 9,000 commands. The baseline is a group of 10 commands. The two alternate, so that load affects them equally.
 */
import type { BrowserContext } from 'playwright';
import { middleOf } from '../scripts/shared/figures.ts';
import { benchPage, launch } from './browsers.ts';
import type { Measure } from './measure.ts';
import type { StartupBench } from './pages/startup.ts';
import { step } from './watchdog.ts';

declare const bench: StartupBench;

interface StoredGroup {
  readonly url: string;
  readonly invite: string;
  readonly isSigned: boolean;
  readonly commands: number;
}

/** Opens a stored group in a new tab, and returns the milliseconds for which its main thread ran. */
async function openStored(browser: BrowserContext, { url, invite, isSigned, commands }: StoredGroup): Promise<number> {
  step(`a page to open a group of ${commands} commands`);
  const page = await browser.newPage();
  const session = await browser.newCDPSession(page);
  await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  await page.goto(url);
  const count = await page.evaluate((given) => bench.open(...given), [isSigned, invite] as const);
  const { metrics } = await session.send('Performance.getMetrics');
  await page.close();
  if (count !== commands) throw new Error(`the first state has ${count} commands instead of ${commands}`);
  return 1000 * (metrics.find(({ name }) => name === 'TaskDuration')?.value ?? Number.NaN);
}

export const startup: Measure = async (report, { rounds = 9, isSmallest }) => {
  const openTab = await benchPage('startup');
  const browser = await launch();
  // The page stays open after its last command, as a user's would.
  const idleMs = isSmallest ? 0 : 4000;
  for (const isSigned of [false, true]) {
    const store = async (commands: number): Promise<StoredGroup> => {
      const page = await openTab(browser);
      const url = page.url();
      step(`a page to store ${commands} commands`);
      const invite = await page.evaluate((given) => bench.store(...given), [isSigned, commands, idleMs] as const);
      await page.close();
      return { url, invite, isSigned, commands };
    };
    const small = await store(10);
    const large = await store(isSmallest ? 20 : 9000);
    const floors: number[] = [];
    const samples: number[] = [];
    for (let round = 0; round < rounds; round++) {
      floors.push(await openStored(browser, small));
      samples.push(await openStored(browser, large));
    }
    const name = `startup.${isSigned ? 'signed' : 'plain'}`;
    report({ name, ...middleOf(samples), floor: middleOf(floors).value, unit: 'ms' });
  }
};
