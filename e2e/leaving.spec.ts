/**
 * Tests that the remaining browsers keep committing when the leader's browser leaves, for each way in which a user can
 * leave. In the most common group, two browsers, the remaining one needs the vote that the closing leader grants in
 * advance (rule W4).
 */
import { join } from 'node:path';
import { mkdirSync } from 'node:fs';
import type { BrowserContext, Page } from 'playwright/test';
import { openBrowser } from '../scripts/shared/chromium.ts';
import { Firefox } from './firefox.ts';
import { expect, test } from './fixtures.ts';
import type { LimitedPage } from './pages/limited.ts';
import { append } from './registers.ts';

declare const opened: LimitedPage['opened'];

/** The tab operations that these tests use. `FirefoxTab` already implements them. */
interface Tab {
  evaluate<Value, Given>(run: (given: Given) => Value | Promise<Value>, given: Given): Promise<unknown>;
  go(url: string): Promise<unknown>;
  reload(): Promise<unknown>;
  close(): Promise<unknown>;
}

interface Browser {
  open(url: string, type?: 'tab' | 'window'): Promise<Tab>;
  /** Quits the browser gracefully, as a user would, so pages receive their unload events. */
  quit(): Promise<unknown>;
  close(): Promise<unknown>;
}

class Chromium implements Browser {
  readonly #context: BrowserContext;

  private constructor(context: BrowserContext) {
    this.#context = context;
  }

  static async launch(profile: string): Promise<Chromium> {
    return new Chromium(await openBrowser(profile));
  }

  async open(url: string, type: 'tab' | 'window' = 'tab'): Promise<Tab> {
    const page = type === 'tab' ? await this.#context.newPage() : await this.#newWindow();
    await page.goto(url);
    return {
      evaluate: (run, given) => page.evaluate(run as never, given),
      go: (address) => page.goto(address),
      reload: () => page.reload(),
      close: () => page.close(),
    };
  }

  async #newWindow(): Promise<Page> {
    const [first] = this.#context.pages();
    if (first === undefined) throw new Error('the browser has no page');
    const session = await this.#context.newCDPSession(first);
    const opened = this.#context.waitForEvent('page');
    await session.send('Target.createTarget', { url: 'about:blank', newWindow: true });
    return opened;
  }

  /**
   * Closes the pages and then the process, as quitting does for a user. A signal, or the protocol's `Browser.close`,
   * would end the process without unload events, which the other members see as a crash.
   */
  async quit(): Promise<void> {
    await Promise.all(this.#context.pages().map((page) => page.close()));
    await this.#context.close();
  }

  close(): Promise<void> {
    return this.#context.close();
  }
}

const browsers = { Chromium, Firefox } as const;
type BrowserName = keyof typeof browsers;

const endings: Readonly<Record<string, (tab: Tab, browser: Browser, elsewhere: string) => Promise<unknown>>> = {
  'its tab is closed': (tab) => tab.close(),
  'its window is closed': (tab) => tab.close(),
  'it is loaded again': (tab) => tab.reload(),
  'it shows another page': (tab, _, elsewhere) => tab.go(elsewhere),
  'it is quit': (_, browser) => browser.quit(),
};

/** Appends a value through the tab's group. Returns the resulting list, or the error text if the group did not open. */
const write = (tab: Tab, value: number): Promise<unknown> =>
  tab.evaluate(async (command) => {
    const group = await opened;
    return typeof group === 'string' ? group : group.propose(command, { timeoutMs: 10_000 });
  }, append(value));

const votersAt = (tab: Tab): Promise<unknown> =>
  tab.evaluate(async () => {
    const group = await opened;
    return typeof group === 'string' ? group : group.members.list.filter(({ kind }) => kind === 'voter').length;
  }, null);

const inviteAt = (tab: Tab): Promise<unknown> =>
  tab.evaluate(async () => {
    const group = await opened;
    return typeof group === 'string' ? group : group.invite;
  }, null);

const groups: readonly (readonly [BrowserName, ...BrowserName[]])[] = [
  ['Firefox', 'Chromium'],
  ['Firefox', 'Firefox'],
  ['Chromium', 'Firefox'],
  ['Chromium', 'Chromium'],
  ['Firefox', 'Chromium', 'Firefox'],
  ['Chromium', 'Chromium', 'Firefox'],
];

for (const names of groups) {
  for (const [how, end] of Object.entries(endings)) {
    const [leader, ...others] = names;
    test(
      `${others.join(' and ')} can still commit after the leader, ${leader}, leaves (${how})`,
      { tag: '@matrix' },
      async ({ profile, harness, signaling }) => {
        const open: Browser[] = [];
        try {
          for (const [i, name] of names.entries()) {
            const folder = join(profile, String(i));
            mkdirSync(folder);
            const browser = await browsers[name].launch(folder);
            test.skip(browser === null, `${name} is not installed`);
            if (browser === null) return;
            open.push(browser);
          }
          const [first, ...rest] = open;
          if (first === undefined) return;
          const address = `${harness}limited.html?signaling=${encodeURIComponent(signaling.url)}`;
          const leads = await first.open(address, how.includes('window') ? 'window' : 'tab');
          expect(await write(leads, 0)).toEqual([0]);
          const invite = String(await inviteAt(leads)).split('#')[1];
          const stay: Tab[] = [];
          for (const browser of rest) stay.push(await browser.open(`${harness}limited.html#${invite}`));
          const written = [0];
          for (const tab of stay) {
            written.push(written.length);
            expect(await write(tab, written.length - 1)).toEqual(written);
          }
          for (const tab of stay) await expect.poll(() => votersAt(tab)).toBe(names.length);
          await end(leads, first, `${harness}links.html`);
          for (const tab of stay) {
            written.push(written.length);
            expect(await write(tab, written.length - 1)).toEqual(written);
          }
        } finally {
          await Promise.all(open.map((browser) => browser.close()));
        }
      },
    );
  }
}
