/** Pages and servers of today's code refuse those of 1.0.0-rc.2 (N9, N10). No command is lost once all are updated. */
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { BrowserContext, Page } from 'playwright/test';
import { freePort } from '../scripts/shared/free-port.ts';
import { unpackModules } from '../test/released/released-package.ts';
import { expect, test } from './fixtures.ts';
import type { TextsPage, Visit } from './pages/mismatch.ts';
import { type Served, serve, serveWith } from './served.ts';

declare const texts: TextsPage;

const mustReload = /another tab or device must reload/i;
const saved = 'All changes are saved';

const addressOf = (harness: string, visit: Visit): string =>
  `${harness}mismatch.html?${encodeURIComponent(JSON.stringify(visit))}`;

/** Returns a function that loads a page in a tab, or in a new tab of a browser. */
const loaderOf =
  (harness: string, address: Visit['address']) =>
  async (where: Page | BrowserContext, build: Visit['build'], visit: Partial<Visit> = {}): Promise<Page> => {
    const page = 'newPage' in where ? await where.newPage() : where;
    await page.goto(addressOf(harness, { build, address, ...visit }));
    return page;
  };

const statusOf = (page: Page) => page.locator('#status');
const untilSaved = (page: Page): Promise<void> => expect(page.getByRole('status')).toHaveText(saved);
const add = (page: Page, text: string): Promise<null> => page.evaluate((given) => texts.add(given), text);

async function queue(page: Page, text: string): Promise<void> {
  await page.evaluate((given) => texts.submit(given), text);
  await expect.poll(() => page.evaluate(() => texts.isStored())).toBe(true);
}

async function expectAgreement(wanted: string, ...pages: Page[]): Promise<void> {
  for (const page of pages) {
    await expect(page.locator('#texts')).toHaveText(wanted);
    await expect(statusOf(page)).toHaveText(saved);
  }
}

/** Two voters of rc.2. Ben then reloads into today's code, and Ann continues alone. */
async function halfUpdated(browsers: readonly [BrowserContext, BrowserContext], load: ReturnType<typeof loaderOf>) {
  const ann = await load(browsers[0], 'rc.2');
  await untilSaved(ann);
  const visit = { invite: await ann.evaluate(() => texts.invite) };
  const ben = await load(browsers[1], 'rc.2', visit);
  await untilSaved(ben);
  await add(ben, 'both');
  await expect.poll(() => ben.evaluate(() => texts.voters())).toBe(2);
  await load(ben, 'today', visit);
  await expect(ben.getByRole('status')).toContainText(mustReload);
  await add(ann, 'old');
  await untilSaved(ann);
  return { ann, ben, visit };
}

test('a voter that has reloaded asks the other to reload, and both keep their commands', async ({
  browser,
  harness,
  signaling,
}) => {
  const load = loaderOf(harness, { signaling: signaling.url });
  await using one = await browser.newContext();
  await using other = await browser.newContext({ viewport: { width: 375, height: 400 } });
  const { ann, ben, visit } = await halfUpdated([one, other], load);
  await queue(ben, 'new');
  await expect(ben.getByRole('status')).toContainText(mustReload);
  await ben.screenshot({ path: test.info().outputPath('must-reload.png') });

  await load(ann, 'today', visit);
  await expectAgreement('both,old,new', ann, ben);
});

test('no recovery is offered while the old voter is online, whose command it would drop', async ({
  browser,
  harness,
  signaling,
}) => {
  const load = loaderOf(harness, { signaling: signaling.url });
  await using one = await browser.newContext();
  await using other = await browser.newContext();
  const { ann, ben, visit } = await halfUpdated([one, other], load);
  await expect(ben.getByRole('button')).toHaveCount(0);

  await ann.goto('about:blank');
  await expect(ben.getByRole('button', { name: /^Continue without/ })).toBeVisible();
  await load(ann, 'rc.2', visit);
  await expect(ben.getByRole('status')).toContainText(mustReload);
  await expect(ben.getByRole('button')).toHaveCount(0);

  await load(ann, 'today', visit);
  await expectAgreement('both,old', ann, ben);
});

async function stop({ server }: Served): Promise<void> {
  const exit = once(server, 'exit');
  if (server.kill('SIGTERM')) await exit;
}

test('a server that is updated first tells its operator, and newcomers say why they wait', async ({
  browser,
  harness,
  profile,
}) => {
  const port = await freePort();
  const data = ['--data', join(profile, 'data')];
  const released = unpackModules('fbf8df9a');
  let served = await serveWith([join(released, 'node/cli.js')], port, ...data);
  try {
    const load = loaderOf(harness, { server: served.address });
    await using one = await browser.newContext();
    await using other = await browser.newContext();
    const ann = await load(one, 'rc.2');
    await untilSaved(ann);
    await expect.poll(() => ann.evaluate(() => texts.isHosted())).toBe(true);
    const visit = { invite: await ann.evaluate(() => texts.invite) };
    await add(ann, 'hosted');

    await stop(served);
    served = await serve(port, ...data);
    await add(ann, 'old');
    await expect.poll(() => served.log.join()).toContain('too old, and are refused');
    const ben = await load(other, 'today', visit);
    await expect(statusOf(ben)).toContainText(mustReload);

    await load(ann, 'today', visit);
    await expectAgreement('hosted,old', ann, ben);
    await expect.poll(() => ann.evaluate(() => texts.isHosted())).toBe(true);
    await Promise.all([ann.close(), ben.close()]);
    await using third = await browser.newContext();
    await expectAgreement('hosted,old', await load(third, 'today', visit));
  } finally {
    await stop(served);
    rmSync(dirname(released), { recursive: true });
  }
});

test('a new tab takes the store from an old one, whose queued command arrives when it closes', async ({
  browserContext,
  harness,
  signaling,
}) => {
  const load = loaderOf(harness, { signaling: signaling.url });
  const old = await load(browserContext, 'rc.2');
  await untilSaved(old);
  await add(old, 'old');
  const tab = await load(browserContext, 'today', { invite: await old.evaluate(() => texts.invite) });
  await untilSaved(tab);
  await add(tab, 'new');
  await expect(statusOf(tab)).toContainText(mustReload);
  await tab.screenshot({ path: test.info().outputPath('notice.png') });

  await queue(old, 'queued');
  await old.close();
  await expectAgreement('old,new,queued', tab);
});

for (const [first, second] of [
  ['rc.2', 'today'],
  ['today', 'rc.2'],
] as const) {
  test(`a page of ${second} creates no second group in a room of ${first}`, async ({ browser, harness, signaling }) => {
    const load = loaderOf(harness, { signaling: signaling.url });
    const visit = { room: 'kitchen' };
    await using one = await browser.newContext();
    await using other = await browser.newContext();
    const ann = await load(one, first, visit);
    await untilSaved(ann);
    await add(ann, 'first');
    const ben = await load(other, second, visit);
    const [newer, older] = first === 'today' ? [ann, ben] : [ben, ann];
    // Only a page that has found the group is refused, so its search has ended.
    await expect(statusOf(newer)).toContainText(mustReload);
    await expect(ben.locator('#texts')).toBeEmpty();

    await load(older, 'today', visit);
    await untilSaved(ben);
    await add(ben, 'second');
    await expectAgreement('first,second', ann, ben);
    expect(await ben.evaluate(() => texts.id)).toBe(await ann.evaluate(() => texts.id));
  });
}
