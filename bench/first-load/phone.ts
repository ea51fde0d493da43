/** A user's browser in the first-load benchmark, and one measured visit in it. */
import { buildSync } from 'esbuild';
import type { BrowserContext, Page } from 'playwright';
import { at } from '../../scripts/shared/pages.ts';
import { launch } from '../browsers.ts';
import { step, until, wait } from '../watchdog.ts';
import { roundTripMs } from './mobile-network.ts';
import type { Origin } from './origin.ts';
import type { Probe } from './probe.ts';

declare const probe: Probe;

export interface VisitPlan {
  readonly origin: Origin;
  readonly url: string;
  /** The guest or the button that the user waits for. */
  readonly awaited: string;
  /** How many times slower the main thread runs. */
  readonly slowdown?: number;
}

export interface Visit {
  readonly page: Page;
  readonly paintMs: number;
  readonly shownMs: number;
  /** The size of all files of the visit, including those that arrive after the awaited content. */
  readonly kilobytes: number;
}

/** @param publicKeyHash identifies the certificate of the origins */
export async function openPhone(publicKeyHash: string): Promise<BrowserContext> {
  const browser = await launch([`--ignore-certificate-errors-spki-list=${publicKeyHash}`], 'shell');
  // Without a media permission, WebRTC uses only the interface of the default route.
  await browser.grantPermissions(['microphone']);
  const { outputFiles } = buildSync({ entryPoints: [at('bench/first-load/probe.ts')], bundle: true, write: false });
  for (const { text } of outputFiles) await browser.addInitScript({ content: text });
  return browser;
}

export function shown(page: Page, text: string): Promise<number> {
  step(`a page to show "${text}"`);
  return page.evaluate((given) => probe.shown(given), text);
}

/** Opens a tab as after a long absence: without a connection or a running service worker. */
export async function visit(phone: BrowserContext, { origin, url, awaited, slowdown = 1 }: VisitPlan): Promise<Visit> {
  const page = await phone.newPage();
  await page.setViewportSize({ width: 390, height: 640 });
  await page.exposeFunction('relayPort', (port: number) => origin.network.relay(port));
  const session = await phone.newCDPSession(page);
  await session.send('ServiceWorker.enable');
  await session.send('ServiceWorker.stopAllWorkers');
  origin.closeConnections();
  await wait('the connections to close', roundTripMs);

  const bytesBefore = origin.fileBytes;
  await session.send('Emulation.setCPUThrottlingRate', { rate: slowdown });
  await page.goto(url, { waitUntil: 'commit' });
  const shownMs = await shown(page, awaited);
  const paintMs = await page.evaluate(() => probe.painted());
  await session.send('Emulation.setCPUThrottlingRate', { rate: 1 });
  const isCached = (): Promise<boolean> => page.evaluate(async () => (await caches.match('/')) !== undefined);
  await until('the service worker to cache the site', isCached);
  return { page, paintMs, shownMs, kilobytes: (origin.fileBytes - bytesBefore) / 1000 };
}

export async function signUp(page: Page, name: string): Promise<void> {
  await page.getByLabel('Your name').fill(name);
  await page.keyboard.press('Enter');
  await shown(page, name);
}

/** Navigates away before closing the tab, so that the page's last messages are sent. */
export async function leave(page: Page): Promise<void> {
  await page.goto('about:blank');
  await wait('the last messages of a page', roundTripMs);
  await page.close();
}
