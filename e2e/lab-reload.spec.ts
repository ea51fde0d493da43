/** Tests what the visualizer keeps across a reload, and that its links open what was on the screen. */
import { readFileSync } from 'node:fs';
import type { Locator, Page } from 'playwright/test';
import { at } from '../scripts/shared/pages.ts';
import { expect, test } from './fixtures.ts';

const button = (page: Page, name: string): Locator => page.getByRole('button', { name, exact: true });
const leader = (page: Page): Locator => page.locator('[data-role="leader"]');
const crashed = (page: Page): Locator => page.locator('[data-role="gone"]');
const lessonOn = (page: Page): Locator => page.getByRole('region', { name: 'Lesson' });

test('each tab keeps its own run or long trace, and a link wins over it @long', async ({ browserContext, demo }) => {
  const first = await browserContext.newPage();
  await first.goto(`${demo}lab/`);
  await leader(first).click();
  await button(first, 'Crash').click();
  await expect(crashed(first)).toHaveCount(1);
  await button(first, 'Pause').click();
  const clock = (await first.locator('.clock').textContent()) ?? '';

  const second = await browserContext.newPage();
  await second.goto(`${demo}lab/`);
  await expect(leader(second)).toHaveCount(1);
  await expect(crashed(second)).toHaveCount(0);
  // More than `sessionStorage` can hold.
  const otherOutput = `${'.'.repeat(999)}\n`.repeat(6000);
  const buffer = Buffer.from(readFileSync(at('examples/loggers/buggy-raft.jsonl'), 'utf8') + otherOutput);
  await second.locator('input[type="file"]').setInputFiles({ name: 'long.jsonl', mimeType: 'text/plain', buffer });
  await expect(second.getByRole('alert')).toContainText('long.jsonl, line 27');
  await second.reload();
  await expect(second.getByRole('alert')).toContainText('long.jsonl, line 27');

  await first.reload();
  await expect(crashed(first)).toHaveCount(1);
  await expect(first.locator('.clock')).toHaveText(clock);
  await first.goto(`${demo}lab/#lesson=election`);
  await expect(lessonOn(first)).toContainText('Leader election');
  await first.goBack();
  await expect(crashed(first)).toHaveCount(1);

  await second.goto(`${demo}lab/#seed=42&at=0`);
  await expect(second.getByText('Simulator seed 42', { exact: true })).toBeVisible();
  await first.goto(`${demo}lab/?embed=1`);
  await expect(leader(first)).toHaveCount(1);
  await expect(crashed(first)).toHaveCount(0);
});

test('a reload keeps the end of a lesson, and the landing page continues the course @long', async ({ page, demo }) => {
  const resume = async (): Promise<void> => {
    await page.goto(demo);
    await page.getByRole('link', { name: 'Lessons' }).click();
  };
  await page.goto(`${demo}lab/#lesson=election&step=6`);
  await expect(lessonOn(page)).toContainText('6 of 6');
  await resume();
  await expect(lessonOn(page)).toContainText('Leader election 6 of 6');
  await page.keyboard.press('PageDown');
  await expect(button(page, 'Next: Log replication')).toBeVisible({ timeout: 30_000 });
  await page.reload();
  await expect(button(page, 'Next: Log replication')).toBeVisible();
  await resume();
  await expect(lessonOn(page)).toContainText('Log replication 1 of');
});

test('a reload and a copied link keep the run with a lesson’s broken rule @long', async ({ page, demo }) => {
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  const copyLink = async (): Promise<string> => {
    await button(page, 'Copy a link').click();
    await expect(button(page, 'Copied')).toBeVisible();
    return page.evaluate(() => navigator.clipboard.readText());
  };
  await page.goto(`${demo}lab/#lesson=election&step=99`);
  await page.getByLabel('All details').check();
  expect(await copyLink()).toContain('#lesson=election');
  await button(page, 'Break a rule: A member votes for every candidate').click();
  await expect(page.getByRole('alert')).toContainText('violated', { timeout: 60_000 });
  for (const _ of ['once', 'again']) {
    await page.reload();
    await expect(lessonOn(page)).toContainText('6 of 6');
    await expect(page.getByRole('alert')).toContainText('violated');
  }
  await page.getByLabel('All details').check();
  const opened = await page.context().newPage();
  await opened.goto(await copyLink());
  await expect(opened.getByText('Broken rule: A member votes for every candidate')).toBeVisible();
  await expect(opened.getByRole('alert')).toContainText('violated');

  await button(page, 'Back').click();
  await expect(page.getByRole('alert')).toHaveCount(0);
  await page.reload();
  await expect(page.locator('[data-role]')).not.toHaveCount(0);
  await expect(page.getByText('Broken rule:')).toHaveCount(0);
});
