import { type Browser, expect, type Page, test } from '@playwright/test';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const goTo = (page: Page, name: string) => page.getByRole('link', { name }).click();

/** Each page has its own storage, like another browser. */
async function open(browser: Browser, link: string) {
  const page = await browser.newPage();
  page.on('dialog', (dialog) => dialog.accept());
  await page.goto(link);
  return page;
}

async function enterName(page: Page, name: string) {
  await page.getByLabel('Your name').fill(name);
  await button(page, 'Save').click();
}

test('a viewer is allowed to book, adds two browsers by link, and is removed from all', async ({ browser }) => {
  const ann = await open(browser, '/');
  await ann.getByLabel('New event').fill('Film night');
  await button(ann, 'Create').click();
  await enterName(ann, 'Ann');
  await button(ann, 'A1 Free').click();
  await goTo(ann, 'Share');
  await ann.getByLabel('Anybody with the link').selectOption('Can view');

  const ben = await open(browser, await ann.getByLabel('Share link').inputValue());
  await enterName(ben, 'Ben');
  await expect(button(ben, 'A2 Free')).toBeDisabled();
  await goTo(ann, 'Members');
  await ann.getByLabel('Role of Ben').selectOption('Can book');
  await button(ben, 'A2 Free').click();
  await expect(button(ben, 'A1 Ann')).toBeDisabled();

  await goTo(ben, 'Devices');
  await button(ben, 'Add a device').click();
  const phone = await open(browser, await ben.getByLabel('Device link').inputValue());
  await expect(button(phone, 'A2 You')).toBeEnabled();

  await button(ben, 'Create my link').click();
  const laptop = await open(browser, await ben.locator('textarea').inputValue());
  await button(laptop, 'Use this browser as Ben').click();
  await goTo(laptop, 'Seats');
  await expect(button(laptop, 'A2 You')).toBeEnabled();

  await button(ann, 'Remove').click();
  for (const page of [ben, phone, laptop]) await expect(page.getByRole('heading', { name: 'Film night' })).toBeHidden();

  await goTo(ben, 'My events');
  await button(ben, 'Sign out').click();
  await expect(ben.getByText('no events yet')).toBeVisible();
});
