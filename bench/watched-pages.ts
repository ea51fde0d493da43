/** Makes an error in a page fail the benchmark, and adds the state of all pages to the message of any failure. */
import type { BrowserContext, Frame, Page } from 'playwright';
import type { Group } from '../src/group/group.ts';
import { describeOnFailure, fail } from './watchdog.ts';

declare const openedGroups: readonly Group<unknown, never, unknown>[] | undefined;

const retainedMessages = 10;

/**
 * Collects a page's groups with the hook of `src/browser/testing-hook.ts`, which also sees a group while `joinGroup`
 * still waits. Without `trace` and `addLayer`, the hook costs a running group nothing.
 */
const collectGroups = `
  globalThis.openedGroups = [];
  globalThis[Symbol.for('flotilla.testing')] = {
    hostOpened: async () => {},
    groupOpened: (group) => openedGroups.push(group),
  };`;

const statusesOf = (frame: Frame): Promise<string[]> =>
  frame.evaluate(() =>
    typeof openedGroups === 'undefined' ? [] : openedGroups.map((group) => JSON.stringify(group.status())),
  );

let openedPages = 0;

function watchPage(page: Page): void {
  const title = `Page ${++openedPages}`;
  const messages: string[] = [];
  page.on('console', (message) => {
    if (message.location().url.endsWith('/favicon.ico')) return;
    if (['error', 'warning'].includes(message.type())) messages.push(`console: ${message.text()}`);
    if (messages.length > retainedMessages) messages.shift();
  });
  page.on('pageerror', (error) => void fail(`${title} has thrown ${error.stack ?? error.message}`));
  page.on('crash', () => void fail(`${title} has crashed.`));
  const forget = describeOnFailure(async () => {
    const statuses = (await Promise.all(page.frames().map(statusesOf))).flat();
    const groups = statuses.length === 0 ? ['no group is open'] : statuses.map((status) => `status(): ${status}`);
    return [`${title}, ${page.url()}`, ...groups, ...messages].join('\n  ');
  });
  page.on('close', forget);
}

/** Watches the pages that a browser opens from now on. */
export async function watchPages(browser: BrowserContext): Promise<void> {
  browser.on('page', watchPage);
  await browser.addInitScript({ content: collectGroups });
}
