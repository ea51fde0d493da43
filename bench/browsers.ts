/** Opens real browsers for benchmarks. Each has its profile on disk, so that strict durability reaches the disk. */
import type { BrowserContext, Page } from 'playwright';
import type { Plugin } from 'vite';
import { type ChromiumKind, openBrowser } from '../scripts/shared/chromium.ts';
import { serve } from '../scripts/shared/pages.ts';
import { atEnd, step, temporaryFolder } from './watchdog.ts';
import { watchPages } from './watched-pages.ts';

/** Serves pages as cross-origin isolated: their clock has a resolution of 5 microseconds instead of 100. */
export const isolation: Plugin = {
  name: 'isolation',
  config: () => ({
    preview: {
      headers: { 'Cross-Origin-Opener-Policy': 'same-origin', 'Cross-Origin-Embedder-Policy': 'require-corp' },
    },
  }),
};

/** Without these arguments, browsers cannot connect to each other on a machine that has only a loopback interface. */
const onLoopback = ['--disable-features=WebRtcHideLocalIpsWithMdns', '--allow-loopback-in-peer-connection'];

/**
 * Opens a browser whose pages are watched. It closes with the benchmark at the latest.
 * @param more additional command-line arguments
 */
export async function launch(more: readonly string[] = [], kind: ChromiumKind = 'full'): Promise<BrowserContext> {
  step('Chromium to start');
  const browser = await openBrowser(temporaryFolder(), { kind, more: [...onLoopback, ...more] });
  atEnd(() => browser.close());
  await watchPages(browser);
  return browser;
}

/** Builds and serves the pages of a folder until the benchmark ends. Returns the base URL. */
export async function servePages(folder: string, plugins: Plugin[] = []): Promise<string> {
  step(`the build of ${folder}`);
  const site = await serve(folder, plugins);
  atEnd(() => site.close());
  return site.url;
}

/** Opens a tab with a page that defines the global `bench`. */
export type OpenTab = (browser: BrowserContext) => Promise<Page>;

/** Serves `bench/pages`, and returns a function that opens the page of this name. */
export async function benchPage(name: string): Promise<OpenTab> {
  const url = await servePages('bench/pages', [isolation]);
  return async (browser) => {
    step(`${name}.html to load`);
    const page = await browser.newPage();
    // The watchdog limits every wait.
    page.setDefaultTimeout(0);
    await page.goto(`${url}${name}.html`);
    await page.waitForFunction(() => 'bench' in globalThis && crossOriginIsolated);
    return page;
  };
}
