/** Saving a personal link and switching users, with a real browser's clipboard, downloads, tabs and storage. */
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';

const press = (page: Page, name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();

async function enter(page: Page, address: string, name: string): Promise<void> {
  await page.goto(address);
  await expect(page.getByRole('status')).toHaveText('All changes are saved');
  await page.evaluate((given) => club.introduce(given), name);
}

test('an owner copies, shares and downloads her link, and her phone switches to her @long', async ({
  page,
  browser,
  harness,
  signaling,
}) => {
  const shared: unknown[] = [];
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  // Chromium on Linux has no share sheet.
  await page.exposeFunction('shareSheet', (data: unknown) => void shared.push(data));
  await page.addInitScript('navigator.share = (data) => shareSheet(data)');
  await enter(page, `${harness}sync-people.html?signaling=${encodeURIComponent(signaling.url)}`, 'Ann');
  await press(page, 'Create my link');
  const link = await page.getByLabel('This is your personal link').inputValue();
  await press(page, 'Copy');
  await expect(page.getByText('Copied.')).toBeVisible();
  expect(await page.evaluate(() => navigator.clipboard.readText())).toBe(link);
  await press(page, 'Share');
  await expect.poll(() => shared).toEqual([{ url: link }]);
  const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Download')]);
  expect(readFileSync(await download.path(), 'utf8')).toContain(link);
  await press(page, 'I have saved it');
  await page.evaluate(() => club.showPanel());
  await expect(page.locator('#panel')).toContainText('only this browser knows');
  await expect(page.locator('#status')).toHaveText('All changes are saved');

  const phone = await browser.newContext();
  await enter(await phone.newPage(), await page.evaluate(() => club.invite()), 'Guest');
  await expect(page.locator('#panel')).toContainText('Your personal link is ready');
  const tab = await phone.newPage();
  await tab.goto(link);
  await press(tab, 'Use this browser as Ann');
  await press(tab, 'Switch');
  await expect(tab.locator('h1')).toHaveText(await page.locator('h1').innerText());
  await expect(tab.getByRole('status')).toHaveText('All changes are saved');
  await phone.close();
});
