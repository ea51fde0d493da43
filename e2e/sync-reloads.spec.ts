/** What holds back an automatic reload, with real controls of a component library and a real editor. */
import type { Locator, Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';

const button = (page: Page, name: string): Locator => page.getByRole('button', { name: new RegExp(`${name}$`) });
const editor = (page: Page, id: string): Locator => page.getByTestId(id).getByRole('textbox');
const hasState = (page: Page, state: string): Promise<void> => expect(page.locator('#state')).toHaveText(state);
const submit = (page: Page, text: string): Promise<void> =>
  page.evaluate((command) => window.reloads.submit(command), text);

/** Lets the page's rechecks run first, which must not forget anything that counts. */
async function isHeld(page: Page): Promise<boolean> {
  await page.clock.runFor(1100);
  return page.evaluate(() => window.reloads.isHeld());
}

async function choose(page: Page): Promise<void> {
  await button(page, 'Meal').click();
  await page.getByRole('option').click();
}

async function paste(page: Page, target: Locator): Promise<void> {
  await page.getByLabel('Source').selectText();
  await page.keyboard.press('ControlOrMeta+c');
  await target.click();
  await page.keyboard.press('ControlOrMeta+v');
}

async function failWhileHidden(page: Page): Promise<void> {
  await page.evaluate(() => {
    Object.defineProperty(document, 'hidden', { value: true });
    window.reloads.fail();
  });
  await page.clock.runFor(2500);
  await page.waitForFunction(() => window.reloads.checks > 1);
}

test.beforeEach(async ({ page, harness }) => {
  await page.clock.install();
  await page.goto(new URL('sync-reloads.html', harness).href);
  await hasState(page, 'saved');
});

test('an unreadable control holds a reload until its form is reset or removed, and the status stays saved', async ({
  page,
}) => {
  const operations = {
    keyboard: () => button(page, 'Meal').press('ArrowRight'),
    pointer: () => choose(page),
    'stopped propagation': () => page.getByText('Star', { exact: true }).click(),
    drop: () => page.getByText('Booking').dispatchEvent('drop'),
    'next step': () => button(page, 'Next').click(),
  };
  for (const [name, operate] of Object.entries(operations)) {
    await operate();
    await page.clock.fastForward(6000);
    await submit(page, 'from a timer');
    expect(await isHeld(page), name).toBe(true);
    await hasState(page, 'saved');
    await button(page, 'Reset').click();
    expect(await isHeld(page), name).toBe(false);
  }
  await page.getByText('Shadow star').click();
  expect(await isHeld(page)).toBe(true);
  await button(page, 'Shadow reset').click();
  expect(await isHeld(page)).toBe(false);
  await page.getByText('Vegan').click();
  expect(await isHeld(page)).toBe(true);
  await button(page, 'Close').click();
  expect(await isHeld(page)).toBe(false);
  await page.evaluate(() => window.reloads.closeGroup());
  expect(await isHeld(page)).toBe(false);
});

test('links, text, safe elements, notices and buttons outside forms hold nothing back', async ({ page }) => {
  await button(page, 'Next').click();
  await submit(page, 'refused');
  await page.locator('.flotilla-sync').getByRole('button').first().click();
  await page.getByLabel('Card').fill('Tent');
  for (const text of ['Like', 'Help', 'Booking', 'Preview', 'Outside', 'Add']) {
    await page.getByText(text, { exact: true }).click();
  }
  await editor(page, 'inner').click();
  await button(page, 'Meal').press('Tab');
  expect(await isHeld(page)).toBe(false);
});

test('an earlier step and a choice are released only by the accepted command of their form', async ({ page }) => {
  await page.getByLabel('Name').fill('Ann');
  await button(page, 'Skip').click();
  expect(await isHeld(page)).toBe(true);
  await choose(page);
  for (const command of ['from a timer', 'refused', 'Ann']) {
    await button(page, 'Send').click();
    await submit(page, command);
    expect(await isHeld(page), command).toBe(command !== 'Ann');
  }

  await button(page, 'Send').click();
  await choose(page);
  await submit(page, 'Ann');
  await button(page, 'Like').click();
  expect(await isHeld(page)).toBe(true);
});

test('pasted text is unsaved, and an editor that changes without an event holds a reload', async ({ page }) => {
  await paste(page, editor(page, 'outer'));
  await hasState(page, 'unsaved');
  expect(await isHeld(page)).toBe(true);
  await submit(page, 'The minutes');
  expect(await isHeld(page)).toBe(false);
  await editor(page, 'outer').click();
  await editor(page, 'outer')
    .getByText('minutes')
    .evaluate((line) => line.append(' from a toolbar'));
  expect(await isHeld(page)).toBe(true);
  await page.keyboard.press('ControlOrMeta+a');
  await page.keyboard.press('ControlOrMeta+x');
  expect(await isHeld(page)).toBe(true);
});

test('a form that a blocked page removes holds the reload, and its user can still reload', async ({ page }) => {
  await paste(page, editor(page, 'inner'));
  await page.evaluate(() => window.reloads.closeGroup());
  await expect(page.getByText('Booking')).toBeHidden();
  await failWhileHidden(page);
  expect(await isHeld(page)).toBe(true);
  page.once('dialog', (dialog) => void dialog.accept());
  await Promise.all([page.waitForEvent('load'), button(page, 'Reload').click()]);
});

test('a blocked page reloads itself once its user has closed the form', async ({ page }) => {
  await choose(page);
  await failWhileHidden(page);
  const reloaded = page.waitForEvent('load');
  await button(page, 'Close').click();
  await reloaded;
});
