/** Tests the upload of `npm run deploy` under workerd: a phone joins each page, and the documentation loads. */
import { spawnSync } from 'node:child_process';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Page, request } from 'playwright/test';
import { ensureChromium } from '../scripts/shared/chromium.ts';
import { freePort } from '../scripts/shared/free-port.ts';
import { at } from '../scripts/shared/pages.ts';
import { pathsBelow } from '../scripts/shared/paths-below.ts';
import { openWatched, type WatchedDevice } from './contacts.ts';
import { expect, test } from './fixtures.ts';
import { offlineWrangler, type RunningWrangler, startWrangler } from './wrangler-dev.ts';

const folder = at('dist/deploy');
const env = { ...process.env, ...offlineWrangler, XDG_CONFIG_HOME: join(folder, '.wrangler/home') };
let site = '';
let wrangler: RunningWrangler | undefined;

const readConfig = (): object => JSON.parse(readFileSync(join(folder, 'wrangler.json'), 'utf8')) as object;

// Unlike `ignoreHTTPSErrors`, this flag also lets the visualizer's service worker start with Wrangler's certificate.
test.use({ launchOptions: { executablePath: ensureChromium(), args: ['--ignore-certificate-errors'] } });

test.beforeAll(async () => {
  test.setTimeout(900_000);
  const dryRun = ['run', 'deploy', '--', '--dry-run', '--name', 'raft-101'];
  const { status, stdout, stderr } = spawnSync('npm', dryRun, { cwd: at(''), encoding: 'utf8', env });
  expect(status, stdout + stderr).toBe(0);

  const uploaded = { ...readConfig(), main: 'upload/worker.js', build: undefined, no_bundle: true };
  writeFileSync(join(folder, 'uploaded.json'), JSON.stringify(uploaded));
  const port = String(await freePort());
  // The pages offer no QR code at a local name, or without HTTPS.
  site = `https://pages.test:${port}/`;
  wrangler = await startWrangler(folder, env, [
    '--config',
    'uploaded.json',
    '--local-protocol',
    'https',
    '--port',
    port,
  ]);
  const client = await request.newContext({ ignoreHTTPSErrors: true });
  const isReady = async (): Promise<boolean> =>
    (await client.get(`https://127.0.0.1:${port}/ice-servers`).catch(() => null))?.ok() === true;
  await expect.poll(isReady, { message: 'the Worker responds', timeout: 120_000 }).toBe(true);
  await client.dispose();
});

test.afterAll(() => wrangler?.stop());

test.afterEach(async ({ browser }) => {
  for (const context of browser.contexts()) await context.close();
});

/** Returns the link that a page offers as a QR code. */
async function scan(page: Page): Promise<string> {
  await expect(page.getByRole('img', { name: /link/i })).toBeVisible();
  return page.getByLabel('Link', { exact: true }).inputValue();
}

/** Expects that every connection had the Worker's list, and that nothing else left the site. */
function expectOnlyTheWorker(...devices: readonly WatchedDevice[]): void {
  for (const { hosts, iceServers } of devices) {
    expect([...iceServers]).toEqual(['stun:stun.cloudflare.com:3478']);
    expect([...hosts]).toEqual([new URL(site).host]);
  }
}

test("the upload has the chosen name, and is within the free plan's limits on files @long", () => {
  expect(readConfig()).toMatchObject({ name: 'raft-101' });
  const sizes = pathsBelow(join(folder, 'site')).map((name) => statSync(join(folder, 'site', name)).size);
  expect(sizes.length).toBeLessThan(20_000);
  expect(Math.max(...sizes)).toBeLessThan(25 * 2 ** 20);
});

test('a phone joins the published lecture @long', async ({ browser }) => {
  const laptop = await openWatched(browser, `${site}lecture/`);
  await laptop.page.getByRole('button', { name: 'Start' }).click();
  const phone = await openWatched(browser, await scan(laptop.page));
  await expect(laptop.page.locator('#done')).toHaveText('1 joined');
  await expect(laptop.page.getByText('same network')).toHaveCount(0);
  expectOnlyTheWorker(laptop, phone);
});

test('a phone joins the members in the frames of the published live view @long', async ({ browser }) => {
  const laptop = await openWatched(browser, `${site}live/`);
  await laptop.page.getByRole('button', { name: 'Invite a phone' }).click();
  const phone = await openWatched(browser, await scan(laptop.page));
  await phone.page.getByLabel('Command').fill('set color teal');
  await phone.page.getByLabel('Command').press('Enter');
  await expect(laptop.page.locator('.state tr', { hasText: 'color' })).toContainText('teal');
  expectOnlyTheWorker(laptop, phone);
});

test("the published landing page's story offers a phone, which gets the boats @long", async ({ browser }) => {
  const laptop = await openWatched(browser, site);
  const prompt = laptop.page.locator('.prompt');
  for (const name of [/Add a boat/, /Claim/, /Cut off/, /Reconnect/, /Close the/, /Reopen/, /Add your phone/]) {
    await prompt.getByRole('button', { name }).click();
  }
  const phone = await openWatched(browser, await scan(laptop.page));
  await expect(phone.page.getByRole('button', { name: /boat$/ }).nth(2)).toBeVisible();
  expectOnlyTheWorker(laptop, phone);
});

test('a phone controls the published visualizer @long', async ({ browser }) => {
  const laptop = await openWatched(browser, `${site}lab/`);
  await laptop.page.getByRole('button', { name: 'More', exact: true }).click();
  await laptop.page.getByRole('menuitem', { name: 'Remote control' }).click();
  const phone = await openWatched(browser, await scan(laptop.page));
  await expect(phone.page.getByRole('button', { name: 'Next' })).toBeVisible();
  expectOnlyTheWorker(laptop, phone);
});

test('a phone joins a published example application @long', async ({ browser }) => {
  const laptop = await openWatched(browser, `${site}board/`);
  await laptop.page.getByRole('button', { name: 'Share' }).click();
  const phone = await openWatched(browser, await scan(laptop.page));
  await phone.page.getByLabel('New card in To do').fill('Read section 5');
  await phone.page.getByLabel('New card in To do').press('Enter');
  await expect(laptop.page.getByText('Read section 5').first()).toBeAttached();
  expectOnlyTheWorker(laptop, phone);
});

test('the published documentation loads, although Cloudflare removes `.html` from addresses @long', async ({
  browser,
}) => {
  const { page } = await openWatched(browser, `${site}docs`);
  const wrong: string[] = [];
  page.on('pageerror', ({ message }) => wrong.push(message));
  page.on('response', (response) => {
    if (response.status() >= 400 && !response.request().isNavigationRequest()) wrong.push(response.url());
  });
  const open = async (path: string, status: number, heading: RegExp): Promise<void> => {
    expect((await page.goto(site + path))?.status(), path).toBe(status);
    // The switch gets its name when the page has been hydrated.
    await expect(page.getByRole('switch', { name: 'Switch to' })).toBeVisible();
    await expect(page.getByRole('heading', { level: 1 })).toHaveText(heading);
  };
  await open('docs/teaching/visualizer.html#publish-the-site', 200, /Teaching Raft/);
  await expect(page.locator('#publish-the-site')).toBeInViewport();
  // The page's earlier address leads there too.
  await page.goto(`${site}docs/teaching.html#grade-traces`);
  await expect(page).toHaveURL(/\/docs\/teaching\/visualizer(\.html)?#grade-traces$/);
  await open('docs/guides/signaling-worker', 200, /Signaling on Cloudflare/);
  // This page has the name of a folder.
  await open('docs/examples.html', 200, /Examples/);
  await open('docs/guides/no/such-page.html', 404, /not found/i);
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('searchbox').fill('createGroup');
  await page.getByRole('option', { name: 'flotilla > Calls and classes > createGroup' }).click();
  await expect(page).toHaveURL(`${site}docs/reference/flotilla.html#creategroup`);

  expect((await page.goto(`${site}no/such-page`))?.status()).toBe(404);
  await page.getByRole('link', { name: 'documentation' }).click();
  await expect(page).toHaveURL(`${site}docs/`);
  expect(wrong).toEqual([]);
});
