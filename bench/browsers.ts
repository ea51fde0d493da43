/**
 * Opens pages of `bench/pages` in real browsers. Each has its profile on disk, so that strict durability reaches the
 * disk.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BrowserContext, Page } from 'playwright';
import type { Plugin } from 'vite';
import { openBrowser } from '../scripts/shared/chromium.ts';
import { serve } from '../scripts/shared/pages.ts';

/** Serves pages as cross-origin isolated: their clock has a resolution of 5 microseconds instead of 100. */
const isolation: Plugin = {
  name: 'isolation',
  config: () => ({
    preview: {
      headers: { 'Cross-Origin-Opener-Policy': 'same-origin', 'Cross-Origin-Embedder-Policy': 'require-corp' },
    },
  }),
};

/** The arguments with which browsers connect to each other over loopback. */
export const onLoopback: readonly string[] = [
  '--disable-features=WebRtcHideLocalIpsWithMdns',
  '--allow-loopback-in-peer-connection',
];

/** Opens a tab with a page that defines the global `bench`. */
export type OpenTab = (browser: BrowserContext) => Promise<Page>;

/**
 * @param name the name of the page
 * @param more additional command-line arguments for the browsers
 */
export async function withBrowsers(
  { name, count = 1, more = [] }: { readonly name: string; readonly count?: number; readonly more?: readonly string[] },
  use: (openTab: OpenTab, browsers: readonly BrowserContext[]) => Promise<void>,
): Promise<void> {
  const profiles = Array.from({ length: count }, () => mkdtempSync(join(tmpdir(), 'flotilla-bench-')));
  const site = await serve('bench/pages', [isolation]);
  const browsers = await Promise.all(profiles.map((profile) => openBrowser(profile, { kind: 'full', more })));
  try {
    await use(async (browser) => {
      const page = await browser.newPage();
      await page.goto(`${site.url}${name}.html`);
      await page.waitForFunction(() => 'bench' in globalThis && crossOriginIsolated);
      return page;
    }, browsers);
  } finally {
    await Promise.all(browsers.map((browser) => browser.close()));
    await site.close();
    for (const profile of profiles) rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
  }
}
