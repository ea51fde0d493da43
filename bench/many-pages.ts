/**
 * Measures one group of many Chromium pages without a server: the latency of a command, and whether the load causes an
 * election. Each page has its own browser context, and so its own member and WebRTC connections.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Page } from 'playwright';
import { type Figure, middleOf, progress } from '../scripts/shared/figures.ts';
import { createSignalingServer } from '../signaling-server/index.ts';
import { onLoopback, withBrowsers } from './browsers.ts';
import type { Measure } from './measure.ts';
import type { ManyPagesBench } from './pages/many-pages.ts';

declare const bench: ManyPagesBench;

const waiting = { timeout: 300_000, polling: 500 };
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
    const [commit] = await Promise.all([writer.evaluate(() => bench.commit()), pause(1000)]);
    latencies.push(commit.milliseconds);
    count = commit.count;
  }
  for (const page of pages) await page.waitForFunction((last) => bench.count() === last, count, waiting);
  const name = `many-pages.${pages.length}`;
  return [
    { name: `${name}.commit`, unit: 'ms', ...middleOf(latencies) },
    { name: `${name}.commit.longest`, unit: 'ms', value: Math.max(...latencies), n: commands },
    { name: `${name}.elections`, unit: 'new terms', value: (await highestTerm(pages)) - termBefore, n: 1 },
  ];
}

export const manyPages: Measure = async (report, rounds = 30, { sizes = [10, 30] } = {}) => {
  const signaling = await createSignalingServer({ port: 0 });
  await withBrowsers({ name: 'many-pages', more: onLoopback }, async (openTab, [profile]) => {
    const browser = profile?.browser();
    if (!browser) throw new Error('the profile has no browser');
    const pages: Page[] = [];
    let invite: string | null = null;
    for (const size of sizes.toSorted((a, b) => a - b)) {
      while (pages.length < size) {
        progress(`page ${pages.length + 1} of ${size}`);
        const context = await browser.newContext();
        context.setDefaultTimeout(waiting.timeout);
        const page = await openTab(context);
        const opening: Parameters<ManyPagesBench['open']> = [signaling.url, invite];
        invite = await page.evaluate((given) => bench.open(...given), opening);
        pages.push(page);
      }
      for (const page of pages) await page.waitForFunction((count) => bench.members() === count, size, waiting);
      await pause(settledMs);
      for (const figure of await measureCommands(pages, rounds)) report(figure);
    }
  });
  await signaling.close();
};
