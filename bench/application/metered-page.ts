/** Builds the pages of an `application` benchmark, opens them, and reads the CPU time of their main threads. */
import type { BrowserContext, CDPSession, Page } from 'playwright';
import type { Plugin } from 'vite';
import { threadMsOf } from '../board/starter-page.ts';
import { isolation, servePages } from '../browsers.ts';
import { step } from '../watchdog.ts';

/** Builds and serves `bench/application/FOLDER/index.html` for production. Returns its URL. */
export const serveApplication = (folder: string, plugins: Plugin[] = []): Promise<string> =>
  servePages(`bench/application/${folder}`, [isolation, ...plugins]);

/** A tab whose page defines the global `bench`. */
export class MeteredPage {
  readonly page: Page;
  readonly #session: CDPSession;

  private constructor(page: Page, session: CDPSession) {
    this.page = page;
    this.#session = session;
  }

  static async open(browser: BrowserContext, url: string): Promise<MeteredPage> {
    step(`${url} to load`);
    const page = await browser.newPage();
    // The watchdog limits every wait.
    page.setDefaultTimeout(0);
    const session = await browser.newCDPSession(page);
    await session.send('Performance.enable', { timeDomain: 'threadTicks' });
    await page.goto(url);
    await page.waitForFunction(() => 'bench' in globalThis);
    return new MeteredPage(page, session);
  }

  /** Returns the milliseconds for which the main thread has run so far. */
  usedMs(): Promise<number> {
    return threadMsOf(this.#session);
  }

  /** Returns the milliseconds for which the main thread runs during `work`. */
  async cpuMsOf(work: (page: Page) => Promise<unknown>): Promise<number> {
    const before = await this.usedMs();
    await work(this.page);
    return (await this.usedMs()) - before;
  }
}
