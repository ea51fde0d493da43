/** The starter sends the waiting changes of a closed board from its other pages, and lists what was refused. */
import { accessibilityViolations } from './accessibility.ts';
import { expect } from './fixtures.ts';
import { add, button, cards, leaveInTurn, linkOf, newTab, region, starterTest, status } from './starter.ts';

const test = starterTest();

const phone = { viewport: { width: 375, height: 740 }, hasTouch: true };

test('the list sends waiting changes, and shows that one was refused @long', async ({ visit }) => {
  const ann = await visit('Ann');
  await add(ann, 'Doing', 'Pack', 'Cook');
  const ben = await leaveInTurn(ann, await visit('Ben', await linkOf(ann), phone), 'Doing', 'Read');
  const board = ben.url();
  await add(ben, 'Doing', 'Swim');
  await add(ben, 'To do', 'Sail');
  await ben.getByRole('link', { name: 'My boards' }).click();
  const row = ben.getByRole('listitem');
  await expect(row).toContainText('unsaved changes: 2');

  const returned = await newTab(ann.context(), board);
  await expect(cards(returned, 'To do')).toHaveText(['Sail']);
  await expect(row).toContainText(/unsaved changes: 1\s*Refused: 1/);
  await ben.screenshot({ path: test.info().outputPath('list.png') });
  expect(await accessibilityViolations(ben)).toEqual([]);
  await expect(returned.getByRole('list', { name: 'Online' })).not.toContainText('Ben');
  await add(returned, 'Done', 'Rest');
  await expect(status(returned)).toHaveText('All changes are saved');

  await row.getByRole('link').click();
  await expect(region(ben, 'Refused cards')).toContainText('Swim');
});

test('the page of another board sends them too @long', async ({ visit }) => {
  const ann = await visit('Ann');
  const ben = await leaveInTurn(ann, await visit('Ben', await linkOf(ann)), 'Doing', 'Read');
  const board = ben.url();
  await add(ben, 'To do', 'Sail');
  await ben.getByRole('link', { name: 'My boards' }).click();
  await button(ben, 'New board').click();
  await expect(region(ben, 'To do')).toBeVisible();
  await ben.reload();

  await expect(cards(await newTab(ann.context(), board), 'To do')).toHaveText(['Sail']);
  await expect(cards(ben, 'To do')).toHaveText([]);
});
