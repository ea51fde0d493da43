/**
 * Measures one group of many Chromium pages without a server: the latency of a command, and whether the load causes an
 * election. Each page has its own browser context, and so its own member and WebRTC connections.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Page } from 'playwright';
import { type Figure, middleOf } from '../scripts/shared/figures.ts';
import { createSignalingServer } from '../signaling-server/index.ts';
import { benchPage, launch } from './browsers.ts';
import type { Measure } from './measure.ts';
import type { ManyPagesBench } from './pages/many-pages.ts';
import { atEnd, step, wait } from './watchdog.ts';
import { watchPages } from './watched-pages.ts';

declare const bench: ManyPagesBench;

const waiting = { polling: 500 };
/** Thirty pages can saturate a machine, and the benchmark should then report the delay instead of failing. */
const patienceMs = 300_000;
/** The time in which the last arrivals become voters, and their reports are delivered. */
const settledMs = 10_000;

async function highestTerm(pages: readonly Page[]): Promise<number> {
  return Math.max(...(await Promise.all(pages.map((page) => page.evaluate(() => bench.term())))));
}

/** The pages take turns to commit a command, at most one per second. */
async function measureCommands(pages: readonly Page[], commands: number): Promise<Figure[]> {
  const termBefore = await highestTerm(pages);
  const writers = Array.from({ length: commands }, (_, i) => i).flatMap((i) => pages[i % pages.length] ?? []);
  const latencies: number[] = [];
  let count = 0;
  for (const writer of writers) {
    step(`command ${latencies.length + 1} of ${commands}`, patienceMs);
    const [commit] = await Promise.all([writer.evaluate(() => bench.commit()), pause(1000)]);
    latencies.push(commit.milliseconds);
    count = commit.count;
  }
  step('all pages to have the last command', patienceMs);
  for (const page of pages) await page.waitForFunction((last) => bench.count() === last, count, waiting);
  const name = `many-pages.${pages.length}`;
  return [
    { name: `${name}.commit`, unit: 'ms', ...middleOf(latencies) },
    { name: `${name}.commit.longest`, unit: 'ms', value: Math.max(...latencies), n: commands },
    { name: `${name}.elections`, unit: 'new terms', value: (await highestTerm(pages)) - termBefore, n: 1 },
  ];
}

export const manyPages: Measure = async (report, { rounds = 30, isSmallest, sizes = isSmallest ? [2] : [10, 30] }) => {
  const signaling = await createSignalingServer({ port: 0 });
  atEnd(() => signaling.close());
  const openTab = await benchPage('many-pages');
  const browser = (await launch()).browser();
  if (!browser) throw new Error('the profile has no browser');
  const pages: Page[] = [];
  let invite: string | null = null;
  for (const size of sizes.toSorted((a, b) => a - b)) {
    while (pages.length < size) {
      const context = await browser.newContext();
      await watchPages(context);
      const page = await openTab(context);
      step(`page ${pages.length + 1} of ${size} to open the group`, patienceMs);
      const opening: Parameters<ManyPagesBench['open']> = [signaling.url, invite];
      invite = await page.evaluate((given) => bench.open(...given), opening);
      pages.push(page);
    }
    step(`all pages to list ${size} members`, patienceMs);
    for (const page of pages) await page.waitForFunction((count) => bench.members() === count, size, waiting);
    await wait('the group to settle', isSmallest ? 0 : settledMs);
    for (const figure of await measureCommands(pages, rounds)) report(figure);
  }
};
