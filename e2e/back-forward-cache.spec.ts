/**
 * Tests that an open group keeps working, with its pending commands, after Chromium restores the page from the
 * back-forward cache.
 */
import type { Page } from 'playwright/test';
import { expect, test } from '../toolkit/playwright/index.ts';
import { ensureChromium } from '../scripts/shared/chromium.ts';
import { test as withLibrary } from './fixtures.ts';
import type { Flotilla } from './pages/offer.ts';
import { append } from './registers.ts';

declare const flotilla: Flotilla;

// The headless shell has no back-forward cache.
const launchOptions = { executablePath: ensureChromium('full') };
test.use({ launchOptions });

/**
 * Navigates away from the page, and returns a function that navigates back. Uses the DevTools protocol directly,
 * because Playwright does not support pages restored from the back-forward cache. The function resolves with
 * `BackForwardCacheRestore`, or with the reasons for which Chromium has evicted the page.
 */
async function leave(page: Page): Promise<() => Promise<string>> {
  const session = await page.context().newCDPSession(page);
  await session.send('Page.enable');
  const navigations: string[] = [];
  session.on('Page.frameNavigated', ({ type }) => navigations.push(type));
  session.on('Page.backForwardCacheNotUsed', ({ notRestoredExplanations }) => {
    navigations.push(...notRestoredExplanations.map(({ reason }) => reason));
  });
  await session.send('Page.navigate', { url: new URL('/elsewhere', page.url()).href });
  await expect.poll(() => navigations).toEqual(['Navigation']);
  return async () => {
    const { currentIndex, entries } = await session.send('Page.getNavigationHistory');
    await session.send('Page.navigateToHistoryEntry', { entryId: entries[currentIndex - 1]?.id ?? 0 });
    const outcome = (): string => navigations.filter((type) => type !== 'Navigation').join();
    await expect.poll(outcome).not.toBe('');
    return outcome();
  };
}

test('a page restored from the back-forward cache keeps working, and its in-flight command resolves @long', async ({
  cluster,
}) => {
  const group = await cluster({ members: 2, isolation: 'none' });
  const [a, b] = group.members;
  const { memberId } = a.group ?? {};
  await b.propose(append(1));
  // Proposes during `pagehide`, so the command is in flight when the page is suspended.
  await a.evaluate((held, command) => {
    addEventListener('pagehide', () => Object.assign(globalThis, { late: held.propose(command) }));
  }, append(2));
  const comeBack = await leave(a.page);
  await b.propose(append(3));
  expect((await b.status()).member.id).toBe(memberId);
  expect(await comeBack()).toBe('BackForwardCacheRestore');
  const late = await a.page.evaluate(() => (globalThis as unknown as { late: Promise<unknown> }).late);
  expect(late).toEqual(expect.arrayContaining([1, 2]));
  await b.close();
  await a.propose(append(4));
  expect((await a.state()).values.list).toHaveLength(4);
  expect((await a.status()).member.id).toBe(memberId);
});

withLibrary('a page that was in the back-forward cache during a sign-out stops', async ({ cluster, lists }) => {
  const group = await cluster({ members: 2, isolation: 'none', ...lists({ hasServer: false }) });
  const [a, b] = group.members;
  // Chromium evicts a cached page that holds a lock when `signOut` queries the locks. The page releases its own in
  // `pagehide`, which can run after the navigation is reported. It could also be granted the lock of a tab whose link
  // closes just then, so the other tab closes its group first.
  await b.evaluate((held) => held.close());
  const locks = (): Promise<LockManagerSnapshot> => b.page.evaluate(() => navigator.locks.query());
  await expect.poll(async () => new Set((await locks()).held?.map(({ clientId }) => clientId)).size).toBe(1);
  const released = await b.page.evaluateHandle(async () => {
    const { held = [] } = await navigator.locks.query();
    const requests = held.map(({ name = '' }) => navigator.locks.request(name, () => undefined));
    await navigator.locks.query();
    return requests;
  });
  const comeBack = await leave(a.page);
  await released.evaluate((requests) => Promise.all(requests));
  await b.evaluate(({ id }) => flotilla.signOut({ id, discard: true }));
  // Many applications clear it when they end a session.
  await b.page.evaluate(() => localStorage.clear());
  expect(await comeBack()).toBe('BackForwardCacheRestore');
  await expect.poll(() => a.page.evaluate('group.status().stopped?.code')).toBe('SIGNED_OUT');
  expect(await b.page.evaluate(() => flotilla.listGroups())).toEqual([]);
});

for (const release of ['library', 'released-fbf8df9a']) {
  for (const storage of ['indexeddb', 'memory']) {
    withLibrary(
      `a cached page of ${release} in ${storage} is not its user after forgetUser @long`,
      async ({ playwright, harness }) => {
        await using browser = await playwright.chromium.launch({
          ...launchOptions,
          ignoreDefaultArgs: ['--disable-back-forward-cache'],
        });
        const context = await browser.newContext();
        const cached = await context.newPage();
        await cached.goto(`${harness}${release}.html?${JSON.stringify({ storage })}`);
        const create =
          'flotilla.createGroup(options).then((made) => (globalThis.group = made).status().member.id.split(".")[0])';
        const host = await cached.evaluate(create);
        const other = await context.newPage();
        await other.goto(`${harness}library.html?{}`);
        const released = await other.evaluateHandle(async () => {
          const { held = [] } = await navigator.locks.query();
          const requests = held.map(({ name = '' }) => navigator.locks.request(name, () => undefined));
          await navigator.locks.query();
          return requests;
        });
        const comeBack = await leave(cached);
        await released.evaluate((requests) => Promise.all(requests));
        await other.evaluate(() => flotilla.signOut({ forgetUser: true, discard: true }));
        // The deletion of a database evicts the pages that have it open.
        expect(await comeBack()).toEqual(
          storage === 'memory' ? 'BackForwardCacheRestore' : expect.stringMatching(/IndexedDB|Evict/),
        );
        if (storage === 'memory')
          await expect.poll(() => cached.evaluate('group.status().stopped?.code')).toBe('SIGNED_OUT');
        await expect(async () => expect(await cached.evaluate(create)).not.toBe(host)).toPass();
      },
    );
  }
}

withLibrary(
  'a cached page whose group is closed loses its invite to a sign-out @long',
  async ({ playwright, harness }) => {
    await using browser = await playwright.chromium.launch({
      ...launchOptions,
      ignoreDefaultArgs: ['--disable-back-forward-cache'],
    });
    const context = await browser.newContext();
    const cached = await context.newPage();
    await cached.goto(`${harness}library.html?{}`);
    const id = await cached.evaluate<string>(
      'flotilla.openFromUrl(options).then((group) => (group.close(), group.id))',
    );
    expect(await cached.evaluate('location.hash')).toContain('flotilla=');
    await expect.poll(() => cached.evaluate(async () => (await navigator.locks.query()).held)).toEqual([]);
    const comeBack = await leave(cached);
    const other = await context.newPage();
    await other.goto(`${harness}library.html?{}`);
    await other.evaluate(`flotilla.signOut({ id: '${id}', discard: true })`);
    expect(await comeBack()).toBe('BackForwardCacheRestore');
    await expect.poll(() => cached.evaluate('location.hash')).toBe('');
  },
);
