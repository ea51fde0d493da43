/** "Continue without" in the starter: splits, and the changes that a recovery drops. */
import type { Locator, Page } from 'playwright/test';
import { expect } from './fixtures.ts';
import {
  add,
  button,
  cards,
  dragTo,
  drop,
  leaveInTurn,
  linkOf,
  newTab,
  region,
  starterTest,
  storedCopies,
  status,
  type Visit,
} from './starter.ts';

const test = starterTest();
test.describe.configure({ timeout: 300_000 });

const offer = (page: Page): Locator => page.getByRole('form', { name: 'Lost changes' });
const saved = (page: Page): Promise<void> => expect(status(page)).toHaveText('All changes are saved');

async function continueAlone(page: Page): Promise<void> {
  await button(page, /Continue without/).click();
  await button(page, 'Continue, and accept the loss').click();
  await saved(page);
}

/** Ann leaves last. Ben and Eve each continue alone, with a card of their own, and then meet. */
async function split(visit: Visit) {
  const ann = await visit('Ann');
  await add(ann, 'To do', 'Pack', 'Cook');
  const link = await linkOf(ann);
  const address = ann.url();
  const users = [await visit('Ben', link), await visit('Eve', link)];
  for (const [place, user] of users.entries()) {
    await expect(cards(user, 'To do')).toHaveCount(2);
    await user.goto('about:blank');
    await add(ann, 'Done', `Late ${place}`);
    await saved(ann);
  }
  await ann.goto('about:blank');
  for (const [place, user] of users.entries()) {
    await user.goto(address);
    await add(user, 'Doing', `Alone ${place}`);
    await continueAlone(user);
    await user.goto('about:blank');
  }
  for (const user of users) await user.goto(address);
  for (const user of users) await expect(status(user)).toContainText('separate');
  const [ben = ann, eve = ann] = users;
  const [survivor, other] = (await button(ben, 'Dismiss').isVisible()) ? [ben, eve] : [eve, ben];
  return { ann, survivor, other, address };
}

test('a split lasts across reloads, and ends with every card once, also for a third browser', async ({
  visit,
}, info) => {
  const { ann, survivor, other, address } = await split(visit);
  await button(survivor, 'Remove Cook').click();
  await expect(cards(survivor, 'To do')).toHaveText(['Pack']);
  await survivor.goto('about:blank');
  await other.reload();
  await expect(status(other)).toContainText('separate');
  await other.screenshot({ path: info.outputPath('split.png') });
  await survivor.goto(address);
  await expect(button(survivor, 'Dismiss')).toBeVisible();

  await button(other, 'Join the shared board').click();
  await Promise.all([button(other, 'Join').click(), button(survivor, 'Dismiss').click()]);
  await expect(offer(other)).toContainText('Alone');
  await other.reload();
  await expect(offer(other)).not.toContainText('Cook');
  await other.screenshot({ path: info.outputPath('offer.png') });
  await button(other, 'Add to the board').click();

  await ann.goto(address);
  await button(ann, 'Open again').click();
  await button(ann, 'Add to the board').click();
  for (const page of [ann, survivor, other]) {
    await expect
      .poll(async () => (await cards(page, 'Doing').allTextContents()).toSorted())
      .toEqual(['Alone 0', 'Alone 1']);
    await expect(cards(page, 'Done')).toHaveText(['Late 0', 'Late 1']);
    await expect(cards(page, 'To do')).toHaveText(['Pack']);
    await saved(page);
    await expect(offer(page)).toBeHidden();
  }
  await ann.getByRole('link', { name: 'My boards' }).click();
  await expect(ann.getByRole('listitem')).toHaveCount(1);
});

test('a user who joins while the others are away keeps the board, and can continue again @long', async ({ visit }) => {
  const { survivor, other, address } = await split(visit);
  await survivor.goto('about:blank');
  await button(other, 'Join the shared board').click();
  await button(other, 'Join').click();
  await expect(status(other)).toContainText('Waiting to join the other version');
  await add(other, 'To do', 'Meanwhile');
  await expect(status(other)).toContainText('1 unsaved change');
  const tab = await newTab(other.context(), address);
  await other.close({ runBeforeUnload: false });
  await expect(cards(tab, 'Doing')).toHaveCount(1);
  await expect(button(tab, 'Cancel joining')).toBeVisible();

  await survivor.goto(address);
  await expect(cards(survivor, 'To do')).toHaveText(['Pack', 'Cook', 'Meanwhile']);
  await expect(offer(tab).getByRole('checkbox')).not.toHaveCount(0);
  await expect(offer(tab)).not.toContainText('Meanwhile');
  await button(tab, 'Add to the board').click();
  await expect(cards(survivor, 'Doing')).toHaveCount(2);
});

test('an edit of a removed card returns only if it is ticked, and a full column takes no card away', async ({
  visit,
}, info) => {
  const ann = await visit('Ann', undefined, { viewport: { width: 390, height: 844 } });
  await add(ann, 'To do', 'Pack');
  const address = ann.url();
  const first = await visit('Ben', await linkOf(ann));
  await expect(cards(first, 'To do')).toHaveText(['Pack']);
  const ben = await leaveInTurn(ann, first, 'Doing', 'Lost');
  await ben.goto('about:blank');
  const annAgain = await newTab(ann.context(), address);
  await button(annAgain, 'Pack').click();
  await annAgain.getByLabel('Card text').fill('Pack the tent');
  await annAgain.keyboard.press('Enter');
  await saved(annAgain);
  await annAgain.goto('about:blank');

  await ben.goto(address);
  await button(ben, 'Remove Pack').click();
  await add(ben, 'Doing', 'One', 'Two', 'Three');
  await button(ben, /Continue without/).click();
  await ben.screenshot({ path: info.outputPath('dialog.png') });
  await ben.keyboard.press('Escape');
  await continueAlone(ben);

  await annAgain.goto(address);
  await button(annAgain, 'Open again').click();
  await expect(offer(annAgain).getByRole('checkbox', { name: 'Pack the tent' })).not.toBeChecked();
  await annAgain.screenshot({ path: info.outputPath('phone.png') });
  await button(annAgain, 'Add to the board').click();
  await expect(cards(ben, 'To do')).toHaveText(['Lost']);
  await expect(offer(annAgain)).toBeHidden();
});

/** Ann and Ben share a card. She works on alone, he continues without her, and she returns. */
async function workApart(visit: Visit, hers: (ann: Page) => Promise<void>, his?: (ben: Page) => Promise<void>) {
  const ann = await visit('Ann');
  await add(ann, 'To do', 'Pack');
  const address = ann.url();
  const ben = await visit('Ben', await linkOf(ann));
  await expect(cards(ben, 'To do')).toHaveText(['Pack']);
  await ben.goto('about:blank');
  await hers(ann);
  await saved(ann);
  await ann.reload();
  await saved(ann);
  await ann.goto('about:blank');
  await ben.goto(address);
  await continueAlone(ben);
  await his?.(ben);
  await ann.goto(address);
  await button(ann, 'Open again').click();
  return { ann, ben };
}

test('a copy with nothing to offer stays until its user deletes it', async ({ visit }) => {
  const { ann } = await workApart(visit, async (page) => {
    await add(page, 'To do', 'Cook');
    await button(page, 'Remove Cook').click();
  });
  await expect(region(ann, 'Lost changes')).toContainText('nothing in it to add');
  await ann.reload();
  await button(ann, 'Discard').click();
  expect(await storedCopies(ann)).toBe(1);
  await button(ann, 'Delete the copy').click();
  await expect.poll(() => storedCopies(ann)).toBe(0);
});

test('a copy outlasts a refusal of its change, and is deleted once the board has that change', async ({ visit }) => {
  const move = (page: Page): Promise<void> => dragTo(page, 'Pack', 'Doing').then(() => drop(page));
  const others = ['One', 'Two', 'Three'];
  const { ann, ben } = await workApart(visit, move, (page) => add(page, 'Doing', ...others));
  await expect(cards(ann, 'Doing')).toHaveCount(3);
  await button(ann, 'Add to the board').click();
  await expect(ann.getByText('“Doing” is full')).toBeVisible();
  await expect(offer(ann)).toBeVisible();
  await ann.reload();
  await expect(offer(ann)).toContainText('Move “Pack”');
  for (const text of others) await button(ben, `Remove ${text}`).click();
  await move(ben);
  await expect.poll(() => storedCopies(ann)).toBe(0);
});
