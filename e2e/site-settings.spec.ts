/** Tests that need a full Chromium instead of the headless shell: the back-forward cache and site settings. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ensureChromium, openBrowser } from '../scripts/shared/chromium.ts';
import { expect, test } from './fixtures.ts';
import { reopen } from './library.ts';
import type { Flotilla, Options, Refusal } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const refusal: Refusal;

test.use({ launchOptions: { executablePath: ensureChromium('full') } });

test("with `member: 'tab'`, a page in the back-forward cache releases its store, and its group stays closed @long", async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 1, isolation: 'none', ...lists({ member: 'tab' }) });
  const [first] = group.members;
  const { page } = first;
  await first.propose('before');
  const slot = (): string | null => sessionStorage.getItem('flotilla.slot');
  const number = await page.evaluate(slot);
  // Uses the protocol directly, since Playwright does not support pages that come back from the cache.
  const session = await page.context().newCDPSession(page);
  await session.send('Page.enable');
  const navigations: string[] = [];
  session.on('Page.frameNavigated', ({ type }) => navigations.push(type));
  await session.send('Page.navigate', { url: new URL('links.html', page.url()).href });
  await expect.poll(() => navigations).toEqual(['Navigation']);

  const next = await group.join({ enter: reopen });
  expect(await next.page.evaluate(slot)).toBe(number);
  await expect.poll(() => next.state()).toEqual(['before']);

  const { currentIndex, entries } = await session.send('Page.getNavigationHistory');
  await session.send('Page.navigateToHistoryEntry', { entryId: entries[currentIndex - 1]?.id ?? 0 });
  await expect.poll(() => navigations).toEqual(['Navigation', 'BackForwardCacheRestore']);
  const expression = `group.propose('too late').catch(refusal)`;
  const late = await session.send('Runtime.evaluate', { expression, awaitPromise: true });
  expect(late.result.value).toBe('CLOSED not-done');
  expect(await next.propose('after')).toBe(2);
});

test('a user who has blocked site data gets a clear message, not a browser error', async ({ profile, lists }) => {
  const blocked = 2;
  mkdirSync(join(profile, 'Default'));
  const preferences = { profile: { default_content_setting_values: { cookies: blocked } } };
  writeFileSync(join(profile, 'Default/Preferences'), JSON.stringify(preferences));
  const context = await openBrowser(profile, { kind: 'full' });
  try {
    const page = await context.newPage();
    await page.goto(lists().url);
    const refused = page.evaluate(() =>
      flotilla.createGroup(options).then(
        () => 'created',
        (error: unknown) => refusal(error) + String(error),
      ),
    );
    expect(await refused).toMatch(/^NOT_SUPPORTED.*site data is blocked/);
  } finally {
    await context.close();
  }
});
