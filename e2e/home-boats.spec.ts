/** The landing page keeps its boats beside other pages, and explains every boat that appears or disappears. */
import type { Page } from 'playwright/test';
import { cablesOf } from '../demo/home/cables.ts';
import { expect, test } from './fixtures.ts';
import { expectBoats, expectScore, frameOf, memberIds, names } from './landing-story.ts';

const press = (page: Page, name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();
const expectReady = (page: Page): Promise<void> =>
  expect(page.getByRole('button', { name: 'Add a boat' })).toBeVisible();
const expectLive = (page: Page): Promise<void> => expect(page.locator('[data-role="follower"]')).toHaveCount(2);

async function addBoat(page: Page): Promise<void> {
  await press(page, 'Add a boat');
  await expectScore(page, 1);
}

/** Closes those of the seas that are open, all at once. */
const closeSeas = (page: Page, seas: readonly string[]): Promise<void> =>
  page.evaluate((all) => {
    for (const sea of all) document.querySelector<HTMLElement>(`[aria-label="Close ${sea}"]`)?.click();
  }, seas);

const databases = (page: Page): Promise<string[]> =>
  page.evaluate(async () => (await indexedDB.databases()).map(({ name = '' }) => name));

const deleteDatabases = (page: Page): Promise<void> =>
  page.evaluate(async () => {
    for (const { name = '' } of await indexedDB.databases()) {
      await new Promise((resolve) => (indexedDB.deleteDatabase(name).onsuccess = resolve));
    }
  });

test('keeps its boats beside the live view, and tells a second tab that its cluster is separate @long', async ({
  openTab,
  demo,
}) => {
  const first = await openTab(demo);
  await addBoat(first);
  const ids = await memberIds(first);
  await first.close();
  const live = await openTab(`${demo}live/`);
  await expectLive(live);
  const page = await openTab(demo);
  await expectBoats(page, 3);
  await expectReady(page);
  expect(await memberIds(page)).toEqual(ids);
  await expectScore(page, 1);
  await expect(page.locator('.origin')).toBeEmpty();
  await live.close();
  const second = await openTab(demo);
  await expect(second.locator('.origin')).toHaveText(/^Each tab of this page runs a separate cluster/);
});

test('announces each reset, and counts the boats that the browser deleted as lost @long', async ({ openTab, demo }) => {
  const page = await openTab(demo);
  const origin = page.locator('.origin');
  const lost = page.locator('#score dd').last();
  await addBoat(page);
  await page.goto(`${demo}lab/`);
  await deleteDatabases(page);
  await page.goto(demo);
  await expectReady(page);
  await page.reload();
  await expectReady(page);
  await expect(origin).toHaveText(/the browser deleted the stores.*That lost 1 acknowledged boat\./);
  await expectScore(page, 1, 1);

  await press(page, 'Start over');
  await expect(origin).toHaveText(/^You started over/);
  await addBoat(page);
  await expect.poll(() => databases(page)).toHaveLength(3);

  await test.step('site data is cleared under the open page', async () => {
    const session = await page.context().newCDPSession(page);
    const clear = (): Promise<unknown> =>
      session.send('Storage.clearDataForOrigin', { origin: new URL(demo).origin, storageTypes: 'all' });
    await clear();
    // A member that has written since has stopped by itself.
    await closeSeas(page, names);
    await page.getByRole('button', { name: /^(Try again|Bring all back)$/ }).click();
    await expect(origin).toContainText('This cluster is new');
    await expectReady(page);
    await expect(lost).not.toHaveText('0');
    await clear();
    await page.evaluate(() => sessionStorage.clear());
    await page.reload();
    await expect(origin).toHaveText(/did not keep the earlier one.*Any boats that you had added are lost/);
    await expectReady(page);
    await expect(lost).toHaveText('?');
  });
});

test('members that fail to open are no reason to delete the cluster @long', async ({ openTab, demo }) => {
  const page = await openTab(demo);
  await addBoat(page);
  await page.addInitScript(() => {
    if (self === top || sessionStorage.getItem('storage works') !== null) return;
    indexedDB.open = () => {
      throw new DOMException('no access', 'UnknownError');
    };
    // The frames report this failure themselves.
    addEventListener('error', (event) => event.preventDefault());
  });
  await page.reload();
  await expect(page.locator('.sea[data-role="closed"]')).toHaveCount(3);
  await expect(page.locator('#score dd').last()).toHaveText('?');
  await page.evaluate(() => sessionStorage.setItem('storage works', 'yes'));
  await press(page, 'Try again');
  await expectBoats(page, 3);
  await expect(page.locator('.origin')).toBeEmpty();
});

test('reopens a cluster that 0.6.0 saved, and leaves it alone while another tab has its store @long', async ({
  openTab,
  demo,
}) => {
  // In 0.6.0, frames had no database of their own, and the saved cluster named none.
  const old = await openTab('about:blank');
  await old.addInitScript(() => {
    const address = new URL(location.href);
    address.searchParams.delete('store');
    history.replaceState(null, '', address);
    // A new tab does not try these databases first.
    if (self !== top) sessionStorage.setItem(`flotilla.slot.${window.name}`, String(window.name.charCodeAt(7)));
  });
  await old.goto(demo);
  await addBoat(old);
  const ids = await memberIds(old);
  expect(await databases(old)).toEqual(['flotilla-65', 'flotilla-66', 'flotilla-67']);
  await old.evaluate((key) => {
    const saved = JSON.parse(localStorage.getItem(key) ?? '') as object;
    localStorage.setItem(key, JSON.stringify({ ...saved, stores: undefined }));
    localStorage.removeItem(Object.keys(localStorage).find((each) => each.includes('journal')) ?? '');
  }, 'flotilla demo cluster boats 1');

  // Opened by itself, the example is a `member: 'tab'`.
  await old.evaluate(() => sessionStorage.setItem('flotilla.slot', '65'));
  await old.goto(`${demo}live-example/`);
  await expect(old.getByRole('button', { name: 'Place 2, boat' })).toBeVisible();
  const beside = await openTab(demo);
  await expect(beside.locator('.origin')).toHaveText(/^Each tab of this page runs a separate cluster/);
  await Promise.all([old.close(), beside.close()]);

  const page = await openTab(demo);
  await expectReady(page);
  expect(await memberIds(page)).toEqual(ids);
  await expectBoats(page, 3);
  await expectScore(page, 1);
  await expect(page.locator('.latest-note')).toContainText('Boat 5 was added in an earlier visit');
});

test('explains boats that are refused, or pending when their sea closes or the page reloads @long', async ({
  openTab,
  demo,
}) => {
  const page = await openTab(demo);
  const latest = page.locator('.latest-note');
  const journal = page.getByRole('region', { name: 'What happened to each boat' });
  const launch = (sea: string, place: number): Promise<void> =>
    frameOf(page, sea)
      .getByRole('button', { name: `Place ${place},` })
      .click();
  await expectReady(page);
  await expect(latest).toContainText('initial state');
  await launch('B', 2);
  await expect(latest).toContainText('B’s boat 2 was refused');

  // With both followers closed, only the leader's log has the boat, and only the leader can win again.
  const leader = (await page.locator('.sea[data-role="leader"]').getAttribute('data-name')) ?? '';
  const [one = '', other = ''] = names.filter((name) => name !== leader);
  await closeSeas(page, [one, other]);
  await launch(leader, 7);
  await expect(latest).toContainText('Boat 7 is dashed');
  await expect(page.getByRole('list', { name: `Log of ${leader}` })).toContainText('Boat 7, not known to be committed');
  await press(page, `Close ${leader}`);
  await expect(latest).toContainText(`Boat 7 was not acknowledged before ${leader} stopped`);
  await press(page, `Reopen ${leader}`);
  await press(page, `Reopen ${one}`);
  await expect(latest).toContainText('Boat 7 was committed after all');

  await launch(one, 7);
  await expect(latest).toContainText('boat 7 was refused');
  await press(page, `Close ${one}`);
  await launch(leader, 8);
  await page.reload();
  await expect(journal).toContainText(/Boat 8 was (not acknowledged|committed after all)/);
  await expect(journal).toContainText('B’s boat 2 was refused');
});

test('explains a boat that a cut-off sea gives up, without saying that the sea stopped @long', async ({
  openTab,
  demo,
}) => {
  const page = await openTab(demo);
  await expectReady(page);
  const sea = (await page.locator('.sea[data-role="follower"]').first().getAttribute('data-name')) ?? '';
  for (const cable of cablesOf(sea)) await page.locator(`[data-cable="${cable}"]`).click();
  // Once the sea has missed its leader, it has nobody to send a boat to.
  await expect(page.locator(`.sea[data-name="${sea}"]`)).toHaveAttribute('data-role', /candidate/);
  await frameOf(page, sea).getByRole('button', { name: 'Place 7,' }).click();
  await expect(page.locator('.latest-note')).toContainText(`${sea} could not hand it to a leader`);
});
