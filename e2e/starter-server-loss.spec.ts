/** The hosted starter under workerd, after the Worker has lost its storage, and after its owner has deleted a board. */
import type { Page } from 'playwright/test';
import { accessibilityViolations } from './accessibility.ts';
import { test } from './deployed-fixtures.ts';
import { expect } from './fixtures.ts';
import { add, button, cards, linkOf, status } from './starter.ts';

test.describe.configure({ timeout: 900_000 });
test.use({ actionTimeout: 60_000 });

const saved = (page: Page): Promise<void> => expect(status(page)).toHaveText('All changes are saved');

/** The dialog asks its user to keep the page open until the Worker hosts the board. */
async function untilHosted(page: Page): Promise<void> {
  await button(page, 'Share').click();
  await expect(page.getByRole('dialog')).not.toContainText('Keep this page open');
  await button(page, 'Close').click();
}

test('a lost board continues from a browser, and a deleted one is copied @long', async ({
  site,
  browser,
  page,
}, info) => {
  const look = async (name: string): Promise<void> => {
    expect.soft(await accessibilityViolations(page), name).toEqual([]);
    await page.screenshot({ path: info.outputPath(`${name}.png`) });
  };
  site.applyDiffs(site.readmeSection(/host/));
  await site.deploy();
  await page.setViewportSize({ width: 390, height: 844 });
  await page.goto(site.address);
  await button(page, 'New board').click();
  await add(page, 'To do', 'Pack', 'Cook');
  await untilHosted(page);
  const link = await linkOf(page);

  await site.loseStorage();
  await add(page, 'Doing', 'Read');
  await expect(status(page)).toContainText("the site's owner may restore");
  await look('lost');
  await button(page, 'Continue from this browser').click();
  await look('continuing');
  await button(page, 'Continue, and accept the loss').click();
  await saved(page);
  await untilHosted(page);

  const newcomer = await browser.newPage();
  await newcomer.goto(link);
  await expect(cards(newcomer, 'Doing')).toHaveText(['Read']);
  await newcomer.close();

  const deleted = page.url();
  await site.deleteGroup(deleted.slice(deleted.lastIndexOf('/') + 1));
  await expect(status(page)).toContainText("the site's owner has deleted");
  await add(page, 'Done', 'Rest');
  await page.reload();
  await expect(button(page, 'Copy to a new board')).toBeVisible();
  await expect(button(page, /Continue/)).toBeHidden();
  await look('deleted');
  await button(page, 'Copy to a new board').click();
  await button(page, 'Copy').click();
  await expect(page.getByLabel('Board title')).toHaveValue('Untitled board (copy)');
  await expect(page.getByRole('listitem')).toHaveText(['Pack', 'Cook', 'Read', 'Rest']);
  await untilHosted(page);
  await saved(page);
  expect(page.url()).not.toBe(deleted);
});
