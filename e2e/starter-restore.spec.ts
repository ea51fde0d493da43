/** The owner of a hosted starter backs it up with the project's own `flotilla`, loses the storage, and restores it. */
import type { Page } from 'playwright/test';
import { test } from './deployed-fixtures.ts';
import { operatorToken } from './deployed-project.ts';
import { expect } from './fixtures.ts';
import { add, button, cards, linkOf, status } from './starter.ts';

test.describe.configure({ timeout: 900_000 });
test.use({ actionTimeout: 60_000 });

async function newHostedBoard(page: Page, address: string, card: string): Promise<string> {
  await page.goto(address);
  await button(page, 'New board').click();
  await add(page, 'To do', card);
  await button(page, 'Share').click();
  await expect(page.getByRole('dialog')).not.toContainText('Keep this page open');
  await button(page, 'Close').click();
  return linkOf(page);
}

async function openAgain(page: Page): Promise<void> {
  await button(page, 'Open again').click({ timeout: 120_000 });
  await expect(status(page)).toHaveText('All changes are saved');
}

test('waiting pages, new boards and old links continue after a restore @long', async ({
  project,
  site,
  browser,
  page,
}) => {
  const flotilla = (command: string): Promise<string> =>
    project.run('npx', '--no', '--', 'flotilla', command, site.address, 'backup');
  project.env.FLOTILLA_OPERATOR_TOKEN = operatorToken;
  site.applyDiffs(site.readmeSection(/host/));
  await site.deploy();
  const link = await newHostedBoard(page, site.address, 'Pack');
  expect(await flotilla('backup')).toContain('saved: 1,');
  await add(page, 'To do', 'Cook');
  await expect(status(page)).toHaveText('All changes are saved');

  await site.loseStorage();
  await add(page, 'To do', 'Read');
  await expect(status(page)).toContainText("the site's owner may restore");
  const other = await browser.newPage();
  await newHostedBoard(other, site.address, 'Swim');

  expect(await flotilla('restore')).toContain('restored: 1,');
  await Promise.all([openAgain(page), openAgain(other)]);
  await add(other, 'To do', 'Rest');
  await expect(status(other)).toHaveText('All changes are saved');
  await expect(cards(other, 'To do')).toHaveText(['Swim', 'Rest']);
  await other.close();
  await page.close();
  const newcomer = await browser.newPage();
  await newcomer.goto(link);
  await expect(cards(newcomer, 'To do')).toHaveText(['Pack', 'Cook', 'Read']);
  await newcomer.close();
});
