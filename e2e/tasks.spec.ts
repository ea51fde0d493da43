/** Tests the visualizer's exercises (tasks), solved by a single student and by a class. */
import type { FrameLocator, Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';
import { makeTwoLeaders } from './tasks.ts';

test('a reload keeps the attempt at a task, and marks it as solved @long', async ({ browserContext, demo }) => {
  const page = await browserContext.newPage();
  await page.goto(`${demo}lab/`);
  await page.getByRole('button', { name: 'Tasks' }).click();
  await page.getByRole('menuitem', { name: 'Two leaders' }).click();
  await expect(page.getByText('1 leader now: S1 in term 1')).toBeVisible();
  await page.getByRole('button', { name: 'Give me a hint' }).click();
  await expect(page.getByText('Keep it from seeing one.')).toBeVisible();
  await makeTwoLeaders(page);
  await expect.poll(() => new URL(page.url()).hash).toBe('#task=two-leaders');

  await page.reload();
  await expect(page.getByRole('region', { name: 'Task' })).toContainText('Done.');
  await expect(page.locator('[data-role="leader"]')).toHaveCount(2);
  await page.getByRole('button', { name: 'Start over' }).click();
  await expect(page.getByText('1 leader now: S1 in term 1')).toBeVisible();
  await page.reload();
  await expect(page.getByText('1 leader now: S1 in term 1')).toBeVisible();
  await page.getByRole('button', { name: 'Tasks' }).click();
  await expect(page.getByRole('menuitem', { name: 'Two leaders' })).toContainText('✓');
  await expect(page.getByRole('menuitem', { name: 'One partition' })).not.toContainText('✓');
});

test("the teacher's page counts the students who have solved a task, including late joiners @long", async ({
  openTab,
}) => {
  const first = await openTab();
  await expect(first.locator('[data-role="leader"]')).toHaveCount(1);
  // Another origin is like another device.
  const invite = first.url().replace('://', '://phone.');
  const second = await openTab(invite);
  await expect(first.locator('[data-role="follower"]')).toHaveCount(3);

  const count = first.getByRole('region', { name: 'Class task' }).locator('.count');
  const ownLab = (page: Page): FrameLocator => page.frameLocator('iframe[title="Two leaders"]');
  await first.getByRole('button', { name: 'Set a task' }).click();
  await first.getByRole('menuitem', { name: 'Two leaders' }).click();
  await expect(count).toHaveText('0 of 1');
  await makeTwoLeaders(ownLab(second));
  await expect(count).toHaveText('1 of 1');

  // A student who joins late also gets the task.
  const third = await openTab(invite);
  await expect(ownLab(third).getByText('1 leader now: S1 in term 1')).toBeVisible();
  await expect(count).toHaveText('1 of 2');
  await makeTwoLeaders(ownLab(third));
  await expect(count).toHaveText('2 of 2');

  // The progress survives a reload of a student's page and of the teacher's page.
  await second.reload();
  await expect(second.getByText('Finished by you and 1 more')).toBeVisible();
  await first.reload();
  await expect(count).toHaveText('2 of 2');
  await first.getByRole('button', { name: 'Set a task' }).click();
  await first.getByRole('menuitem', { name: 'End the task' }).click();
  await expect(count).toHaveCount(0);
  await expect(third.locator('[data-role]')).toHaveCount(5);
});
