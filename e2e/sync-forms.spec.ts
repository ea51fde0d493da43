/**
 * Which fields the sync status counts as unsaved, and what becomes of drafts, with a real browser's events and storage.
 */
import type { Locator, Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';

const field = (page: Page, name: string): Locator => page.getByLabel(name, { exact: true });
const press = (page: Page, name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();
const shows = (page: Page, text: string): Promise<void> => expect(page.locator('#state')).toHaveText(text);

async function open(page: Page, harness: string, whileOpening?: () => Promise<void>): Promise<void> {
  await page.goto(new URL('sync-forms.html', harness).href);
  await whileOpening?.();
  await page.evaluate(() => window.openForms());
  await shows(page, '0 edited, 0 saved');
}

test('every kind of field is unsaved until its own form is accepted', async ({ page, harness }) => {
  await open(page, harness);
  for (const name of ['Search', 'Text', 'Notes', 'Rich', 'Shadow', 'Name']) await field(page, name).fill('Ann');
  await field(page, 'Prefilled').clear();
  await field(page, 'Number').fill('3');
  await field(page, 'Range').fill('3');
  await field(page, 'Date').fill('2030-01-01');
  await field(page, 'Checkbox').check();
  await field(page, 'Radio').check();
  await field(page, 'Select').selectOption('Two');
  await field(page, 'File').setInputFiles({ name: 'a.txt', mimeType: 'text/plain', buffer: Buffer.from('a') });
  await press(page, 'Unrelated');
  await shows(page, '13 edited, 1 saved');
  await field(page, 'Text').fill('first,refused,last');
  await press(page, 'Send');
  await shows(page, '13 edited, 3 saved');
  await field(page, 'Text').fill('Ann');
  await press(page, 'Send');
  await shows(page, '1 edited, 4 saved');
});

test('a field is released when it is emptied, changed back, reset, removed or cleared by a framework', async ({
  page,
  harness,
}) => {
  await open(page, harness);
  await field(page, 'Checkbox').check();
  for (const name of ['Text', 'Prefilled', 'Notes', 'Rich', 'Name', 'Shadow']) await field(page, name).fill('Ann');
  const steps = [
    () => field(page, 'Text').clear(),
    () => field(page, 'Rich').clear(),
    () => field(page, 'Prefilled').fill('Saved'),
    () => field(page, 'Checkbox').uncheck(),
    () => field(page, 'Shadow').evaluate((input) => input.remove()),
    () => press(page, 'Clear'),
    () => press(page, 'Reset'),
  ];
  for (const [done, step] of steps.entries()) {
    await shows(page, `${steps.length - done} edited, 0 saved`);
    await step();
  }
  await shows(page, '0 edited, 0 saved');
});

test('a form that validates asynchronously is released by its own command only', async ({ page, harness }) => {
  await open(page, harness);
  const name = field(page, 'Name');
  await name.selectText();
  await page.keyboard.type('Ann Lee \n');
  await expect(name).toHaveValue('Ann Lee ');
  await page.evaluate(() => window.forms.submit('from a timer'));
  await press(page, 'Unrelated');
  await shows(page, '1 edited, 2 saved');
  await page.evaluate(() => window.forms.finishValidation());
  await shows(page, '0 edited, 3 saved');

  await name.fill('Ben');
  await page.keyboard.type('\n and more');
  await page.evaluate(() => window.forms.finishValidation());
  await shows(page, '1 edited, 4 saved');
});

test('a field without a form is released by the command that saves it', async ({ page, harness }) => {
  await open(page, harness);
  await field(page, 'Title').fill('Trip');
  await field(page, 'Blurred').fill('Tent');
  await field(page, 'Done').check();
  await shows(page, '1 edited, 2 saved');
  await press(page, 'Rename');
  await shows(page, '0 edited, 3 saved');
});

test('text from before the group opened holds a reload, and a draft survives one', async ({ page, harness }) => {
  await open(page, harness, () => field(page, 'Early').pressSequentially('Ann'));
  await field(page, 'Draft').fill('Half');
  const question = page.waitForEvent('dialog').then((dialog) => dialog.dismiss());
  await page.evaluate(() => window.forms.reload());
  await question;
  await field(page, 'Early').clear();
  await Promise.all([page.waitForEvent('load'), page.evaluate(() => window.forms.reload())]);
  await page.evaluate(() => window.openForms());
  await expect(field(page, 'Draft')).toHaveValue('Half');
});

for (const call of ['signOut', 'forgetGroup'] as const) {
  test(`${call} erases the kept text of its group, and no other`, async ({ page, harness }) => {
    await open(page, harness);
    await field(page, 'Draft').fill('Secret');
    await page.evaluate(() => {
      const cards = [
        { board: location.hash.slice(1), text: 'Secret' },
        { board: 'other', text: 'Stays' },
      ];
      localStorage.setItem('refused cards 1', JSON.stringify(cards));
    });
    const stored = (): Promise<unknown> => page.evaluate(() => JSON.stringify(localStorage).match(/Secret|Stays/g));
    expect(await stored()).toHaveLength(3);
    await page.evaluate((name) => window.forms[name](), call);
    await field(page, 'Draft').fill('Secret again');
    expect(await stored()).toEqual(['Stays']);
  });
}
