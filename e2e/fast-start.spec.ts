/** The early socket and the shell of `fastStart()`, in the starter under a strict Content Security Policy. */
import type { Page, WebSocket as PageSocket } from 'playwright/test';
import type { Plugin } from 'vite';
import { signOutName } from '../src/browser/recent-sign-outs.ts';
import { fastStart } from '../src/vite/index.ts';
import { expect } from './fixtures.ts';
import { add, button, cards, linkOf, starterTest } from './starter.ts';

const strictPolicy: Plugin = {
  name: 'strict-policy',
  config: () => ({ preview: { headers: { 'content-security-policy': "default-src 'self'" } } }),
};

const plugins = fastStart({ url: '/signaling', iceServers: '/ice-servers' });

const test = starterTest(strictPolicy, ...plugins).extend<{ link: string; sockets: PageSocket[] }>({
  async link({ visit }, use) {
    const ann = await visit('Ann');
    await add(ann, 'To do', 'Sail');
    await use(await linkOf(ann));
  },
  async sockets({ page }, use) {
    const sockets: PageSocket[] = [];
    page.on('websocket', (socket) => sockets.push(socket));
    await use(sockets);
  },
});

const pageScript = '**/assets/index-*.js';
const showsBoard = (page: Page): Promise<void> => expect(cards(page, 'To do')).toHaveText(['Sail']);
const areOpen = (sockets: readonly PageSocket[]): boolean[] => sockets.map((socket) => !socket.isClosed());

/** Opens the link, but holds these files back until the returned function is called. */
async function openWithout(page: Page, link: string, files: string): Promise<() => void> {
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  await page.route(files, (route) => released.then(() => route.continue()));
  await page.goto(link, { waitUntil: 'commit' });
  return release;
}

const early = "globalThis[Symbol.for('flotilla.early-socket')]";

async function openUntilWelcome(page: Page, link: string): Promise<() => void> {
  const release = await openWithout(page, link, pageScript);
  await expect.poll(() => page.evaluate(`${early}?.events.length`)).toBe(1);
  return release;
}

test('a newcomer joins through the socket that was dialed before the script @long', async ({ page, link, sockets }) => {
  const release = await openUntilWelcome(page, link);
  await expect(page.getByText('Opening…')).toBeVisible();
  release();
  await showsBoard(page);
  expect(areOpen(sockets)).toEqual([true]);
  expect(JSON.stringify(await page.evaluate(() => indexedDB.databases()))).not.toContain('warm-up');
});

for (const [cause, script] of Object.entries({
  'it has closed': `${early}.socket.close()`,
  'the page was left': "dispatchEvent(new PageTransitionEvent('pagehide', { persisted: true }))",
  'the network was lost': "dispatchEvent(new Event('offline'))",
  'a user has signed out': `new BroadcastChannel('${signOutName}').postMessage({ kind: 'check' })`,
})) {
  test(`the library replaces the early socket if ${cause} @long`, async ({ page, link, sockets }) => {
    const release = await openUntilWelcome(page, link);
    expect(await page.evaluate(`${early}.socket.readyState`)).toBe(1);
    await page.evaluate(script);
    release();
    await showsBoard(page);
    await expect.poll(() => areOpen(sockets)).toEqual([false, true]);
  });
}

test('an early socket to another address is closed @long', async ({ page, link, sockets }) => {
  await page.route('**/early-start-*.js', async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, body: `document.currentScript.dataset.url += '?other';${await response.text()}` });
  });
  (await openUntilWelcome(page, link))();
  await showsBoard(page);
  await expect.poll(() => areOpen(sockets)).toEqual([false, true]);
});

test('an early script that comes late does not dial @long', async ({ page, link, sockets }) => {
  const release = await openWithout(page, link, '**/early-start-*.js');
  await showsBoard(page);
  await page.evaluate("history.replaceState(null, '', '#fragment')");
  release();
  await page.waitForLoadState('load');
  expect(await page.evaluate(early)).toBeNull();
  expect(sockets).toHaveLength(1);
});

test('an unused socket closes, and a visit without a fragment has none @long', async ({ page, link, sockets }) => {
  await page.clock.install();
  await page.goto(new URL('/#top', link).href);
  await expect.poll(() => areOpen(sockets)).toEqual([true]);
  await page.clock.fastForward(30_000);
  await expect.poll(() => areOpen(sockets)).toEqual([false]);
  await page.goto(new URL('/', link).href);
  await expect(button(page, 'New board')).toBeVisible();
  expect(sockets).toHaveLength(1);
});

test('the shell says that the script is late, missing or switched off @long', async ({ page, link, browser }) => {
  const says = (tab: Page, text: RegExp): Promise<void> =>
    expect.poll(async () => (await tab.locator('body').innerText()).trim()).toMatch(text);
  await page.route(pageScript, (route) => route.abort());
  await page.goto(link);
  await says(page, /^Opening…$/);
  await says(page, /^This page has not loaded yet.*$/);
  await page.route('**/assets/*', (route) => route.abort());
  await page.reload();
  await says(page, /^This page has not loaded yet.*$/);

  const withoutScripts = await browser.newPage({ javaScriptEnabled: false });
  await withoutScripts.goto(link);
  await says(withoutScripts, /^This page needs JavaScript.*$/);
  await withoutScripts.close();
});
