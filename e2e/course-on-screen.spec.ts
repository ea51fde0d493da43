/** Takes the whole course on a phone and on a laptop, and saves a screenshot of each explanation. */
import type { Locator, Page } from 'playwright/test';
import { course } from '../demo/lessons/all.ts';
import { expect, test } from './fixtures.ts';
import { makeTwoLeaders } from './tasks.ts';

const button = (page: Page, name: string): Locator => page.getByRole('button', { name, exact: true });

/** Whether the element's top and bottom edges are on the screen, and neither clipped nor covered. */
const isInView = (locator: Locator): Promise<boolean> =>
  locator.evaluate((element) => {
    const { left, width, top, bottom } = element.getBoundingClientRect();
    return [top + 1, bottom - 1].every((y) => element.contains(document.elementFromPoint(left + width / 2, y)));
  });

/** Plays a step, and skips to its end unless it has already got there. */
async function showStep(page: Page): Promise<void> {
  await button(page, 'Show me').click();
  await button(page, 'Skip to the end').evaluateAll((buttons: HTMLElement[]) => buttons[0]?.click());
}

const screens = [
  { width: 390, height: 844 },
  { width: 1280, height: 720 },
];

for (const screen of screens) {
  test(`each explanation and the next button are in view at ${screen.width}×${screen.height} @long`, async ({
    page,
    demo,
  }, testInfo) => {
    test.slow();
    await page.setViewportSize(screen);
    await page.goto(`${demo}lab/#learn`);
    const panel = page.getByRole('region', { name: 'Lesson' });
    const onward = panel.getByRole('button', { name: /^(Continue|Next: )/ });
    const saveScreenshot = (name: string): Promise<Buffer> =>
      page.screenshot({ path: testInfo.outputPath(`${name}.png`) });
    let tasksSolved = 0;

    for (const { id, title, steps, practice } of course) {
      await expect(panel.getByRole('heading')).toContainText(title);
      for (const [place, { ask }] of steps.entries()) {
        const name = `${id}-${place + 1}`;
        await expect(panel.getByRole('heading')).toContainText(`${place + 1} of ${steps.length}`);
        // A wrong answer stays beside the right one, and so takes more room.
        const answers = ask === undefined ? [] : [ask.right, (ask.right + 1) % ask.answers.length];
        if (ask === undefined) await showStep(page);
        for (const answer of answers) {
          if (answer !== ask?.right) await button(page, 'Back').click();
          await panel.getByRole('radio').nth(answer).check();
          await showStep(page);
          const explanation = panel.locator('.because');
          await expect(explanation).toContainText(answer === ask?.right ? 'Correct.' : 'Not quite.');
          await expect.poll(() => isInView(explanation), `the explanation of ${name}`).toBe(true);
          await expect.poll(() => isInView(onward), `the next button of ${name}`).toBe(true);
        }
        if (ask !== undefined) await saveScreenshot(name);
        if (place + 1 < steps.length) await onward.click();
      }
      if (practice?.kind === 'task' && practice.id === 'two-leaders') {
        await panel.getByRole('button', { name: 'Two leaders' }).click();
        await expect(page.getByText('1 leader now')).toBeVisible();
        await makeTwoLeaders(page);
        await saveScreenshot('task');
        await button(page, 'Back to the course').click();
        tasksSolved++;
      } else await onward.click();
    }
    expect(tasksSolved).toBe(1);
    await expect(page.getByRole('dialog', { name: 'Check your own Raft' })).toBeVisible();
  });
}
