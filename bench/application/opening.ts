/**
 * Measures the CPU time of a new tab's main thread in Chromium until it has the state of a small stored group. The
 * baseline is the same board in Yjs. The two alternate, so that load affects them equally.
 */
import type { BrowserContext } from 'playwright';
import { middleOf } from '../../scripts/shared/figures.ts';
import { launch } from '../browsers.ts';
import type { Measure } from '../measure.ts';
import { step } from '../watchdog.ts';
import { MeteredPage, serveApplication } from './metered-page.ts';
import type { OpeningBench } from './opening/page.ts';

declare const bench: OpeningBench;

/** `load` lasts until the page's script has run, and `call` from there to the state. */
type Round = Readonly<Record<'load' | 'call', number>>;

/** Stores a board, and returns a function that opens it in a new tab. */
async function storeBoard(browser: BrowserContext, url: string, cards: number): Promise<() => Promise<Round>> {
  const first = await MeteredPage.open(browser, url);
  step(`${url} to store ${cards} cards`);
  const id = await first.page.evaluate((count) => bench.store(count), cards);
  await first.page.close();
  return async () => {
    const metered = await MeteredPage.open(browser, url);
    const load = await metered.usedMs();
    const call = await metered.cpuMsOf(async (page) => {
      const found = await page.evaluate((given) => bench.open(given), id);
      if (found !== cards) throw new Error(`the first state has ${found} cards instead of ${cards}`);
    });
    await metered.page.close();
    return { load, call };
  };
}

export const opening: Measure = async (report, { rounds = 9, isSmallest, sizes = isSmallest ? [5] : [50] }) => {
  const url = await serveApplication('opening');
  const browser = await launch();
  for (const cards of sizes) {
    const openGroup = await storeBoard(browser, `${url}flotilla.html`, cards);
    const openBaseline = await storeBoard(browser, `${url}yjs.html`, cards);
    const samples: Round[] = [];
    const floors: Round[] = [];
    for (let round = 0; round < rounds; round++) {
      samples.push(await openGroup());
      floors.push(await openBaseline());
    }
    for (const part of ['load', 'call'] as const) {
      const middleIn = (all: readonly Round[]) => middleOf(all.map((round) => round[part]));
      report({ name: `opening.${cards}.${part}`, ...middleIn(samples), floor: middleIn(floors).value, unit: 'ms' });
    }
  }
};
