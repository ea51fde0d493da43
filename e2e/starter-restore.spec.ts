/** The owner of a hosted starter backs it up with the project's own `flotilla`, and restores it or rolls it back. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright/test';
import { test } from './deployed-fixtures.ts';
import { operatorToken } from './deployed-project.ts';
import { expect } from './fixtures.ts';
import { add, button, cards, linkOf, status, storedCopies } from './starter.ts';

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

test('an emptied board is rolled back, and its open page keeps the newer changes in a copy @long', async ({
  project,
  site,
  browser,
  page,
}) => {
  const flotilla = (command: string, ...args: readonly string[]): Promise<string> =>
    project.run('npx', '--no', '--', 'flotilla', command, site.address, ...args);
  project.env.FLOTILLA_OPERATOR_TOKEN = operatorToken;
  site.applyDiffs(site.readmeSection(/host/));
  await site.deploy();
  const link = await newHostedBoard(page, site.address, 'Pack');
  await flotilla('backup', 'backup', '--keep-days', '30');
  const generations = join(project.folder, 'backup', 'generations', page.url().replace(/.*\//, ''));
  const [yesterday = ''] = readdirSync(generations);
  await button(page, 'Remove Pack').click();
  await add(page, 'Doing', 'Cook');
  await expect(status(page)).toHaveText('All changes are saved');
  await flotilla('backup', 'backup', '--keep-days', '30');

  const report = await flotilla('rollback', join(generations, yesterday));
  expect(report).toMatch(/^lost commands: \S+#\d/m);
  expect(report).toContain('Dropped commands: 2 ');
  await button(page, 'Open again').click({ timeout: 120_000 });
  const offer = page.getByRole('form', { name: 'Lost changes' });
  await expect(offer).toContainText('Cook');
  await expect(cards(page, 'To do')).toHaveText(['Pack']);
  await expect(cards(page, 'Doing')).toHaveCount(0);
  await page.reload();
  await expect(offer).toContainText('Cook');
  expect(await storedCopies(page)).toBe(1);
  for (const removal of await offer.getByRole('checkbox', { name: 'Pack' }).all()) await removal.uncheck();
  await button(page, 'Add to the board').click();

  const newcomer = await browser.newPage();
  await newcomer.goto(link);
  await expect(cards(newcomer, 'Doing')).toHaveText(['Cook']);
  await expect(cards(newcomer, 'To do')).toHaveText(['Pack']);
  await newcomer.close();
  await flotilla('backup', 'backup', '--keep-days', '30');
  expect(readdirSync(generations).filter((name) => name.endsWith('.replaced.flotilla'))).toHaveLength(1);
});
