/** Builds the starter's page, waits for what it shows, and reads the CPU time of its main thread. */
import type { CDPSession, Page } from 'playwright';
import type { Plugin } from 'vite';

export const asStarter: Plugin = {
  name: 'starter',
  config: () => ({
    base: '/',
    build: { minify: true, chunkSizeWarningLimit: Infinity },
  }),
};

/**
 * Makes all calls of `abort()` share one error. While a debugger such as Playwright is attached, Chromium records a
 * detailed stack for each new one, which makes the call over 20 times as slow. dnd-kit makes one for each card.
 */
const shareAbortError = `{
  const { abort } = AbortController.prototype;
  const aborted = AbortSignal.abort().reason;
  AbortController.prototype.abort = function (reason = aborted) {
    abort.call(this, reason);
  };
}`;

/**
 * Waits for an expression to hold, and for the next frame. Playwright's own waits and locators would add work to the
 * measured page that grows with its elements.
 */
export async function untilShown(page: Page, condition: string): Promise<void> {
  await page.evaluate(`new Promise(function check(done) {
    if (${condition}) requestAnimationFrame(() => setTimeout(done));
    else setTimeout(check, 20, done);
  })`);
}

export const first = (selector: string): string => `document.querySelector('${selector}')`;
export const firstText = (column: string): string => `${first(`[data-column=${column}] .card .text`)}?.textContent`;

export const untilCards = (page: Page, cards: number): Promise<void> =>
  untilShown(page, `${first('.column')} && document.getElementsByClassName('card').length === ${cards}`);

/** Prepares a page for `threadMsOf`. Call it before the navigation. */
export async function meterPage(page: Page): Promise<CDPSession> {
  await page.addInitScript({ content: shareAbortError });
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  return session;
}

export async function threadMsOf(session: CDPSession): Promise<number> {
  const { metrics } = await session.send('Performance.getMetrics');
  return 1000 * (metrics.find(({ name }) => name === 'ThreadTime')?.value ?? Number.NaN);
}
