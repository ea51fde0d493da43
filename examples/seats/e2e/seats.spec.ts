import { type Browser, type BrowserContext, expect, type Page, test } from '@playwright/test';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const goTo = (page: Page, name: string) => page.getByRole('link', { name }).click();

/** Each page of a `Browser` has its own storage, like another browser. The pages of a context are tabs. */
async function open(browser: Browser | BrowserContext, link: string) {
  const page = await browser.newPage();
  page.on('dialog', (dialog) => dialog.accept());
  await page.goto(link);
  return page;
}

async function enterName(page: Page, name: string) {
  await page.getByLabel('Your name').fill(name);
  await button(page, 'Save').click();
}

async function createEvent(ann: Page) {
  await ann.getByLabel('New event').fill('Film night');
  await button(ann, 'Create').click();
  await enterName(ann, 'Ann');
}

async function shareLink(ann: Page) {
  await goTo(ann, 'Share');
  return ann.getByLabel('Share link').inputValue();
}

test('a viewer is allowed to book, adds two browsers by link, and is removed from all', async ({ browser }) => {
  const ann = await open(browser, '/');
  await createEvent(ann);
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
  await button(ben, 'Delete my copy').click();
  await expect(ben.getByText('no events yet')).toBeVisible();
});

test('an owner pastes her link on a shared computer, signs out, and the next person is a new user', async ({
  browser,
}) => {
  const ann = await open(browser, '/');
  await createEvent(ann);
  await button(ann, 'A1 Free').click();
  const invite = await shareLink(ann);
  await goTo(ann, 'Devices');
  await button(ann, 'Create my link').click();
  const link = await ann.locator('textarea').inputValue();

  // A mail program has cut the link, and quoted its lines.
  const shared = await open(browser, link.slice(0, -60));
  await expect(shared.getByText('Your personal link is incomplete')).toBeVisible();
  await shared.getByLabel('Paste a link').fill(` ${link.replaceAll(/.{1,40}/g, '> $&\n')} `);
  await button(shared, 'Open link').click();
  await button(shared, 'Use this browser as Ann').click();
  await expect(button(shared, 'A1 You')).toBeVisible();
  expect(shared.url()).not.toContain('#');

  await goTo(shared, 'My events');
  await button(shared, 'Sign out').click();
  await expect(shared.getByText('You have signed out')).toBeVisible({ timeout: 15_000 });
  await shared.getByLabel('Paste a link').fill(invite);
  await button(shared, 'Open link').click();
  await expect(button(shared, 'A1 Ann')).toBeDisabled();

  // The link also outlasts its routes.
  for (const old of [link.replace('#', '/settings#'), link.replace('/events/', '/shows/')]) {
    const phone = await open(browser, old);
    await button(phone, 'Use this browser as Ann').click();
    await expect(button(phone, 'A1 You')).toBeVisible();
  }
});

test('a half-typed name is described on other pages, and its notice leads back after a reload', async ({ browser }) => {
  const ann = await open(browser, '/');
  await createEvent(ann);
  await goTo(ann, 'Members');
  await ann.getByLabel('Change your name').fill('Ann <b>Lee</b>');
  await goTo(ann, 'Seats');
  const notice = ann.getByText('Change your name to Ann <b>Lee</b>');
  await expect(notice).toBeVisible();

  await ann.reload();
  await expect(notice).toBeVisible();
  await button(ann, 'Edit').click();
  await expect(ann.getByLabel('Change your name')).toHaveValue('Ann <b>Lee</b>');
  await expect(ann.getByLabel('Change your name')).toBeFocused();
  await expect(notice).toBeHidden();

  await goTo(ann, 'Seats');
  await button(ann, 'Discard').click();
  await goTo(ann, 'Members');
  await expect(ann.getByLabel('Change your name')).toHaveValue('');
});

test('on a phone, a double click books once, and no notice moves the seats', async ({ browser }) => {
  const ann = await open(browser, '/');
  await createEvent(ann);
  const ben = await open(browser, await shareLink(ann));
  await ben.setViewportSize({ width: 375, height: 600 });
  await enterName(ben, 'Ben');
  await expect(ben.getByLabel('Your name')).toBeHidden();
  const place = () => button(ben, 'C4 Free').boundingBox();
  const before = await place();

  await button(ben, 'A1 Free').dblclick({ delay: 50 });
  await expect(button(ben, 'Create my link')).toBeVisible();
  await expect(ben.getByText('All changes are saved')).toBeInViewport();
  await expect(button(ben, 'A1 You')).toBeVisible();
  expect(await place()).toEqual(before);

  await button(ben, 'Dismiss').scrollIntoViewIfNeeded();
  const scrolled = await place();
  expect(scrolled).not.toEqual(before);
  await button(ben, 'Dismiss').press('Enter');
  await expect(button(ben, 'Dismiss')).toBeHidden();
  expect(await place()).toEqual(scrolled);
});

test('an owner replaces her personal link, gets a share link for each role, and ends her link', async ({ page }) => {
  await page.goto('/');
  await createEvent(page);
  const seats = page.url();
  await goTo(page, 'Devices');
  for (const name of ['Create my link', 'I have saved it', 'Replace my link', 'Replace', 'I have saved it']) {
    await button(page, name).click();
  }
  await expect(page.locator('textarea')).toHaveCount(2);
  for (const role of ['Can book', 'Can view']) expect(await page.getByLabel(role).inputValue()).toContain(`${seats}#`);

  const questions: string[] = [];
  page.on('dialog', (dialog) => {
    questions.push(dialog.message());
    return dialog.accept();
  });
  await button(page, 'Remove').click();
  await expect(page.getByText('Your personal link no longer works')).toBeVisible();
  expect(questions).toEqual([expect.stringContaining('The link that you have saved will stop working')]);
});

test('a member leaves, the only owner cannot, and her sign-out clears all her tabs', async ({ browser }) => {
  const hers = await browser.newContext();
  const ann = await open(hers, '/');
  await createEvent(ann);
  const ben = await open(browser, await shareLink(ann));
  for (const page of [ben, ann]) {
    await goTo(page, 'Members');
    await button(page, 'Leave').click();
  }
  await expect(ben.getByText('You have left')).toBeVisible();
  await expect(ann.getByText('Make somebody else an owner first')).toBeVisible();

  const invite = await shareLink(ann);
  const lists = [await open(hers, '/'), await open(hers, '/')];
  for (const tab of lists) {
    await tab.getByLabel('New event').fill('Surprise party');
    await tab.getByLabel('Paste a link').fill(invite);
  }
  await button(lists[0], 'Sign out').click();
  for (const tab of [...lists, ann]) {
    await expect(tab.getByText('You have signed out')).toBeVisible();
    await expect(tab.getByLabel('Paste a link')).toHaveValue('');
    await expect(tab.locator('body')).not.toContainText('Film night');
  }
  for (const tab of lists) await expect(tab.getByLabel('New event')).toHaveValue('');
  await expect(ann.getByLabel('Share link')).toHaveCount(0);
  await expect(ann).not.toHaveTitle('Film night');
});
