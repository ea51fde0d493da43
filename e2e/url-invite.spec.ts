/** `openFromUrl` and what users do with the address bar. */
import type { Page } from 'playwright/test';
import { freePort } from '../scripts/shared/free-port.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla, Options } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;

const open = (page: Page): Promise<string> => page.evaluate(async () => (await flotilla.openFromUrl(options)).id);

test('the README example follows a pasted link, Back, and a link to a heading', async ({ openTab, demo }) => {
  const friend = await openTab(`${demo}hello.html`);
  await expect(friend.locator('output')).toHaveText('0');
  await friend.getByRole('button').click();
  const page = await openTab(`${demo}hello.html`);
  const count = page.locator('output');
  await expect(count).toHaveText('0');

  await page.goto(friend.url());
  await expect(count).toHaveText('1');
  await page.evaluate(() => (location.hash = 'help'));
  await expect(page).toHaveURL(friend.url().replace('#', '#help?'));
  await page.reload();
  await expect(count).toHaveText('1');
  await page.evaluate(() => history.go(-2));
  await expect(count).toHaveText('0');
  await page.goBack();
  await expect(page).toHaveURL('about:blank');
});

test('openFromUrl shares the fragment and the history with a router', async ({ page, harness }) => {
  const address = `${harness}library.html?{}`;
  await page.goto(`${address}#/board?sort=name`);
  await page.evaluate(() => history.replaceState({ position: 7 }, ''));
  const [id, concurrent] = await Promise.all([open(page), open(page)]);
  expect(concurrent).toBe(id);
  await expect(page).toHaveURL(/#\/board\?sort=name&flotilla=2\./);
  expect(await page.evaluate(() => history.state as unknown)).toEqual({ position: 7 });
  await page.evaluate(() => history.pushState(null, '', '#/settings#theme'));
  await expect(page).toHaveURL(/#\/settings\?flotilla=2\.[\w.-]+#theme$/);

  await test.step('a reload finds the group before its invite is back', async () => {
    const loaded = page.waitForEvent('load');
    await page.evaluate(() => {
      history.pushState(null, '', '#/help');
      history.replaceState = () => undefined;
      location.reload();
    });
    await loaded;
    await expect(page).toHaveURL(/#\/help$/);
    expect(await open(page)).toBe(id);
  });

  await page.goto(address);
  expect(await open(page)).not.toBe(id);
});

test('an old link finds its group after the signaling server has moved, beside an old tab @long', async ({
  browser,
  context,
  harness,
  signaling,
}) => {
  const move = { from: `ws://127.0.0.1:${await freePort()}`, to: signaling.url };
  const old = await context.newPage();
  await old.goto(`${harness}library.html?{}`);
  await old.evaluate(
    async ({ from }) => (await flotilla.openFromUrl({ ...options, signaling: from })).propose('a'),
    move,
  );
  await using elsewhere = await browser.newContext();
  for (const page of [await context.newPage(), await elsewhere.newPage()]) {
    await page.goto(old.url());
    const state = await page.evaluate(
      async (movedSignaling) => (await flotilla.openFromUrl({ ...options, movedSignaling })).state,
      move,
    );
    expect(state).toEqual(['a']);
  }
});
