/** The README's first example works exactly as it is printed. */
import type { Page } from 'playwright/test';
import { readmeExample } from './example.ts';
import { expect, test } from './fixtures.ts';

const count = (page: Page) => page.locator('output');

test('the README example is short, narrow, and works as printed @smoke', async ({ openTab, demo }) => {
  const lines = readmeExample().trim().split('\n');
  expect(lines.length).toBeLessThanOrEqual(25);
  expect(lines.filter((line) => line.length > 80)).toEqual([]);

  const first = await openTab(`${demo}hello.html`);
  await expect(first).toHaveURL(/#flotilla=/);
  await expect(count(first)).toHaveText('0');
  const button = (page: Page) => page.getByRole('button', { name: '+1' });
  await button(first).click();

  const opened = first.context().waitForEvent('page');
  await first.getByRole('link', { name: 'open another tab' }).click();
  const second = await opened;
  const third = await openTab(first.url());
  for (const page of [first, second, third]) await expect(count(page)).toHaveText('1');

  await button(second).click();
  await button(third).click();
  for (const page of [first, second, third]) await expect(count(page)).toHaveText('3');

  await first.close();
  await button(second).click();
  await expect(count(third)).toHaveText('4');
  await third.reload();
  await expect(count(third)).toHaveText('4');
  await button(third).click();
  await expect(count(second)).toHaveText('5');
});

test('the README example shows why it waits, and that a link is truncated @long', async ({ page, openTab, demo }) => {
  const creator = await openTab(`${demo}hello.html`);
  await expect(creator).toHaveURL(/#flotilla=/);
  // `page` is in another browser, which cannot reach the creator.
  await page.goto(creator.url());
  await expect(count(page)).toContainText('only works while the page is open in another tab');
  await page.goto('about:blank');
  await page.goto(creator.url().slice(0, -9));
  await expect(count(page)).toContainText('This invite link is not valid.');
});
