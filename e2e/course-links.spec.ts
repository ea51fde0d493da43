/** Tests the ways out of the course and back: to a task, a broken rule, the lesson of a violation, and the loggers. */
import { readFileSync } from 'node:fs';
import type { Locator, Page } from 'playwright/test';
import { at } from '../scripts/shared/pages.ts';
import { expect, test } from './fixtures.ts';
import { makeTwoLeaders } from './tasks.ts';

const button = (page: Page, name: string): Locator => page.getByRole('button', { name, exact: true });
const lessonOn = (page: Page): Locator => page.getByRole('region', { name: 'Lesson' });

test('a task that a lesson offers leads to the next lesson, also after a reload @long', async ({ page, demo }) => {
  await page.goto(`${demo}lab/#lesson=partition&step=99`);
  await expect(page.getByRole('link', { name: 'Raft paper, section 5.3' })).toHaveAttribute('href', /pdf#page=6$/);
  await button(page, 'Try it: Two leaders').click();
  await expect(button(page, 'Back to the course')).toBeVisible();
  await page.reload();
  await expect(page.getByText('1 leader now')).toBeVisible();
  await makeTwoLeaders(page);
  await button(page, 'Back to the course').click();
  await expect(page.getByText('Lesson 5 of 10')).toBeVisible();
  await expect(page.getByRole('rowheader').last()).toHaveText('S7 (f)');
});

test('a rule that a lesson offers is broken beside it, and the course continues @long', async ({ page, demo }) => {
  await page.goto(`${demo}lab/#lesson=election&step=99`);
  await button(page, 'Break a rule: A member votes for every candidate').click();
  const link = page.getByRole('alert').getByRole('link', { name: 'Lesson: Leader election' });
  await expect(link).toHaveAttribute('href', /#lesson=election&step=5$/, { timeout: 60_000 });
  await button(page, 'Next: Log replication').click();
  await expect(lessonOn(page)).toContainText('Five members elect a leader.');
  await expect(page.getByText('Broken rule:')).toBeHidden();
  await expect(button(page, 'Break a rule')).toBeHidden();
});

test('the checker offers the loggers, and links a violation to its lesson @long', async ({ page, demo }) => {
  await page.goto(`${demo}lab/#check`);
  const loggers = page.getByRole('list', { name: 'Loggers' }).getByRole('link');
  await expect(loggers).toHaveCount(5);
  for (const link of await loggers.all()) {
    const [download] = await Promise.all([page.waitForEvent('download'), link.click()]);
    const original = at(`examples/loggers/${download.suggestedFilename()}`);
    expect(readFileSync(await download.path())).toEqual(readFileSync(original));
  }
  await button(page, 'Open the sample').click();
  const [opened] = await Promise.all([page.waitForEvent('popup'), page.getByRole('alert').getByRole('link').click()]);
  await expect(lessonOn(opened)).toContainText('Election restriction 3 of 3');
  await opened.close();
});
