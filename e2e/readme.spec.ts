/** The README's first example works exactly as it is printed. */
import type { Page } from 'playwright/test';
import { readmeExample } from './example.ts';
import { expect, test } from './fixtures.ts';

const taken = (page: Page) => page.locator('output');
const syncStatus = (page: Page) => page.locator('body > div');
const take = (page: Page, seat: string) => page.getByRole('button', { name: seat, exact: true }).click();

test('the README example is short, narrow, and refuses a seat that is taken @smoke', async ({ openTab, demo }) => {
  const lines = readmeExample().trim().split('\n');
  expect(lines.length).toBeLessThanOrEqual(40);
  expect(lines.filter((line) => line.length > 80)).toEqual([]);

  const first = await openTab(`${demo}hello.html`);
  await expect(first).toHaveURL(/#flotilla=/);
  await take(first, 'A1');

  const opened = first.context().waitForEvent('page');
  await first.getByRole('link', { name: 'Open another tab' }).click();
  const second = await opened;
  const third = await openTab(first.url());
  for (const page of [first, second, third]) await expect(taken(page)).toHaveText('A1');

  await take(second, 'A1');
  await expect(syncStatus(second)).toContainText('Seat A1 is taken.');
  await take(third, 'A2');
  for (const page of [first, second, third]) await expect(taken(page)).toHaveText('A1, A2');

  await first.close();
  await take(second, 'A3');
  await expect(taken(third)).toHaveText('A1, A2, A3');
  await third.reload();
  await expect(taken(third)).toHaveText('A1, A2, A3');
  await expect(syncStatus(third)).toContainText('All changes are saved');

  await third.getByRole('link', { name: 'Start over' }).click();
  await expect(taken(third)).toBeEmpty();
  await take(third, 'A2');
  await expect(taken(third)).toHaveText('A2');
});

test('the README example keeps waiting changes across a reload, and shows the one that came too late', async ({
  page: ben,
  openTab,
  demo,
  signaling,
}) => {
  // Only this first visit differs from the README. Its invite names the server for all later ones.
  const ann = await openTab(`${demo}hello-signaling.html?signaling=${encodeURIComponent(signaling.url)}`);
  await take(ann, 'A1');
  const link = `${demo}hello.html${new URL(ann.url()).hash}`;
  await ben.goto(link);
  await expect(taken(ben)).toHaveText('A1');
  await ben.goto('about:blank');
  await take(ann, 'A2');
  await expect(taken(ann)).toHaveText('A1, A2');
  await ann.goto('about:blank');

  await ben.goto(link);
  await take(ben, 'A2');
  await take(ben, 'A3');
  await expect(syncStatus(ben)).toContainText('2 unsaved changes');
  await ben.reload();
  await expect(syncStatus(ben)).toContainText('2 unsaved changes');
  await expect(taken(ben)).toHaveText('A1');

  await ann.goto(link);
  for (const page of [ann, ben]) await expect(taken(page)).toHaveText('A1, A2, A3');
  await expect(syncStatus(ben)).toContainText('Seat A2 is taken.');
  await ben.reload();
  await expect(syncStatus(ben)).toContainText('Seat A2 is taken.');
  await ben.getByRole('button', { name: 'Discard' }).click();
  await expect(syncStatus(ben)).toContainText('All changes are saved');
});

test('the README example shows why it waits, and that a link is truncated @long', async ({ page, openTab, demo }) => {
  const creator = await openTab(`${demo}hello.html`);
  await expect(creator).toHaveURL(/#flotilla=/);
  // `page` is in another browser, which cannot reach the creator.
  await page.goto(creator.url());
  await expect(syncStatus(page)).toContainText('only works while the page is open in another tab');
  await page.goto('about:blank');
  await page.goto(creator.url().slice(0, -9));
  await expect(syncStatus(page)).toContainText('This invite link is not valid.');
  await expect(page.getByRole('button', { name: 'A1' })).toBeHidden();
});
