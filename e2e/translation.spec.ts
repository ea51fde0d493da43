/** The demo's texts keep updating while the browser translates them. Capitals show that a text is translated. */
import type { Locator, Page } from 'playwright/test';
import { basics } from '../demo/lessons/basics.ts';
import { expect, test } from './fixtures.ts';
import { translatePage, translators } from './translator.ts';

const button = (page: Page, name: string): Locator => page.getByRole('button', { name }).first();
/** The text without the translator's marks. */
const textOf = async (locator: Locator): Promise<string> =>
  ((await locator.textContent()) ?? '').replaceAll(/[«»]/g, '').replaceAll(/\s+/g, ' ').trim();
const expectTranslated = (locator: Locator, text: string): Promise<void> =>
  expect.poll(() => textOf(locator)).toBe(text.toUpperCase());

for (const translator of translators) {
  test(`a lesson and a task keep updating while ${translator} translates them @long`, async ({ page, demo }) => {
    const errors = await translatePage(page, translator);
    await page.goto(`${demo}lab/#lesson=basics`);
    const panel = page.getByRole('region', { name: 'Lesson' });
    const { title, steps, source } = basics;
    for (const [place, { say, ask }] of steps.entries()) {
      await expectTranslated(panel.getByRole('heading'), `${title} ${place + 1} of ${steps.length} · ${source}`);
      await expectTranslated(panel.locator('p').first(), say);
      if (ask !== undefined) await panel.getByRole('radio').nth(ask.right).check();
      await button(page, 'Show me').click();
      if (ask !== undefined) await expectTranslated(panel.locator('.because'), `Correct. ${ask.because}`);
      await button(page, place + 1 < steps.length ? 'Continue' : 'Next:').click();
    }
    await expectTranslated(page.locator('.course-progress'), 'Lesson 2 of 10');

    await page.goto(`${demo}lab/#task=two-leaders`);
    await expect(page.locator('.task')).toContainText('1 LEADER NOW');
    await page.locator('[data-role="leader"]').click();
    await button(page, 'Isolate').click();
    await expect(page.locator('.task')).toContainText('2 LEADERS NOW');
    await expect(page.locator('.task')).not.toContainText('1 LEADER NOW');
    expect(errors).toEqual([]);
  });

  test(`the landing page keeps updating while ${translator} translates it @long`, async ({ page, demo }) => {
    const errors = await translatePage(page, translator);
    await page.goto(demo);
    const score = page.locator('#score dt').nth(1);
    await expectTranslated(score, 'boats acknowledged');
    await button(page, 'Add a boat').click();
    await expectTranslated(score, 'boat acknowledged');
    await expect(page.locator('#story')).not.toContainText(/starting three/i);
    const toggle = page.locator('.tools button').first();
    await expectTranslated(toggle, 'Show messages');
    await toggle.click();
    await expectTranslated(toggle, 'Hide messages');
    expect(errors).toEqual([]);
  });

  test(`the live page keeps updating while ${translator} translates it @long`, async ({ page, demo, signaling }) => {
    const errors = await translatePage(page, translator);
    await page.goto(`${demo}live/?signaling=${encodeURIComponent(signaling.url)}`);
    await expect(page.locator('[data-role="leader"]')).toContainText('LEADER');
    await expect(page.locator('[data-role="follower"]')).toContainText(['FOLLOWER', 'FOLLOWER']);
    await button(page, 'Set a task').click();
    await page.getByRole('menuitem', { name: 'Two leaders' }).click();
    await expect(page.getByRole('region', { name: 'Class task' })).toContainText('TWO LEADERS');
    expect(errors).toEqual([]);
  });
}
