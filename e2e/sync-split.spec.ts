/** A recovery that the others reject, in real browsers at a phone's width. */
import type { Page } from 'playwright/test';
import { accessibilityViolations } from './accessibility.ts';
import { expect, test } from './fixtures.ts';

const viewport = { width: 375, height: 667 };

const press = (page: Page, name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();

async function enter(page: Page, address: string, name: string): Promise<void> {
  await page.goto(address);
  await expect(page.getByRole('status')).toHaveText('All changes are saved');
  await page.evaluate((given) => club.introduce(given), name);
}

async function inspect(page: Page, name: string): Promise<void> {
  await page.screenshot({ path: test.info().outputPath(`${name}.png`) });
  expect(await page.evaluate(() => document.documentElement.scrollWidth), name).toBe(viewport.width);
  expect(await accessibilityViolations(page), name).toEqual([]);
  await page.emulateMedia({ colorScheme: 'light' });
}

test('a demoted owner who has continued alone is told, and goes back with his work @long', async ({
  browser,
  harness,
  signaling,
}) => {
  const ann = await browser.newPage({ viewport });
  const ben = await browser.newPage({ viewport });
  await enter(ann, `${harness}sync-people.html?signaling=${encodeURIComponent(signaling.url)}`, 'Ann');
  const address = ann.url();
  await enter(ben, await ann.evaluate(() => club.invite()), 'Ben');
  await expect(() => ann.evaluate(() => club.setRole('Ben', 'owner'))).toPass();
  await expect.poll(() => ben.evaluate(() => club.role())).toBe('owner');
  await ben.goto('about:blank');
  await expect(() => ann.evaluate(() => club.setRole('Ben', 'editor'))).toPass();
  await ann.goto('about:blank');

  await ben.goto(address);
  ben.on('dialog', (dialog) => void dialog.accept());
  await ben.getByRole('button', { name: /^Continue without/ }).click({ timeout: 60_000 });
  await press(ben, 'Continue, and accept the loss');
  await expect(ben.getByRole('status')).toHaveText('All changes are saved');
  await ben.evaluate(() => club.submit('Court 2 on Friday'));

  await ann.goto(address);
  await expect(ben.getByRole('status')).toContainText('separate from the shared one');
  await expect(ann.getByRole('status')).toContainText('may not know of this one');
  await inspect(ann, 'shared-side');
  await ben.getByLabel('Note').fill('Half a note');
  await inspect(ben, 'rejected-side');
  await press(ben, 'Join the shared club');
  await inspect(ben, 'question');
  await press(ben, 'Join');

  await ben.getByLabel('Court 2 on Friday').check();
  await expect(ben.getByLabel('Note')).toHaveValue('Half a note');
  expect(await ben.evaluate(() => club.role())).toBe('editor');
  await inspect(ben, 'lost-changes');
  await press(ben, 'Add to the club');
  await expect(ben.getByRole('status')).toHaveText('You have unsaved text in a field');
  await expect(ann.getByRole('status')).toHaveText('All changes are saved');
  await ann.close();
  await ben.close();
});
