/** Runs the whole lecture with the keys of a presentation remote, while students solve its tasks on phones. */
import type { FrameLocator, Locator, Page } from 'playwright/test';
import { lessons } from '../demo/lessons/all.ts';
import { tasks } from '../demo/tasks/all.ts';
import { accessibilityViolations } from './accessibility.ts';
import { expect, test } from './fixtures.ts';
import { illegibleTexts, watchCanvasText } from './legibility.ts';
import { loseAnEntry, makeTwoLeaders } from './tasks.ts';

const asPhone = { viewport: { width: 390, height: 664 }, isMobile: true, hasTouch: true };

const ownLab = (phone: Page): FrameLocator => phone.frameLocator('iframe.own-lab');
const onStage = (projector: Page): Locator =>
  projector.frameLocator('iframe.shown').getByRole('region', { name: 'Lesson' });

/** Steps through a lesson, checking each step's text and explanation. The last key press leaves the lesson. */
async function teach(projector: Page, id: string, firstStep = 1): Promise<void> {
  const lesson = lessons.find((one) => one.id === id);
  if (lesson === undefined) throw new Error(`there is no lesson ${id}`);
  const panel = onStage(projector);
  for (const { say, ask } of lesson.steps.slice(firstStep - 1)) {
    await expect(panel.getByText(say)).toBeInViewport({ ratio: 1 });
    await projector.keyboard.press('PageDown');
    await expect(panel.getByRole('button', { name: 'Show me' })).toHaveCount(0);
    await expect(panel.getByRole('button', { name: 'Skip to the end' })).toHaveCount(0);
    if (ask !== undefined) await expect(panel.getByText(ask.because)).toBeInViewport({ ratio: 1 });
    await projector.keyboard.press('PageDown');
  }
}

/**
 * Pauses the page without any lifecycle event, like a phone whose screen turns off. Returns a function that resumes it.
 */
async function pocket(phone: Page): Promise<() => Promise<Page>> {
  const session = await phone.context().newCDPSession(phone);
  await session.send('Debugger.enable');
  await session.send('Debugger.pause');
  return () => session.detach().then(() => phone);
}

for (const [phoneCount, tag] of [
  [3, '@alone'],
  [10, '@matrix'],
] as const) {
  test(`the lecture can be presented with a remote while ${phoneCount} phones solve its two tasks ${tag}`, async ({
    browser,
    demo,
    signaling,
  }) => {
    test.setTimeout(900_000);
    const errors: string[] = [];
    const open = async (address: string, device: object): Promise<Page> => {
      const page = await browser.newPage(device);
      page.on('pageerror', (error) => errors.push(String(error)));
      await page.goto(address);
      return page;
    };
    const projector = await open(`${demo}lecture/?signaling=${encodeURIComponent(signaling.url)}`, {
      viewport: { width: 1920, height: 1080 },
    });
    const count = projector.locator('#done');
    await projector.keyboard.press('F5');
    const invite = await projector.getByLabel('Link', { exact: true }).inputValue();
    const phones: Page[] = [];
    while (phones.length < phoneCount) {
      phones.push(await open(invite, asPhone));
      await expect(count).toHaveText(`${phones.length} joined`);
    }
    // A student who sets a task must still receive the lecture's tasks.
    await phones[0]?.getByRole('button', { name: 'Set a task' }).click();
    await phones[0]?.getByRole('menuitem', { name: 'Two leaders' }).click();
    await projector.keyboard.press('PageDown');
    await teach(projector, 'basics');
    await teach(projector, 'election');

    await expect(count).toHaveText(`0 of ${phoneCount} finished`);
    for (const phone of phones) await makeTwoLeaders(ownLab(phone));
    await expect(count).toHaveText(`${phoneCount} of ${phoneCount} finished`);

    // All phones are suspended at once. One never resumes, and a new phone joins instead.
    const switches = await Promise.all(phones.map(pocket));
    await projector.keyboard.press('PageDown');
    await teach(projector, 'replication', 2);
    await teach(projector, 'partition', 2);
    await expect(count).toHaveText('Take out your phones');
    await loseAnEntry(ownLab(await open(invite, asPhone)));
    await expect(count).toHaveText('1 of 1 finished');
    for (const switchOn of switches.slice(1)) await loseAnEntry(ownLab(await switchOn()));
    await expect(count).toHaveText(`${phoneCount} of ${phoneCount} finished`);

    await projector.keyboard.press('PageDown');
    await teach(projector, 'up-to-date', 2);
    await teach(projector, 'figure-8');
    // Goes back into the previous lesson, then forward again.
    await expect(onStage(projector)).toContainText('Snapshots and log compaction');
    await projector.keyboard.press('PageUp');
    await projector.keyboard.press('PageUp');
    await projector.keyboard.press('PageUp');
    await expect(onStage(projector)).toContainText('Figure 8 5 of 5');
    await projector.keyboard.press('PageDown');
    await teach(projector, 'snapshots');
    await teach(projector, 'joint-consensus', 2);
    await teach(projector, 'reads', 2);
    await expect(projector.getByRole('heading', { name: 'Your questions', exact: true })).toBeVisible();
    expect(errors).toEqual([]);
    await Promise.all(browser.contexts().map((context) => context.close()));
  });
}

test.describe('on a projector with 1280×720 pixels', () => {
  test.use({ viewport: { width: 1280, height: 720 } });

  async function expectLegible(projector: Page): Promise<void> {
    const frame = await (await projector.locator('iframe.shown').elementHandle()).contentFrame();
    if (frame === null) throw new Error('the lecture shows no lab');
    await expect(frame.locator('.awaited')).toHaveCount(0);
    await expect.poll(() => illegibleTexts(frame, 'body'), { timeout: 10_000 }).toEqual([]);
    // The buttons of a lesson would cover text that overflows.
    const overflow = await frame.locator('.lesson').evaluate((panel) => panel.scrollHeight - panel.clientHeight);
    expect(overflow).toBeLessThanOrEqual(1);
  }

  test('no text of the lecture is under 16 pixels, overlaps or is out of sight @long', async ({ page, demo }) => {
    await watchCanvasText(page);
    await page.goto(`${demo}lecture/`);
    expect(await illegibleTexts(page.mainFrame(), '#plan')).toEqual([]);
    const stops = await page.locator('.stops a').evaluateAll((links: HTMLAnchorElement[]) => links.map((a) => a.hash));
    await page.keyboard.press('F5');
    await expect(page.locator('#class')).toBeVisible();
    expect(await illegibleTexts(page.mainFrame(), '#stage')).toEqual([]);
    await page.keyboard.press('PageDown');
    const lab = page.frameLocator('iframe.shown');
    for (const stop of stops) {
      const fields = new URLSearchParams(stop.slice(1));
      const steps = lessons.find(({ id }) => id === fields.get('lesson'))?.steps ?? [];
      for (const { say, ask } of steps.slice(Number(fields.get('step') ?? 1) - 1)) {
        await expect(lab.getByText(say)).toBeInViewport({ ratio: 1 });
        await expectLegible(page);
        await page.keyboard.press('PageDown');
        await expect(lab.getByRole('button', { name: /^(Show me|Skip to the end)$/ })).toHaveCount(0);
        if (ask !== undefined) await expect(lab.getByText(ask.because)).toBeInViewport({ ratio: 1 });
        await expectLegible(page);
        await page.keyboard.press('PageDown');
      }
      const task = tasks.find(({ id }) => id === fields.get('task'));
      if (task === undefined) continue;
      await expect(lab.getByRole('heading', { name: task.title })).toBeVisible();
      await lab.locator('[data-role="leader"]').click();
      await lab.getByRole('button', { name: 'Pause' }).click();
      for (const hint of task.hints) {
        await page.keyboard.press('PageDown');
        await expect(lab.getByText(hint)).toBeInViewport({ ratio: 1 });
      }
      await expectLegible(page);
      await page.keyboard.press('PageDown');
    }
    await expect(page.getByRole('heading', { name: 'Your questions', exact: true })).toBeVisible();
  });

  test('the Back buttons of the browser and of a lesson both return to the previous lesson @long', async ({
    page,
    demo,
  }) => {
    await page.goto(`${demo}lecture/#lesson=basics&step=99`);
    await expect(onStage(page)).toContainText('Why replicate? 5 of 5');
    for (const goBack of [() => page.goBack(), () => onStage(page).getByRole('button', { name: 'Back' }).click()]) {
      await page.keyboard.press('PageDown');
      await expect(onStage(page)).toContainText('Leader election 1 of 6');
      await goBack();
      await expect(onStage(page)).toContainText('Why replicate? 5 of 5');
    }
  });

  test('the plan, a slide and a lesson have no accessibility violations in light or dark mode @long', async ({
    page,
    demo,
  }) => {
    await page.goto(`${demo}lecture/`);
    expect(await accessibilityViolations(page)).toEqual([]);
    await page.keyboard.press('F5');
    await expect(page.locator('#class')).toBeVisible();
    expect(await accessibilityViolations(page)).toEqual([]);
    await page.keyboard.press('PageDown');
    await expect(onStage(page)).toContainText('Why replicate?');
    expect(await accessibilityViolations(page)).toEqual([]);
  });
});

test('the measurement of text finds small HTML, SVG and canvas text @long', async ({ page, demo }) => {
  await watchCanvasText(page);
  await page.setViewportSize({ width: 1024, height: 600 });
  await page.goto(`${demo}lab/#figure=7`);
  await page.getByLabel('All details').check();
  for (const text of ['not known to be committed', 'Follower', '0 s'])
    await expect
      .poll(() => illegibleTexts(page.mainFrame(), 'body'))
      .toContainEqual(expect.stringMatching(`^"${text}" is`));
});
