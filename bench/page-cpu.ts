/**
 * Measures the CPU time of three visible pages in Chromium: resting, at one command a second, and awake without
 * commands. The baselines are Yjs with y-webrtc and y-indexeddb, and optionally another release. All run
 * at once, so that background load affects them equally.
 */
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright';
import type { Figure } from '../scripts/shared/figures.ts';
import { createSignalingServer } from '../signaling-server/index.ts';
import { benchPage, launch } from './browsers.ts';
import type { Measure } from './measure.ts';
import type { Library, PageCpuBench } from './pages/page-cpu.ts';
import { atEnd, step, wait } from './watchdog.ts';
import { startYjsSignaling } from './yjs-signaling.ts';

declare const bench: PageCpuBench;

const size = 3;
const waiting = { polling: 250 };
/** The awake phase starts when the reports and writes of the last command are over, and ends before the rest. */
const awakeAfterMs = 8000;
const maxAwakeSeconds = 45;

type Trios<Value> = Readonly<Record<Library | 'release', Value>>;

async function gather(pages: readonly Page[], library: Library, signaling: string): Promise<void> {
  step(`the pages of ${library} to connect`);
  let invite: string | null = null;
  for (const page of pages) {
    const opening: Parameters<PageCpuBench['open']> = [library, signaling, invite];
    invite = await page.evaluate((given) => bench.open(...given), opening);
  }
  for (const page of pages) await page.waitForFunction((count) => bench.hasPages(count), size, waiting);
}

/** Starts one command per second. The pages take turns on their own timers, so Playwright adds no work meanwhile. */
async function startCommands(pages: readonly Page[], commands: number): Promise<void> {
  const seconds = Array.from({ length: commands }, (_, second) => second);
  for (const [i, page] of pages.entries()) {
    const delays = seconds.filter((second) => second % size === i).map((second) => 1000 * second);
    await page.evaluate((given) => bench.schedule(...given), [`page ${i}`, delays] as const);
  }
}

async function untilApplied(pages: readonly Page[], commands: number): Promise<void> {
  step(`all pages to have ${commands} commands`);
  for (const page of pages) await page.waitForFunction((sum) => bench.sum() === sum, commands, waiting);
}

/** Measures all processes of a page's browser, in percent of one core. A process that ends meanwhile is left out. */
async function usageOfBrowser(page: Page, seconds: number): Promise<number> {
  const session = await page.context().browser()?.newBrowserCDPSession();
  if (session === undefined) throw new Error('the page has no browser');
  const { processInfo: before } = await session.send('SystemInfo.getProcessInfo');
  const start = performance.now();
  await wait('the end of a phase', 1000 * seconds);
  const { processInfo: after } = await session.send('SystemInfo.getProcessInfo');
  const elapsedSeconds = (performance.now() - start) / 1000;
  await session.detach();
  let usedSeconds = 0;
  for (const { id, cpuTime } of after) usedSeconds += cpuTime - (before.find((one) => one.id === id)?.cpuTime ?? 0);
  return (100 * usedSeconds) / elapsedSeconds;
}

async function measurePhase(phase: string, trios: Trios<readonly Page[]>, seconds: number): Promise<Figure[]> {
  const sumOf = async (pages: readonly Page[]): Promise<number> => {
    const usages = await Promise.all(pages.map((page) => usageOfBrowser(page, seconds)));
    return usages.reduce((sum, usage) => sum + usage, 0);
  };
  const [value, yjs, release] = await Promise.all([sumOf(trios.flotilla), sumOf(trios.yjs), sumOf(trios.release)]);
  const figure = { name: `page-cpu.${phase}`, value, floor: yjs, unit: '% of a core', n: 1 };
  if (trios.release.length === 0) return [figure];
  return [figure, { ...figure, name: `${figure.name}.against`, floor: release }];
}

export const pageCpu: Measure = async (report, options) => {
  const { isSmallest, seconds = 60, quietSeconds = isSmallest ? 0 : 70, against } = options;
  // These commands come before the measurement, and end a group's rest.
  const warmUpCommands = isSmallest ? 1 : 6;
  const release = against === undefined ? null : readFileSync(against, 'utf8');
  const count = (release === null ? 2 : 3) * size;
  const signaling = await createSignalingServer({ port: 0 });
  atEnd(() => signaling.close());
  const yjsSignaling = await startYjsSignaling();
  const openTab = await benchPage('page-cpu');
  const pages: Page[] = [];
  while (pages.length < count) pages.push(await openTab(await launch()));
  const trioAt = (place: number): Page[] => pages.slice(place * size, (place + 1) * size);
  const trios = { flotilla: trioAt(0), yjs: trioAt(1), release: trioAt(2) };
  const writing = [trios.flotilla, trios.yjs, trios.release];
  if (release !== null) {
    for (const page of trios.release) await page.evaluate((source) => bench.useRelease(source), release);
    await gather(trios.release, 'flotilla', signaling.url);
  }
  await gather(trios.flotilla, 'flotilla', signaling.url);
  await gather(trios.yjs, 'yjs', yjsSignaling);
  for (const trio of writing) await startCommands(trio, size);
  for (const trio of writing) await untilApplied(trio, size);

  // The idle phase comes first, so that the browsers finish their own startup work while it waits.
  await wait('the groups to rest', 1000 * quietSeconds);
  for (const figure of await measurePhase('idle', trios, seconds)) report(figure);

  const commands = warmUpCommands + seconds + 1;
  for (const trio of writing) await startCommands(trio, commands);
  await wait('the warm-up commands', 1000 * warmUpCommands - 500);
  const busy = await measurePhase('busy', trios, seconds);
  for (const trio of writing) await untilApplied(trio, size + commands);
  for (const figure of busy) report(figure);

  await wait('the last reports and writes', isSmallest ? 0 : awakeAfterMs);
  for (const figure of await measurePhase('awake', trios, Math.min(seconds, maxAwakeSeconds))) report(figure);
};
