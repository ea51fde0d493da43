/** Tests the three demo applications (board, booking, chat) with several users, and with several tabs of one user. */
import type { Locator, Page } from 'playwright';
import type { PageAddress, TabMember } from '../toolkit/playwright/index.ts';
import { createSignalingServer } from '../signaling-server/index.ts';
import { accessibilityViolations } from './accessibility.ts';
import { expect, test } from './fixtures.ts';

type User = Pick<TabMember<never, never, never>, 'page' | 'crash' | 'reload' | 'reopen'>;

/** Returns `cluster` options for three users who open the given application. */
function threeAt(application: string): { readonly members: 3; readonly url: (to: PageAddress) => string } {
  return {
    members: 3,
    url: ({ signaling, invite }) => `${application}?signaling=${encodeURIComponent(signaling)}${invite ?? ''}`,
  };
}

const pagesOf = (users: readonly User[]): Page[] => users.map(({ page }) => page);

const syncStatus = (page: Page): Locator => page.locator('.flotilla-sync [data-kind="status"]');

async function addCard(page: Page, title: string): Promise<void> {
  const text = page.getByLabel('New card in To do');
  await text.fill(title);
  await text.press('Enter');
}

async function callMe(page: Page, name: string): Promise<void> {
  await page.getByLabel('Your name').fill(name);
  await page.getByLabel('Your name').press('Enter');
}

/**
 * Crashes two of three tabs and makes a change in the third. Checks that the pending change survives a reload, and is
 * applied exactly once after the other two tabs reopen.
 */
async function changeOffline(
  users: readonly [User, User, User, ...User[]],
  { act, shows }: { readonly act: (page: Page) => Promise<void>; readonly shows: (page: Page) => Locator },
): Promise<void> {
  const [leader, one, other] = users;
  // The tabs crash without a graceful shutdown, so the group has no quorum.
  await Promise.all([leader.crash(), other.crash()]);
  const status = syncStatus(one.page);
  await expect(one.page.getByLabel('Connection')).toContainText('Waiting');
  await act(one.page);
  await expect(status).toContainText('1 unsaved change');
  await one.reload();
  await expect(status).toContainText('1 unsaved change');
  await expect(shows(one.page)).toHaveCount(1);
  await Promise.all([leader.reopen(), other.reopen()]);
  for (const page of pagesOf(users)) {
    await expect(page.getByLabel('Connection')).toContainText('Connected');
    await expect(shows(page)).toHaveCount(1);
  }
  await expect(status).toContainText('All changes are saved');
}

test('the Examples page leads to each application, which marks Examples in the top bar @long', async ({
  openTab,
  demo,
}) => {
  const page = await openTab(`${demo}examples/`);
  const bar = page.getByRole('navigation', { name: 'Flotilla' });
  await expect(bar.getByRole('link')).toHaveText(['Flotilla', 'Docs', 'Learn', 'Visualizer', 'Live', 'Examples']);
  expect(await accessibilityViolations(page)).toEqual([]);
  for (const name of ['Board', 'Booking', 'Chat']) {
    await page.getByRole('link', { name, exact: true }).click();
    await expect(page.getByRole('button', { name: 'Share' })).toBeVisible();
    await expect(bar.locator('[aria-current]')).toHaveText('Examples');
    expect(await accessibilityViolations(page), name).toEqual([]);
    await bar.getByRole('link', { name: 'Examples' }).click();
  }
});

test('two tabs of one user share a board, and a card added offline is sent after both tabs have closed @long', async ({
  cluster,
  demo,
}) => {
  const { members: users } = await cluster(threeAt(`${demo}board/`));
  const [{ page: first }, ...friends] = users;
  const address = first.url();
  const open = async (): Promise<Page> => {
    const page = await first.context().newPage();
    await page.goto(address);
    return page;
  };
  const second = await open();
  const toDo = (page: Page): Locator => page.getByRole('region', { name: 'To do' });
  await addCard(second, 'Buy paint');
  for (const page of [second, ...pagesOf(users)]) await expect(toDo(page)).toContainText('Buy paint');

  await Promise.all(friends.map((friend) => friend.crash()));
  await expect(second.getByLabel('Connection')).toContainText('Waiting');
  await addCard(second, 'Repair the net');
  await expect(syncStatus(first)).toContainText('1 unsaved change in another tab');
  await second.close();
  await first.close();
  const next = await open();
  await expect(toDo(next).getByText('Repair the net')).toHaveCount(1);
  await expect(syncStatus(next)).toContainText('1 unsaved change');
  await Promise.all(friends.map((friend) => friend.reopen()));
  for (const { page } of friends) await expect(toDo(page).getByText('Repair the net')).toHaveCount(1);
  await expect(syncStatus(next)).toContainText('All changes are saved');
});

test('a card waits for an earlier one in a paused tab, until the user sends it anyway @long', async ({
  cluster,
  demo,
}) => {
  const { members: users } = await cluster(threeAt(`${demo}board/`));
  const [{ page: first }, ...friends] = users;
  const second = await first.context().newPage();
  await second.goto(first.url());
  const toDo = (page: Page): Locator => page.getByRole('region', { name: 'To do' });
  await addCard(second, 'Buy paint');
  for (const page of pagesOf(users)) await expect(toDo(page)).toContainText('Buy paint');

  await Promise.all(friends.map((friend) => friend.crash()));
  await expect(second.getByLabel('Connection')).toContainText('Waiting');
  await addCard(second, 'Repair the net');
  await expect(syncStatus(first)).toContainText('1 unsaved change in another tab');
  const debug = await second.context().newCDPSession(second);
  await debug.send('Debugger.enable');
  await debug.send('Debugger.pause');
  await addCard(first, 'Mow the lawn');
  await Promise.all(friends.map((friend) => friend.reopen()));
  await expect(syncStatus(first)).toContainText('an earlier change in another tab', { timeout: 30_000 });
  for (const { page } of friends) await expect(toDo(page)).not.toContainText('Mow the lawn');

  await first.getByRole('button', { name: 'Send anyway' }).click();
  await first.getByRole('button', { name: 'Send', exact: true }).click();
  for (const { page } of friends) await expect(toDo(page)).toContainText('Mow the lawn');
  await debug.detach();
  for (const page of pagesOf(users)) await expect(toDo(page).getByText('Repair the net')).toHaveCount(1);
});

test('a card added or moved in one tab appears in all tabs, and offline changes survive a reload @long', async ({
  cluster,
  demo,
}) => {
  const { members: users } = await cluster(threeAt(`${demo}board/`));
  const pages = pagesOf(users);
  const [{ page: one }, { page: two }, { page: three }] = users;
  await addCard(one, 'Buy paint');
  for (const page of pages) await expect(page.getByRole('region', { name: 'To do' })).toContainText('Buy paint');
  await two.getByRole('button', { name: 'Move Buy paint' }).press('ArrowRight');
  for (const page of pages) await expect(page.getByRole('region', { name: 'Doing' })).toContainText('Buy paint');
  await three.getByText('Buy paint').dragTo(three.getByRole('region', { name: 'Done' }));
  for (const page of pages) await expect(page.getByRole('region', { name: 'Done' })).toContainText('Buy paint');

  await changeOffline(users, {
    act: (page) => addCard(page, 'Repair the net'),
    shows: (page) => page.getByRole('region', { name: 'To do' }).getByText('Repair the net'),
  });
});

test('a user can create, name, share and edit a board, and find it in the board list', async ({
  openTab,
  demo,
  signaling,
}) => {
  const address = `${demo}board/?signaling=${encodeURIComponent(signaling.url)}`;
  const page = await openTab(address);
  const check = async (): Promise<void> => {
    expect(await accessibilityViolations(page)).toEqual([]);
  };
  await expect(page.getByText('Type the first card')).toBeVisible();
  await addCard(page, 'Buy paint');
  await page.getByLabel('Name of this board').fill('The boat');
  await page.getByLabel('Name of this board').press('Enter');
  await callMe(page, 'Ann');
  await expect(syncStatus(page)).toContainText('All changes are saved');
  await page.getByRole('button', { name: 'Share' }).click();
  await expect(page.getByText('The link only works on this computer')).toBeVisible();
  const link = await page.getByLabel('Link', { exact: true }).inputValue();
  await check();
  await page.keyboard.press('Escape');

  await page.getByRole('link', { name: 'All boards' }).click();
  await expect(page.getByRole('link', { name: 'The boat' })).toBeVisible();
  await check();
  await page.getByRole('link', { name: 'New board' }).click();
  await expect(page.getByText('Type the first card')).toBeVisible();
  // Simulates pasting the link into the address bar of the open tab.
  await page.evaluate((pasted) => location.assign(pasted), link);
  await page.getByText('Buy paint').click();
  await page.getByLabel('Card text').fill('Buy red paint');
  await check();
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Undo' }).click();
  await expect(page.getByText('Buy paint')).toBeVisible();
});

test("a card's typed text survives another user's move, edit and removal, a reload, and being too long @long", async ({
  cluster,
  demo,
}) => {
  const { members: users } = await cluster(threeAt(`${demo}board/`));
  const [{ page: ann }, second] = users;
  const bob = second.page;
  await bob.setViewportSize({ width: 375, height: 667 });
  const text = bob.getByLabel('Card text');
  await addCard(ann, 'Paint');
  await bob.getByRole('button', { name: 'Paint', exact: true }).click();
  await bob.keyboard.press('Backspace');
  await bob.keyboard.type('Buy paint');
  for (const _ of 'paint') await bob.keyboard.press('ArrowLeft');
  await ann.getByRole('button', { name: 'Move Paint' }).press('ArrowRight');
  await expect(bob.getByRole('region', { name: 'Doing' }).getByLabel('Card text')).toBeFocused();
  await bob.keyboard.type('red ');
  await expect(text).toHaveValue('Buy red paint');

  await ann.getByRole('button', { name: 'Paint', exact: true }).click();
  await ann.getByLabel('Card text').fill('Buy oil');
  await ann.keyboard.press('Enter');
  await expect(bob.getByText('has meanwhile been changed to “Buy oil”')).toBeInViewport();
  await bob.keyboard.press('Enter');
  await second.reload();
  await expect(text).toHaveValue('Buy red paint');
  await expect(ann.getByRole('main')).toContainText('Buy oil');
  await bob.getByRole('button', { name: 'Save mine' }).click();
  await expect(ann.getByRole('main')).toContainText('Buy red paint');

  const long = 'word '.repeat(50);
  await bob.getByRole('button', { name: 'Buy red paint', exact: true }).click();
  await bob.keyboard.insertText(long);
  await bob.keyboard.press('Enter');
  await expect(bob.getByText('A card holds at most 200 characters')).toBeInViewport();
  await expect(text).toHaveValue(long);
  await bob.getByRole('button', { name: 'OK', exact: true }).click();

  await text.fill('Buy a brush');
  await ann.getByRole('button', { name: 'Buy red paint', exact: true }).click();
  await ann.getByRole('button', { name: 'Remove', exact: true }).click();
  await bob.getByRole('button', { name: 'Keep my text' }).click();
  await expect(ann.getByRole('region', { name: 'To do' })).toContainText('Buy a brush');
});

test("a scrolled phone shows each refused change to a board, and an undo keeps another user's name @long", async ({
  cluster,
  demo,
}) => {
  const group = await cluster(threeAt(`${demo}board/`));
  const [first, second, third] = group.members;
  const ann = first.page;
  const bob = second.page;
  await bob.setViewportSize({ width: 375, height: 667 });
  const name = (page: Page): Locator => page.getByLabel('Name of this board');
  const rename = async (page: Page, to: string): Promise<void> => {
    await name(page).fill(to);
    await name(page).press('Enter');
  };
  await rename(ann, 'The boat');
  await expect(name(bob)).toHaveValue('The boat');
  await name(bob).fill('');
  await bob.keyboard.insertText('x'.repeat(81));
  await expect(bob.getByText('Use at most 80 characters')).toBeVisible();
  await rename(bob, 'Our boat');
  await expect(name(ann)).toHaveValue('Our boat');
  await ann.getByRole('button', { name: 'Undo' }).click();
  await expect(ann.getByText('Someone else has named the board “Our boat”')).toBeVisible();
  await expect(name(ann)).toHaveValue('Our boat');

  for (let i = 0; i < 20; i++) await addCard(ann, `Card ${i}`);
  await expect(bob.getByRole('main')).toContainText('Card 19');
  const partition = await group.partition([first, third], [second]);
  const move = (page: Page, card: number): Promise<void> =>
    page.getByRole('button', { name: `Move Card ${card}`, exact: true }).press('ArrowRight');
  for (const card of [0, 1]) {
    await move(ann, card);
    await move(ann, card);
    await move(bob, card);
  }
  await expect(syncStatus(ann)).not.toContainText('Saving');
  await bob.evaluate(() => scrollTo(0, 400));
  await partition.undo();
  const refusals = bob.getByText('Not saved: Someone else has moved this card to “Done”');
  await expect(refusals).toHaveCount(2);
  await expect(refusals.first()).toBeInViewport();
  const card = bob.getByRole('button', { name: 'Card 10', exact: true });
  // A locator's click may scroll the page itself.
  await bob.getByRole('button', { name: 'Discard', exact: true }).first().hover();
  const place = await card.boundingBox();
  await bob.mouse.down();
  await bob.mouse.up();
  await expect(refusals).toHaveCount(1);
  expect(await card.boundingBox()).toEqual(place);
  await bob.getByRole('button', { name: 'Move anyway' }).click();
  await expect(ann.getByRole('region', { name: 'Doing' }).getByRole('listitem')).toHaveCount(1);
});

test('when two boards have the same room name, a user picks one, and the room then opens that board @long', async ({
  browserContext,
  demo,
  signaling,
}) => {
  const elsewhere = await createSignalingServer({ port: 0 });
  /** Opens the board on a separate origin for each user, so that each user has separate storage. */
  const open = async (user: string, room: string, server = signaling): Promise<Page> => {
    const address = new URL(`${demo}board/`);
    address.hostname = `${user.toLowerCase()}.${address.hostname}`;
    address.search = String(new URLSearchParams({ room, signaling: server.url }));
    const page = await browserContext.newPage();
    await page.addInitScript((name) => localStorage.setItem('flotilla-demo-name', name), user);
    await page.goto(address.href);
    return page;
  };
  const card = (page: Page, title: string): Locator => page.getByRole('region', { name: 'To do' }).getByText(title);
  const choice = (page: Page): Locator => page.getByRole('alert', { name: 'Name conflict' });
  const far = await open('Ann', 'Mia’s kitchen ', elsewhere);
  const create = (page: Page) => page.getByRole('button', { name: 'Create a new board here' }).click();
  await create(far);
  await addCard(far, 'Buy paint');
  await expect(card(far, 'Buy paint')).toBeVisible();
  await far.close();
  const ben = await open('Ben', "mia's kitchen");
  await create(ben);
  await addCard(ben, 'Wash up');
  const eve = await open('Eve', "mia's kitchen");
  await expect(card(eve, 'Wash up')).toBeVisible();
  await eve.close();

  const ann = await open('Ann', 'Mia’s kitchen');
  for (const page of [ann, ben]) await expect(choice(page).getByRole('listitem')).toHaveCount(2);
  const cleo = await open('Cleo', "Mia's kitchen");
  await choice(cleo).getByRole('button', { name: 'Ann' }).click();
  await expect(card(cleo, 'Buy paint')).toBeVisible();
  await expect(choice(cleo)).toBeHidden();

  await ben.reload();
  await expect(card(ben, 'Buy paint')).toBeVisible();
  await expect(card(ben, 'Wash up')).toBeHidden();

  // Eve was offline during the choice, and no member of her board is online to notify her.
  const back = await open('Eve', "mia's kitchen");
  await expect(card(back, 'Wash up')).toBeVisible();
  await expect(choice(back).getByRole('listitem')).toHaveCount(2);
  const dan = await open('Dan', "Mia's kitchen");
  await expect(card(dan, 'Buy paint')).toBeVisible();
  await elsewhere.close();
});

test('only one of three concurrent bookings gets a seat, and an offline booking is applied later @long', async ({
  cluster,
  demo,
}) => {
  const group = await cluster(threeAt(`${demo}booking/`));
  const users = group.members;
  const pages = pagesOf(users);
  for (const [i, page] of pages.entries()) await callMe(page, `Guest ${i}`);
  // The partition makes each tab book the seat before it sees the other bookings.
  const partition = await group.partition(...users.map((member) => [member]));
  for (const page of pages) await page.getByRole('button', { name: 'Seat B3' }).click();
  await partition.undo();
  for (const page of pages) await expect(page.getByText('1 of 40 seats are sold.')).toBeVisible();
  const saying = async (text: RegExp): Promise<number> => {
    const counts = await Promise.all(pages.map((page) => page.getByText(text).count()));
    return counts.filter((count) => count > 0).length;
  };
  await expect.poll(() => saying(/^Seat B3 is yours/)).toBe(1);
  await expect.poll(() => saying(/^Not saved: Seat B3 was just booked by Guest \d/)).toBe(2);
  for (const page of pages) await expect(page.getByRole('button', { name: /^Seat B3, taken by Guest/ })).toBeVisible();
  for (const page of pages) {
    const discard = page.getByRole('button', { name: 'Discard' });
    if (await discard.isVisible()) await discard.click();
  }

  await changeOffline(users, {
    act: (page) => page.getByRole('button', { name: 'Seat C4' }).click(),
    shows: (page) => page.locator('.pending, .own, .sold').and(page.getByRole('button', { name: 'Seat C4' })),
  });
});

test("a booking can be cancelled from the user's second device or by an owner, but not by another user @long", async ({
  cluster,
  demo,
}) => {
  const group = await cluster(threeAt(`${demo}booking/`));
  const [owner, { page: ann }, { page: ben }] = group.members;
  const seat = (page: Page): Locator => page.getByRole('button', { name: 'Seat B3, taken by Ann' });
  const giveBack = (page: Page): Locator => page.getByRole('button', { name: /^(Cancel booking|Release seat)$/ });
  for (const page of [ann, ben]) await callMe(page, 'Ann');
  await ann.getByRole('button', { name: 'Seat B3' }).click();
  await seat(ben).click();
  // Ben uses the same display name as Ann, but is a different user.
  await expect(ben.getByText('Seat B3: Ann')).toBeVisible();
  await expect(giveBack(ben)).toBeHidden();
  for (const page of [owner.page, ann, ben]) expect(await accessibilityViolations(page)).toEqual([]);

  await ann.getByRole('button', { name: 'On my phone' }).click();
  const link = await ann.getByRole('dialog').getByLabel('Link', { exact: true }).inputValue();
  const { page: phone } = await group.join({
    invite: new URL(link).hash,
    enter: (page) => page.getByRole('button', { name: 'Join on this device' }).click(),
  });
  await seat(phone).click();
  await giveBack(phone).click();
  await expect(ann.getByText('0 of 40 seats are sold.')).toBeVisible();

  await ann.keyboard.press('Escape');
  await ann.getByRole('button', { name: 'Seat B3' }).click();
  await expect(ann.getByText('Seat B3 is yours.')).toBeVisible();
  await seat(owner.page).click();
  await giveBack(owner.page).click();
  await expect(ben.getByText('0 of 40 seats are sold.')).toBeVisible();
  await expect(ann.getByRole('main').getByRole('status')).toHaveText('Your booking of seat B3 was cancelled.');
});

test("a name that conflicts stays unsaved, and leaving its field does not overwrite the other user's @long", async ({
  cluster,
  demo,
}, info) => {
  const group = await cluster(threeAt(`${demo}board/`));
  const [{ page: ann }, bobsTab] = group.members;
  const bob = bobsTab.page;
  const name = (page: Page): Locator => page.getByLabel('Name of this board');
  await bob.setViewportSize({ width: 375, height: 667 });
  await name(bob).fill('Our boat');
  await name(ann).fill('The boat');
  await name(ann).press('Enter');
  await expect(bob.getByRole('button', { name: 'Save mine' })).toBeVisible();
  await name(bob).press('Enter');
  await name(bob).press('Tab');
  await bobsTab.reload();
  await expect(name(bob)).toHaveValue('Our boat');
  await name(bob).press('Tab');
  await addCard(bob, 'Paint');
  await expect(ann.getByRole('main')).toContainText('Paint');
  await expect(name(ann)).toHaveValue('The boat');
  await expect(syncStatus(bob)).not.toContainText('All changes are saved');
  await bob.screenshot({ path: info.outputPath('conflict.png') });
  await bob.getByRole('button', { name: 'Save mine' }).click();
  await expect(name(ann)).toHaveValue('Our boat');
  await expect(syncStatus(bob)).toContainText('All changes are saved');
});

test("a seat follows its user's name, its refusal ends when she gets it, and a reader cannot cancel @long", async ({
  cluster,
  demo,
}, info) => {
  const group = await cluster(threeAt(`${demo}booking/`));
  const [owner, annsTab, bobsTab] = group.members;
  const [{ page: olga }, { page: ann }, { page: bob }] = group.members;
  const seat = (page: Page): Locator => page.getByRole('button', { name: 'Seat A2,' });
  const cancel = (page: Page): Locator => page.getByRole('button', { name: 'Cancel booking' });
  const refusals = bob.getByText(/^Not saved: Seat A2/);
  await bob.setViewportSize({ width: 375, height: 667 });
  await callMe(bob, 'Bob');
  for (const round of [1, 2]) {
    const partition = await group.partition([owner, annsTab], [bobsTab]);
    for (const page of [bob, ann]) await seat(page).click();
    await expect(ann.getByText('Seat A2 is yours.')).toBeVisible();
    await partition.undo();
    await callMe(ann, `Ann ${round}`);
    for (const page of [olga, bob]) await expect(seat(page)).toHaveAccessibleName(`Seat A2, taken by Ann ${round}`);
    await expect(seat(bob)).toBeEnabled();
    await expect(refusals).toHaveCount(1);
    await seat(ann).click();
    await cancel(ann).click();
    await expect(seat(bob)).toHaveAccessibleName('Seat A2, free');
  }
  await seat(bob).click();
  await expect(bob.getByText('Seat A2 is yours.')).toBeVisible();
  await expect(syncStatus(bob)).toContainText('All changes are saved');
  await expect(refusals).toHaveCount(0);

  await seat(bob).click();
  await expect(cancel(bob)).toBeVisible();
  await olga.getByText('3 users').click();
  await olga.getByLabel('Role of Bob').selectOption('reader');
  await expect(bob.getByText('You have view-only access.')).toBeVisible();
  await expect(bob.getByText('Seat A2: yours')).toBeVisible();
  await expect(cancel(bob)).toBeHidden();
  await bob.screenshot({ path: info.outputPath('reader.png') });
});

test('delayed changes of a hall destroy nothing, and a phone shows every refusal in a large hall @long', async ({
  cluster,
  demo,
}) => {
  const group = await cluster(threeAt(`${demo}booking/`));
  const [owner, annsTab, bobsTab] = group.members;
  const [{ page: olga }, { page: ann }, { page: bob }] = group.members;
  const seat = (page: Page, name: string): Locator => page.getByRole('button', { name: `Seat ${name},` });
  for (const page of [olga, ann, bob]) await page.setViewportSize({ width: 375, height: 667 });
  await callMe(ann, 'Ann');
  await callMe(bob, 'Bob');
  await seat(bob, 'B1').dblclick({ delay: 100 });
  await expect(bob.getByText('Seat B1 is yours.')).toBeVisible();
  await seat(olga, 'B1').and(olga.locator('.sold')).click();

  let partition = await group.partition([owner], [annsTab, bobsTab]);
  await olga.getByRole('button', { name: 'Release seat' }).click();
  await olga.getByLabel(/^Rows/).selectOption('19');
  await olga.getByLabel(/^Rows/).selectOption('20');
  await olga.getByLabel('Seats per row').selectOption('10');
  await seat(bob, 'B1').click();
  await bob.getByRole('button', { name: 'Cancel booking' }).dblclick();
  await seat(ann, 'B1').and(ann.locator('.free')).click();
  await expect(ann.getByText('Seat B1 is yours.')).toBeVisible();
  await partition.undo();
  await expect(olga.getByText('Not saved: Seat B1 has been booked again, by Ann.')).toBeInViewport();
  for (const page of [olga, ann, bob]) await expect(page.getByText('1 of 200 seats are sold.')).toBeVisible();

  partition = await group.partition([owner, annsTab], [bobsTab]);
  for (const page of [ann, bob]) for (const name of ['K5', 'K6']) await seat(page, name).click();
  await expect(ann.getByText('3 of 200 seats are sold.')).toBeVisible();
  await partition.undo();
  const refusals = bob.getByText(/^Not saved: Seat K\d was just booked by Ann/);
  await expect(refusals).toHaveCount(2);
  await expect(refusals.first()).toBeInViewport();
  await bob.reload();
  await expect(refusals).toHaveCount(2);
  await seat(ann, 'T10').click();
  await seat(ann, 'T10').and(ann.locator('.own')).click();
  await expect(ann.getByRole('button', { name: 'Cancel booking' })).toBeInViewport();
  await olga.getByRole('button', { name: 'Discard' }).click();
  await olga.getByRole('button', { name: 'Close the sale' }).dblclick();
  await expect(syncStatus(olga)).toContainText('All changes are saved');
  await expect(olga.getByRole('button', { name: 'Open the sale' })).toBeVisible();
});

test('a chat message is neither cut nor lost at a reload while it is written, and a double click sends it once @long', async ({
  openTab,
  demo,
  signaling,
}) => {
  const page = await openTab(`${demo}chat/?signaling=${encodeURIComponent(signaling.url)}`);
  await page.setViewportSize({ width: 375, height: 667 });
  const field = page.getByLabel('Message', { exact: true });
  const long = `${'word '.repeat(2000)}end`;
  await field.focus();
  await page.keyboard.insertText(long);
  await field.press('Enter');
  await expect(page.getByText('This one has 3 too many.')).toBeVisible();
  await page.reload();
  await expect(field).toHaveValue(long);
  await field.fill('Ahoy');
  await page.getByRole('button', { name: 'Send' }).dblclick();
  await expect(syncStatus(page)).toContainText('All changes are saved');
  await expect(page.getByLabel('Messages').getByText('Ahoy')).toHaveCount(1);
  await expect(field).toHaveValue('');
});

test('the chat shows left-to-right and right-to-left text, and turns an https URL into a link but not a javascript: URL @long', async ({
  openTab,
  demo,
  signaling,
}) => {
  const page = await openTab(`${demo}chat/?signaling=${encodeURIComponent(signaling.url)}`);
  const messages = page.getByLabel('Messages');
  await expect(messages).toContainText('Write the first message');
  for (const text of ['See https://example.org/a_(b).', 'שלום, Ann!\njavascript:alert(1)']) {
    await page.getByLabel('Message', { exact: true }).fill(text);
    await page.getByLabel('Message', { exact: true }).press('Enter');
    await expect(messages.getByText(text)).toBeVisible();
  }
  await expect(messages.getByRole('link')).toHaveCount(1);
  await expect(messages.getByRole('link')).toHaveAttribute('href', 'https://example.org/a_(b)');
  expect(await accessibilityViolations(page)).toEqual([]);
  await page.getByRole('link', { name: 'All chats' }).click();
  await expect(page.getByRole('link', { name: 'See https://example.org' })).toBeVisible();
});

test('all chat tabs show each message, including one written offline, and show who is typing and online @long', async ({
  cluster,
  demo,
}) => {
  const { members: users } = await cluster(threeAt(`${demo}chat/`));
  const [{ page: one }, { page: two }] = users;
  await expect(two.getByLabel('Who is online').getByRole('listitem')).toHaveCount(3);
  await one.getByLabel('Message', { exact: true }).fill('Ahoy');
  await expect(two.getByText('is typing…')).toBeVisible();
  // Simulates switching to another tab, because a headless browser reports every tab as visible.
  const look = (isHidden: boolean): Promise<void> =>
    two.evaluate((hidden) => {
      Object.defineProperty(document, 'hidden', { configurable: true, value: hidden });
      document.dispatchEvent(new Event('visibilitychange'));
    }, isHidden);
  await look(true);
  await one.getByRole('button', { name: 'Send' }).click();
  for (const page of pagesOf(users)) await expect(page.getByLabel('Messages')).toContainText('Ahoy');
  await expect(two).toHaveTitle(/^\(1\) /);
  await look(false);
  await expect(two).not.toHaveTitle(/^\(/);

  await changeOffline(users, {
    act: async (page) => {
      await page.getByLabel('Message', { exact: true }).fill('Land in sight');
      await page.getByRole('button', { name: 'Send' }).click();
    },
    shows: (page) => page.getByLabel('Messages').getByText('Land in sight'),
  });
  const [left, , leaving] = users;
  await expect(left.page.getByLabel('Who is online').getByRole('listitem')).toHaveCount(3);
  await leaving.close();
  await expect(left.page.getByLabel('Who is online').getByRole('listitem')).toHaveCount(2);
});
