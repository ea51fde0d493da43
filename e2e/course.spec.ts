/** Takes the course as a student does, and tests which controls the lessons and tasks offer. */
import type { Locator, Page } from 'playwright/test';
import { course } from '../demo/lessons/all.ts';
import { expect, test } from './fixtures.ts';
import { makeTwoLeaders } from './tasks.ts';

const button = (page: Page, name: string): Locator => page.getByRole('button', { name, exact: true });
const header = (page: Page): Locator => page.getByRole('navigation', { name: 'Flotilla' });
/** The members are left out: they are the drawing. */
const buttons = (page: Page): Locator => page.locator('.workbench :is(button, select, .scrubber):visible');

test('"Learn" leads through the course to "Check your own Raft" @long', async ({ page, demo }) => {
  await page.goto(`${demo}examples/`);
  await header(page).getByRole('link', { name: 'Learn' }).click();
  const panel = page.getByRole('region', { name: 'Lesson' });
  for (const [place, { title, steps }] of course.entries()) {
    await expect(panel.getByRole('heading')).toContainText(title);
    await expect(page.getByText(`Lesson ${place + 1} of ${course.length}`)).toBeVisible();
    await expect(page.getByRole('img', { name: `${place} of ${course.length} lessons finished` })).toBeVisible();
    for (const step of steps) {
      await expect(panel.getByText(step.say)).toBeVisible();
      if (step.ask !== undefined) await panel.getByRole('radio').nth(step.ask.right).check();
      await button(page, 'Show me').click();
      const following = course[place + 1]?.title ?? 'Check your own Raft';
      const onward = button(page, step === steps.at(-1) ? `Next: ${following}` : 'Continue');
      await expect(onward).toBeVisible();
      if (step.ask !== undefined) await expect(panel.getByText('Correct.')).toBeVisible();
      await onward.click();
    }
  }
  await expect(page.getByRole('dialog', { name: 'Check your own Raft' })).toBeVisible();
  await button(page, 'Open the sample').click();
  await expect(page.getByRole('alert')).toContainText('Violation');
});

test('"Learn" fits the header of a small phone, and resumes at the first unfinished lesson @long', async ({
  page,
  demo,
}) => {
  await page.setViewportSize({ width: 320, height: 640 });
  await page.goto(`${demo}lab/#lesson=basics&step=5`);
  for (const link of await header(page).getByRole('link').all()) await expect(link).toBeInViewport({ ratio: 1 });
  await expect(header(page).locator('[aria-current]')).toHaveText('Learn');
  await page.getByRole('radio').first().check();
  await button(page, 'Show me').click();
  await expect(page.getByRole('img', { name: '1 of 10 lessons finished' })).toBeVisible();
  await header(page).getByRole('link', { name: 'Learn' }).click();
  await expect(page.getByText('Lesson 2 of 10')).toBeVisible();

  // Looking back at the end of a lesson does not finish it.
  await button(page, 'Lessons').click();
  await page.getByRole('menuitem', { name: 'Log replication' }).click();
  await button(page, 'Back').click();
  await expect(button(page, 'Next: Log replication')).toBeVisible();
  await expect(page.getByRole('img', { name: '1 of 10 lessons finished' })).toBeVisible();
  await button(page, 'Lessons').click();
  await page.getByRole('menuitem', { name: 'Check your own Raft' }).click();
  await expect(page.getByRole('dialog', { name: 'Check your own Raft' })).toBeVisible();
});

test('a lesson and a task offer only their own controls, and the rest on request @long', async ({ page, demo }) => {
  await page.goto(`${demo}lab/#lesson=basics`);
  await page.locator('[data-member]').click();
  await expect(buttons(page)).toHaveText(['Lessons', 'Show me']);
  await page.getByLabel('All details and controls').check();
  for (const name of ['Break a rule', 'Step back', 'Wipe disk']) await expect(button(page, name)).toBeVisible();

  await page.goto(`${demo}lab/#task=two-leaders`);
  await expect(page.getByText('1 leader now')).toBeVisible();
  await page.locator('[data-role="leader"]').click();
  // The pause button has no text.
  await expect(buttons(page)).toHaveText(['Tasks', 'Give me a hint', 'Start over', 'Isolate', '']);
  await page.getByLabel('All details and controls').check();
  await expect(button(page, 'Freeze')).toBeVisible();
});

test('with reduced motion, a task waits for the first action, and then plays @long', async ({ page, demo }) => {
  await page.emulateMedia({ reducedMotion: 'reduce' });
  await page.goto(`${demo}lab/#task=two-leaders`);
  for (let attempt = 0; attempt < 2; attempt++) {
    await expect(page.getByText('1 leader now')).toBeVisible();
    await expect(button(page, 'Play')).toBeVisible();
    await makeTwoLeaders(page);
    await button(page, 'Start over').click();
  }
});
