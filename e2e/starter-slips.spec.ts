/** The starter does what its user means after a double click, a long paste, a conflict or a batch of refusals. */
import type { Locator, Page } from 'playwright/test';
import { expect } from './fixtures.ts';
import { add, button, cards, leaveInTurn, linkOf, newTab, region, starterTest, status } from './starter.ts';

const test = starterTest();

const saved = 'All changes are saved';
const phone = { viewport: { width: 375, height: 740 }, hasTouch: true };
const editor = (page: Page): Locator => page.getByLabel('Card text');

async function move(page: Page, text: string, key: string): Promise<void> {
  await button(page, `Move ${text}`).press('Space');
  await expect(page.locator('[data-dnd-dragging]')).toBeVisible();
  await page.keyboard.press(key);
  await page.keyboard.press('Space');
  await expect(page.locator('[data-dnd-placeholder]')).toHaveCount(0);
}

test('a double click removes one card, and still undoes two changes @long', async ({ visit }) => {
  const ann = await visit('Ann', undefined, phone);
  await add(ann, 'To do', 'Pack', 'Cook', 'Read');
  await button(ann, 'Remove Pack').dblclick({ delay: 50 });
  await expect(status(ann)).toHaveText(saved);
  await expect(cards(ann, 'To do')).toHaveText(['Cook', 'Read']);
  await button(ann, 'Undo').dblclick({ delay: 50 });
  await expect(cards(ann, 'To do')).toHaveText(['Pack', 'Cook']);
});

test('Try all again brings back what its user last saw, once @long', async ({ visit }) => {
  const ann = await visit('Ann');
  await add(ann, 'Doing', 'Pack', 'Cook');
  const ben = await leaveInTurn(ann, await visit('Ben', await linkOf(ann), phone), 'Doing', 'Read');
  await add(ben, 'Doing', 'Swim');
  for (const letters of [' f', 'a', 'r']) {
    await button(ben, /^Swim/).click();
    await ben.keyboard.type(`${letters}\n`);
  }
  await move(ben, 'Swim far', 'ArrowRight');
  await expect(cards(ben, 'Done')).toHaveText(['Swim far']);
  await add(ben, 'Doing', 'Sail');
  await button(ben, 'Remove Sail').click();

  await newTab(ann.context(), ben.url());
  await expect(status(ben)).toContainText('6 unsaved changes to review');
  await ben.reload();
  await expect(region(ben, 'Refused cards')).toContainText('Move “Swim far” to Done');
  await button(ben, 'Try all again').click();
  await expect(status(ben)).toHaveText(saved);
  await expect(ben.locator('.card')).toHaveText(['Pack', 'Cook', 'Read', 'Swim far']);
  await expect(cards(ben, 'Done')).toHaveText(['Swim far']);
});

test('a pasted text that is too long is refused, and stays in its field @long', async ({ visit }) => {
  const ann = await visit('Ann', undefined, phone);
  const text = 'Tent, '.repeat(200);
  await add(ann, 'To do', 'Pack');
  await button(ann, 'Pack').click();
  for (const field of [editor(ann), ann.getByLabel('New card in Doing'), ann.getByLabel('Board title')]) {
    await field.selectText();
    await ann.keyboard.insertText(text);
    await field.press('Enter');
    await expect(ann.getByRole('alert')).toContainText('too long');
    await expect(field).toHaveValue(text);
    await expect(status(ann)).toContainText('unsaved text');
    await field.fill('Tent');
    await field.press('Enter');
    await expect(status(ann)).toHaveText(saved);
  }
  await ann.getByLabel('Your name').selectText();
  await ann.keyboard.insertText(text);
  await expect(ann.getByRole('alert')).toContainText('first 30 characters');
  await expect(ann.getByLabel('Your name')).toHaveValue(text);
});

test('History offers the earlier order @long', async ({ visit }) => {
  const ann = await visit('Ann', undefined, phone);
  await add(ann, 'To do', 'Pack', 'Cook', 'Read');
  await expect(status(ann)).toHaveText(saved);
  await button(ann, 'History').click();
  await expect(ann.getByRole('dialog')).toContainText('has everything');
  await ann.reload();
  await move(ann, 'Pack', 'ArrowDown');
  await expect(cards(ann, 'To do')).toHaveText(['Cook', 'Pack', 'Read']);
  await expect(status(ann)).toHaveText(saved);
  await button(ann, 'History').click();
  await expect(ann.getByRole('dialog')).toContainText('Reordered in To do');
  await button(ann, 'Select all').click();
  await button(ann, 'Bring back 1 item').click();
  await expect(cards(ann, 'To do')).toHaveText(['Pack', 'Cook', 'Read']);
});

test('Discard discards an outdated edit, by mouse, touch and keyboard @long', async ({ visit }) => {
  const ann = await visit('Ann', undefined, phone);
  await add(ann, 'To do', 'Pack');
  const ben = await visit('Ben', await linkOf(ann));
  const discard = button(ann, 'Discard');
  async function byKeyboard(): Promise<void> {
    while (!(await discard.evaluate((it) => it === document.activeElement))) await ann.keyboard.press('Shift+Tab');
    await ann.keyboard.press('Enter');
  }
  async function conflict(): Promise<void> {
    for (const page of [ann, ben]) await page.locator('.card .text').click();
    await ann.keyboard.type(' the tent');
    await ben.keyboard.type('!\n');
    await expect(discard).toBeVisible();
  }

  for (const press of [() => discard.click({ delay: 100 }), () => discard.tap(), byKeyboard]) {
    await conflict();
    await press();
    await expect(status(ann)).toHaveText(saved);
    await expect(editor(ann)).toHaveCount(0);
  }
  await expect(cards(ann, 'To do')).toHaveText(['Pack!!!']);

  await conflict();
  await button(ann, 'Save mine').click();
  await expect(cards(ben, 'To do')).toHaveText(['Pack!!! the tent']);
});

test('Undo withdraws a refused edit, and no older card @long', async ({ visit }) => {
  const ann = await visit('Ann', undefined, phone);
  await add(ann, 'To do', 'Pack', 'Cook');
  const ben = await visit('Ben', await linkOf(ann));
  for (const page of [ann, ben]) await button(page, 'Pack').click();
  await ann.keyboard.type(' the tent');
  await ben.keyboard.type('!\n');
  await expect(button(ann, 'Save mine')).toBeVisible();
  await ann.keyboard.press('Enter');
  await expect(region(ann, 'Refused cards')).toContainText('Pack the tent');
  await button(ann, 'Undo').click();
  await expect(status(ann)).toHaveText(saved);
  await expect(cards(ann, 'To do')).toHaveText(['Pack!', 'Cook']);
  await button(ann, 'Redo').click();
  await expect(region(ann, 'Refused cards')).toContainText('Pack the tent');
  await expect(button(ann, 'Redo')).toBeFocused();

  await button(ann, 'Cook').click();
  await ann.keyboard.insertText('!'.repeat(1000));
  await button(ann, 'Undo').click();
  await expect(editor(ann)).toHaveCount(0);
  await expect(cards(ann, 'To do')).toHaveText(['Pack!', 'Cook']);
});

test('an unsaved card is marked until it is saved @long', async ({ visit }) => {
  const ann = await visit('Ann');
  const ben = await leaveInTurn(ann, await visit('Ben', await linkOf(ann), phone), 'To do', 'Pack');
  await add(ben, 'Done', 'Swim', 'Sail');
  await button(ben, 'Undo').click();
  await ben.reload();
  const mark = ben.getByRole('img', { name: 'Not saved yet' });
  await expect(ben.locator('.card').filter({ has: mark })).toHaveText(['Swim']);
  await newTab(ann.context(), ben.url());
  await expect(status(ben)).toHaveText(saved);
  await expect(mark).toHaveCount(0);
});

test('removing a card by keyboard keeps the focus in its column, and a fourth column fits @long', async ({ visit }) => {
  const ann = await visit('Ann');
  await add(ann, 'To do', 'Pack', 'Cook', 'Read');
  for (const [removed, focused] of [
    ['Cook', button(ann, 'Read')],
    ['Read', button(ann, 'Pack')],
    ['Pack', ann.getByLabel('New card in To do')],
  ] as const) {
    await button(ann, `Remove ${removed}`).press('Enter');
    await expect(button(ann, removed)).toHaveCount(0);
    await expect(focused).toBeFocused();
  }
  await region(ann, 'Done').evaluate((column) => column.after(column.cloneNode(true)));
  const tops = await ann.locator('.column').evaluateAll((all) => all.map((it) => it.getBoundingClientRect().top));
  expect(tops).toEqual(Array(4).fill(tops[0]));
});

test('a choice outside a form is no unsaved text @long', async ({ visit }) => {
  const ann = await visit('Ann', undefined, phone);
  const choices = `<select aria-label="Access"><option>Can edit<option>Can view</select>
    <input type="checkbox" aria-label="Hide" /><input aria-label="Note" />`;
  await ann.getByRole('main').evaluate((main, html) => main.insertAdjacentHTML('beforeend', html), choices);
  await ann.getByLabel('Access').selectOption('Can view');
  await ann.getByLabel('Hide').check();
  await ann.getByLabel('Note').fill('Half');
  await expect(status(ann)).toContainText('unsaved text');
  await ann.getByLabel('Note').clear();
  await expect(status(ann)).toHaveText(saved);
});

test("the rest of a double click on a notice's button does not reach the page @long", async ({ visit }) => {
  const ann = await visit('Ann');
  await add(ann, 'To do', 'Tent, '.repeat(200));
  await ann.evaluate(() => addEventListener('click', ({ detail }) => (document.title += ` ${detail}`)));
  await button(ann, 'OK').dblclick({ delay: 100 });
  await ann.getByLabel('Your name').click();
  await expect(ann).toHaveTitle('Untitled board 1 1');
});
