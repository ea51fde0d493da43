/**
 * Measures the CPU time of three visible pages in Chromium: resting, at one command a second, and awake without
 * commands. The baselines are Yjs with y-webrtc and y-indexeddb, blank pages, and optionally another release. All run
 * at once, so that background load affects them equally.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { Page } from 'playwright';
import { WebSocketServer } from 'ws';
import { type Figure, progress } from '../scripts/shared/figures.ts';
import { createSignalingServer } from '../signaling-server/index.ts';
import { onLoopback, withBrowsers } from './browsers.ts';
import type { Measure } from './measure.ts';
import type { Library, PageCpuBench } from './pages/page-cpu.ts';

declare const bench: PageCpuBench;

const size = 3;
/** The commands before the measurement, which end a group's rest. */
const warmUpCommands = 6;
const waiting = { timeout: 120_000, polling: 250 };
/** The awake phase starts when the reports and writes of the last command are over, and ends before the rest. */
const awakeAfterMs = 8000;
const maxAwakeSeconds = 45;

/** CPU time in percent of one core. */
interface Usage {
  readonly all: number;
  readonly renderers: number;
}

type Trios<Value> = Readonly<Record<Library | 'blank' | 'release', Value>>;

/** The signaling protocol of y-webrtc for one room. The server in its package cannot be limited to loopback. */
async function startYjsSignaling(): Promise<WebSocketServer> {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  server.on('connection', (socket) => {
    socket.on('message', (data: Buffer) => {
      const text = data.toString();
      const { type } = JSON.parse(text) as { readonly type: string };
      if (type === 'ping') socket.send(JSON.stringify({ type: 'pong' }));
      if (type === 'publish') for (const client of server.clients) client.send(text);
    });
  });
  await once(server, 'listening');
  return server;
}

async function gather(pages: readonly Page[], library: Library, signaling: string): Promise<void> {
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
  for (const page of pages) await page.waitForFunction((sum) => bench.sum() === sum, commands, waiting);
}

/** Measures the browser of a page. A process that ends meanwhile is left out. */
async function usageOfBrowser(page: Page, seconds: number): Promise<Usage> {
  const session = await page.context().browser()?.newBrowserCDPSession();
  if (session === undefined) throw new Error('the page has no browser');
  const { processInfo: before } = await session.send('SystemInfo.getProcessInfo');
  const start = performance.now();
  await pause(1000 * seconds);
  const { processInfo: after } = await session.send('SystemInfo.getProcessInfo');
  const elapsedSeconds = (performance.now() - start) / 1000;
  await session.detach();
  const usage = { all: 0, renderers: 0 };
  for (const { id, type, cpuTime } of after) {
    const used = cpuTime - (before.find((earlier) => earlier.id === id)?.cpuTime ?? 0);
    const percent = (100 * used) / elapsedSeconds;
    usage.all += percent;
    if (type === 'renderer') usage.renderers += percent;
  }
  return usage;
}

async function usageOf(trios: Trios<readonly Page[]>, seconds: number): Promise<Trios<Usage>> {
  const sumOf = async (pages: readonly Page[]): Promise<Usage> => {
    const usages = await Promise.all(pages.map((page) => usageOfBrowser(page, seconds)));
    const none = { all: 0, renderers: 0 };
    return usages.reduce(
      (sum, { all, renderers }) => ({ all: sum.all + all, renderers: sum.renderers + renderers }),
      none,
    );
  };
  const [flotilla, yjs, blank, release] = await Promise.all([
    sumOf(trios.flotilla),
    sumOf(trios.yjs),
    sumOf(trios.blank),
    sumOf(trios.release),
  ]);
  return { flotilla, yjs, blank, release };
}

function figuresOf(phase: string, { flotilla, yjs, blank, release }: Trios<Usage>): Figure[] {
  const common = { unit: '% of a core', n: 1 };
  return (['all', 'renderers'] as const).flatMap((part) => {
    const name = `page-cpu.${phase}${part === 'all' ? '' : '.renderers'}`;
    const against = { ...common, name: `${name}.against`, value: flotilla[part], floor: release[part] };
    return [
      { ...common, name, value: flotilla[part], floor: yjs[part] },
      { ...common, name: `${name}.blank`, value: blank[part] },
      { ...common, name: `${name}.net`, value: flotilla[part] - blank[part], floor: yjs[part] - blank[part] },
      ...(release.all > 0 ? [against] : []),
    ];
  });
}

export const pageCpu: Measure = async (report, _rounds, { seconds = 60, quietSeconds = 70, against } = {}) => {
  const release = against === undefined ? null : readFileSync(against, 'utf8');
  const count = (release === null ? 3 : 4) * size;
  const signaling = await createSignalingServer({ port: 0 });
  const yjsSignaling = await startYjsSignaling();
  const { port } = yjsSignaling.address() as AddressInfo;
  await withBrowsers({ name: 'page-cpu', count, more: onLoopback }, async (openTab, browsers) => {
    const pages: Page[] = [];
    for (const browser of browsers) pages.push(await openTab(browser));
    const trioAt = (place: number): Page[] => pages.slice(place * size, (place + 1) * size);
    const trios = { flotilla: trioAt(0), yjs: trioAt(1), blank: trioAt(2), release: trioAt(3) };
    const writing = [trios.flotilla, trios.yjs, trios.release];
    if (release !== null) {
      for (const page of trios.release) await page.evaluate((source) => bench.useRelease(source), release);
      await gather(trios.release, 'flotilla', signaling.url);
    }
    await gather(trios.flotilla, 'flotilla', signaling.url);
    await gather(trios.yjs, 'yjs', `ws://127.0.0.1:${port}`);
    for (const trio of writing) await startCommands(trio, size);
    for (const trio of writing) await untilApplied(trio, size);

    // The idle phase comes first, so that the browsers finish their own startup work while it waits.
    progress('idle');
    await pause(1000 * quietSeconds);
    for (const figure of figuresOf('idle', await usageOf(trios, seconds))) report(figure);

    progress('one command a second');
    const commands = warmUpCommands + seconds + 1;
    for (const trio of writing) await startCommands(trio, commands);
    await pause(1000 * warmUpCommands - 500);
    const busy = await usageOf(trios, seconds);
    for (const trio of writing) await untilApplied(trio, size + commands);
    for (const figure of figuresOf('busy', busy)) report(figure);

    progress('awake');
    await pause(awakeAfterMs);
    for (const figure of figuresOf('awake', await usageOf(trios, Math.min(seconds, maxAwakeSeconds)))) report(figure);
  });
  yjsSignaling.close();
  await signaling.close();
};
