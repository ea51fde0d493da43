/** What `openFromUrl` opens at an address without an invite, and at the link to a new group. */
import type { Page } from 'playwright/test';
import type { Group } from '../src/index.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla, Options, PageOptions } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const shown: Group<readonly string[], string | Uint8Array, number>;

const addressOf = (harness: string, given: PageOptions = {}): string =>
  `${harness}library.html?${JSON.stringify(given)}`;
const goneNotice = (page: Page) => page.getByText('the one that you last had here is gone');
const earlierButton = (page: Page) => page.getByRole('button', { name: 'Open the earlier list' });
const storedText = (page: Page): Promise<string> => page.evaluate(() => JSON.stringify([localStorage, sessionStorage]));

/** Opens the page's group with its sync status, and resolves with its id. */
async function open(page: Page, machineName?: string): Promise<string> {
  await page.waitForFunction('globalThis.flotilla');
  return page.evaluate(async (name) => {
    const apply = (state: readonly string[]) => ({ state, result: 0 });
    const machine = name === undefined ? options.machine : flotilla.defineMachine({ name, initial: [], apply });
    const group = await flotilla.openFromUrl({ ...options, machine });
    Object.assign(globalThis, { shown: group });
    const element = document.body.appendChild(document.createElement('div'));
    flotilla.showSyncStatus(flotilla.trackSync(group, { noun: 'list' }), element);
    return group.id;
  }, machineName);
}

async function visit(page: Page, address: string, machineName?: string): Promise<string> {
  await page.goto('about:blank');
  await page.goto(address);
  return open(page, machineName);
}

async function expectNoNotice(page: Page): Promise<void> {
  await expect(page.getByRole('status')).toBeVisible();
  await expect(goneNotice(page)).toBeHidden();
  await expect(earlierButton(page)).toBeHidden();
}

async function followNewLink(page: Page): Promise<void> {
  await page.evaluate(() => document.body.insertAdjacentHTML('beforeend', '<a href="#flotilla=new">New</a>'));
  await Promise.all([page.waitForEvent('load'), page.getByRole('link', { name: 'New' }).click()]);
}

test('the bare address opens the last group of its query and machine, and a link starts another', async ({
  openTab,
  harness,
}) => {
  const address = addressOf(harness);
  const page = await openTab(address);
  const first = await open(page);
  await expectNoNotice(page);
  const firstLink = page.url();
  expect(await visit(page, `${address}%20`)).not.toBe(first);
  expect(await visit(page, address, 'other')).not.toBe(first);
  expect(await visit(page, address)).toBe(first);
  await expect(page).toHaveURL(firstLink);

  await followNewLink(page);
  const second = await open(page);
  expect(second).not.toBe(first);
  await expectNoNotice(page);
  await page.reload();
  expect(await open(page)).toBe(second);
  const other = await openTab(address);
  expect(await open(other)).toBe(second);

  await test.step('the last group is the one that was opened or used last', async () => {
    expect(await visit(other, firstLink)).toBe(first);
    expect(await visit(other, address)).toBe(first);
    await page.keyboard.press('a');
    expect(await visit(other, address)).toBe(second);
  });
  expect(await page.evaluate(() => JSON.stringify(localStorage))).not.toMatch(/flotilla=|library\.html/);
});

for (const given of [{}, { member: 'tab' }] as const) {
  test(`a tracking parameter keeps the last group, and another query offers it, with ${JSON.stringify(given)}`, async ({
    openTab,
    harness,
  }) => {
    const address = addressOf(harness, given);
    const page = await openTab(address);
    const first = await open(page);
    expect(await visit(page, `${address}&utm_source=mail&fbclid=1`)).toBe(first);
    await expectNoNotice(page);

    await visit(page, `${address}&ref=ignored`);
    const second = await visit(page, `${address}&ref=news#/route`);
    expect(second).not.toBe(first);
    await Promise.all([page.waitForEvent('load'), earlierButton(page).click()]);
    expect(await open(page)).toBe(first);
    await expectNoNotice(page);
    expect(page.url()).toContain('&ref=news#/route?flotilla=');
    await Promise.all([page.waitForEvent('load'), page.goBack()]);
    expect(await open(page)).toBe(second);
    await expect(earlierButton(page)).toBeVisible();
    await page.getByRole('button', { name: 'Dismiss' }).click();
    await expectNoNotice(page);
  });
}

test('the link to a new group works while a page waits or has failed, and neither hides the last group @long', async ({
  browser,
  openTab,
  harness,
}) => {
  const address = addressOf(harness);
  await using elsewhere = await browser.newContext();
  const absent = await elsewhere.newPage();
  await visit(absent, address);
  const page = await openTab(address);
  let last = await open(page);
  for (const link of [absent.url(), absent.url().slice(0, -30)]) {
    const begin = async (): Promise<void> => {
      await page.goto('about:blank');
      await page.goto(link);
      await page.evaluate(() => flotilla.openFromUrl({ ...options, immediate: true }).then(String, String));
    };
    await begin();
    expect(await visit(page, address)).toBe(last);
    await begin();
    await followNewLink(page);
    const created = await open(page);
    expect([last, link].join()).not.toContain(created);
    last = created;
  }
});

test('the status says that the last group is gone, but not after a sign-out', async ({ openTab, harness }) => {
  const address = addressOf(harness);
  const page = await openTab(address);
  const deleted = await open(page);
  await page.evaluate(() => {
    shown.close();
    return flotilla.forgetGroup(shown.id);
  });
  expect(await page.evaluate(() => JSON.stringify(localStorage))).not.toContain(deleted);
  const successor = await visit(page, address);
  expect(successor).not.toBe(deleted);
  await expect(goneNotice(page)).toBeVisible();
  await page.reload();
  await open(page);
  await page.getByRole('button', { name: 'Dismiss' }).click();
  await expectNoNotice(page);

  await page.evaluate(() => flotilla.signOut({ id: shown.id, discard: true }));
  expect(await storedText(page)).not.toMatch(/flotilla\.address|group at/);
  expect(await visit(page, address)).not.toBe(successor);
  await expectNoNotice(page);
});

test('forgetting the user also deletes the mark of a deleted group @long', async ({ openTab, harness }) => {
  const page = await openTab(addressOf(harness));
  await open(page);
  await page.evaluate(async () => {
    shown.close();
    await flotilla.forgetGroup(shown.id);
    await flotilla.signOut({ forgetUser: true, discard: true });
  });
  await visit(page, addressOf(harness));
  await expectNoNotice(page);
});

for (const given of [{}, { member: 'tab' }, { storage: 'memory' }] as const) {
  const tag = 'storage' in given ? ' @long' : '';
  test(`tabs that open together on a first visit share one group, with ${JSON.stringify(given)}${tag}`, async ({
    openTab,
    harness,
  }) => {
    const address = addressOf(harness, given);
    const tabs = [await openTab(address), await openTab(address), await openTab(address)];
    const ids = await Promise.all(tabs.map((tab) => open(tab)));
    expect(new Set(ids).size).toBe(1);
    for (const tab of tabs) await expectNoNotice(tab);
    for (const tab of tabs) await tab.close();

    const later = await openTab(address);
    const isKept = !('storage' in given);
    expect((await open(later)) === ids[0]).toBe(isKept);
    await expect(goneNotice(later)).toBeVisible({ visible: !isKept });
  });
}

test("with `member: 'tab'`, a tab takes the closed database that has the last group @long", async ({
  openTab,
  harness,
}) => {
  const address = addressOf(harness, { member: 'tab' });
  const first = await openTab(address);
  await open(first);
  const second = await openTab(`${address}#flotilla=new`);
  const last = await open(second);
  await second.goto('about:blank');
  // The database that is closed last lacks that group.
  await first.evaluate(() => shown.close());
  await expect.poll(() => first.evaluate(() => localStorage.getItem('flotilla.closed'))).toBe('1');
  expect(await open(await openTab(address))).toBe(last);
});
