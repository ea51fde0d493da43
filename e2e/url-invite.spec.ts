/** `openFromUrl` and what users do with the address bar. */
import { basename } from 'node:path';
import { build } from 'esbuild';
import type { Page } from 'playwright/test';
import { freePort } from '../scripts/shared/free-port.ts';
import { at } from '../scripts/shared/pages.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla, Options } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;

const open = (page: Page): Promise<string> => page.evaluate(async () => (await flotilla.openFromUrl(options)).id);

test('the README example follows a pasted link, Back, and a link to a heading', async ({ openTab, demo }) => {
  const friend = await openTab(`${demo}hello.html`);
  await friend.getByRole('button', { name: 'A1' }).click();
  const page = await openTab(`${demo}hello.html#flotilla=new`);
  const taken = page.locator('output');
  await page.getByRole('button', { name: 'A2' }).click();
  await expect(taken).toHaveText('A2');

  await page.goto(friend.url());
  await expect(taken).toHaveText('A1');
  await page.evaluate(() => (location.hash = 'help'));
  await expect(page).toHaveURL(friend.url().replace('#', '#help?'));
  await page.reload();
  await expect(taken).toHaveText('A1');
  await page.evaluate(() => history.go(-2));
  await expect(taken).toHaveText('A2');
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

  await page.goto('about:blank');
  await page.goto(`${address}#/board?flotilla=new&sort=name`);
  expect(await open(page)).not.toBe(id);
  await expect(page).toHaveURL(/#\/board\?flotilla=2\.[\w.-]+&sort=name$/);
});

test('a shared link to a heading scrolls there, also if the page renders it later', async ({ page, harness }) => {
  await page.goto(`${harness}library.html?{}#règles`);
  await open(page);
  const link = page.url();
  await page.goto('about:blank');
  await page.goto(link);
  await open(page);
  await page.evaluate(() => (document.body.innerHTML = '<p style="height: 3000px"></p><h2 id="règles">Rules</h2>'));
  await expect(page.getByRole('heading')).toBeInViewport();
});

test('the invite waits for a navigation that a router has intercepted', async ({ page, harness }) => {
  await page.goto(`${harness}library.html?{}`);
  await page.evaluate(`{
    const handler = () => flotilla.openFromUrl(options);
    navigation.addEventListener('navigate', (event) => event.intercept({ handler }), { once: true });
    navigation.navigate('#/board', { state: 7 }).finished;
  }`);
  await expect(page).toHaveURL(/#\/board\?flotilla=/);
  expect(await page.evaluate('navigation.currentEntry.getState()')).toBe(7);
});

for (const origin of ['the same', 'another']) {
  test(`a frame in a page of ${origin} origin keeps its group until a link to a new one @long`, async ({
    page,
    harness,
  }) => {
    const address = `${harness}library.html?{}`;
    const openInFrame = async (navigate: () => Promise<unknown>): Promise<string> => {
      const [frame] = await Promise.all([page.waitForEvent('framenavigated'), navigate()]);
      await frame.waitForFunction('globalThis.flotilla');
      return frame.evaluate(async () => (await flotilla.openFromUrl(options)).id);
    };
    const embed = () => page.evaluate((src) => (document.body.innerHTML = `<iframe src="${src}"></iframe>`), address);
    await page.goto(origin === 'another' ? address.replace('//', '//outer.') : `${address}%20`);
    const id = await openInFrame(embed);
    await page.reload();
    expect(await openInFrame(embed)).toBe(id);
    const followLink = async () => page.frames()[1]?.evaluate((bare) => location.assign(bare), address);
    expect(await openInFrame(followLink)).toBe(id);
    await page.frames()[1]?.goto('about:blank');
    expect(await openInFrame(async () => page.frames()[1]?.goto(`${address}#flotilla=new`))).not.toBe(id);
  });
}

test('a route finds the open group at once, also after a call that was aborted', async ({ page, harness }) => {
  await page.goto(`${harness}library.html?{}#/board`);
  const id = await open(page);
  const inRoute = await page.evaluate(async () => {
    await flotilla.openFromUrl({ ...options, signal: AbortSignal.abort() }).catch(() => undefined);
    history.pushState(null, '', '#/settings');
    return (await flotilla.openFromUrl(options)).id;
  });
  expect(inRoute).toBe(id);
});

test('a pasted link opens its group although a router redirects it', async ({ page, harness }) => {
  const address = `${harness}library.html?{}`;
  await page.goto(address);
  await open(page);
  const other = await page.evaluate(async () => {
    addEventListener('popstate', () => history.replaceState(null, '', '#/'));
    const { id, invite } = await flotilla.createGroup(options);
    return { id, invite };
  });
  const loaded = page.waitForEvent('load');
  await page.evaluate(({ invite }) => location.assign(invite), other);
  await loaded;
  expect(await open(page)).toBe(other.id);
});

test('useOpenGroup keeps one group across a reload and routes in StrictMode, and reports a sign-out @long', async ({
  page,
}) => {
  // StrictMode repeats effects only in a development build.
  const { outputFiles } = await build({
    entryPoints: [at('e2e/pages/url-hook.tsx')],
    bundle: true,
    splitting: true,
    outdir: 'bundle',
    write: false,
    format: 'esm',
    jsx: 'automatic',
    external: ['simple-peer'],
    define: { 'process.env.NODE_ENV': '"development"' },
  });
  const requests: string[] = [];
  await page.route('http://127.0.0.1/**', (route) => {
    const request = route.request();
    requests.push(JSON.stringify([request.url(), request.headers()]));
    const script = outputFiles.find(({ path }) => basename(path) === basename(request.url()));
    return request.isNavigationRequest()
      ? route.fulfill({ contentType: 'text/html', body: '<body><script type="module" src="/url-hook.js"></script>' })
      : route.fulfill({ contentType: 'text/javascript', body: script?.text ?? '' });
  });
  await page.goto('http://127.0.0.1/');
  const output = page.locator('output');
  await page.getByRole('button', { name: 'Add' }).click();
  await expect(output).toHaveText('first: note');

  const loaded = page.waitForEvent('load');
  await page.evaluate(() => {
    history.replaceState = () => undefined;
    location.hash = 'help';
    location.reload();
  });
  await loaded;
  await expect(output).toHaveText('first: note');
  await page.getByRole('button', { name: 'Next' }).click();
  await expect(output).toHaveText('second: note');

  await page.getByRole('button', { name: 'Sign out' }).click();
  await expect(output).toHaveText('SIGNED_OUT');
  await page.getByRole('button', { name: 'New group' }).click();
  await expect(output).toHaveText('second:');
  expect(requests.join()).not.toContain('flotilla=');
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
