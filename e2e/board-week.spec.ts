/**
 * A week in the life of the starter: created from the packed package, built for production and served by workerd. At
 * each step, every page shows the right cards or says why it waits.
 */
import type { Page } from 'playwright/test';
import type { TabCluster } from '../toolkit/playwright/index.ts';
import { accessibilityViolations } from './accessibility.ts';
import { BoardUser, type Cards, type ColumnName } from './board-user.ts';
import { test as base } from './deployed-fixtures.ts';
import type { DeployedProject } from './deployed-project.ts';
import { FirefoxBoardUser } from './firefox-board-user.ts';
import { expect } from './fixtures.ts';
import { expectWorkerRoutes } from './worker-routes.ts';

const test = base.extend<{ fay: FirefoxBoardUser | null }>({
  /** Null if Firefox is not installed. */
  async fay({ profile }, use) {
    const fay = await FirefoxBoardUser.launch(profile, 'Fay');
    await use(fay);
    await fay?.quit();
  },
});
test.describe.configure({ mode: 'parallel', timeout: 1_200_000 });

const laptop = { width: 1280, height: 720 };
const phone = { width: 390, height: 844 };
test.use({ viewport: laptop, actionTimeout: 60_000 });

async function expectAccessible(page: Page, what: string): Promise<void> {
  for (const size of [phone, laptop]) {
    await page.setViewportSize(size);
    expect.soft(await accessibilityViolations(page), `${what}, ${size.width} pixels wide`).toEqual([]);
  }
}

interface Week {
  readonly site: DeployedProject;
  readonly group: TabCluster<unknown, unknown, unknown>;
  readonly isHosted: boolean;
  readonly ann: BoardUser;
  readonly ben: BoardUser;
  /** The share link of the first day. */
  readonly link: string;
  /** The cards that the board has saved, according to the story. */
  readonly saved: Cards;
  title: string;
}

const withCard = (cards: Cards, column: ColumnName, text: string): Cards => ({
  ...cards,
  [column]: [...cards[column], text],
});

async function allSee({ saved }: Week, ...users: readonly Pick<BoardUser, 'seesSaved'>[]): Promise<void> {
  for (const user of users) await user.seesSaved(saved);
}

/** Adds a browser that follows a link, and resolves once it has joined. */
async function follow(group: Week['group'], link: string, name: string, whileOpening?: (page: Page) => Promise<void>) {
  const member = await group.join({
    async enter(page) {
      await page.goto(link);
      await whileOpening?.(page);
    },
  });
  const user = new BoardUser(member, name);
  await user.introduce();
  return user;
}

async function startBoard(site: DeployedProject, group: Week['group'], isHosted: boolean): Promise<Week> {
  const title = 'Summer trip';
  const ann = new BoardUser(
    await group.join({ enter: (page) => page.getByRole('button', { name: 'New board' }).click() }),
    'Ann',
  );
  await ann.introduce();
  await ann.title.fill(title);
  await ann.title.press('Enter');
  await ann.add('To do', 'Pack');
  await ann.button('Share').click();
  const link = await ann.page.getByLabel('Share link').inputValue();
  await expectAccessible(ann.page, 'the share dialog');
  await ann.button('Close').click();

  const ben = await follow(group, link, 'Ben');
  await expect(ben.title).toHaveValue(title);
  await expect(ann.online).toHaveText(['Ben']);
  await expect(ben.online).toHaveText(['Ann']);
  expect(ben.page.url(), 'the address holds no secret').toBe(link.replace(/#.*/, ''));
  await expect.poll(async () => (await ann.member.status()).server?.isHosted === true).toBe(isHosted);
  return { site, group, isHosted, ann, ben, link, title, saved: { 'To do': ['Pack'], Doing: [], Done: [] } };
}

async function editUnderDelay(week: Week): Promise<void> {
  const { group, ann, ben, saved } = week;
  await group.slow(ann.member, ben.member, 300);
  if (week.isHosted) for (const { member } of [ann, ben]) await group.slow(member, group.server, 300);
  const addAll = async (user: BoardUser, column: ColumnName, texts: readonly string[]): Promise<void> => {
    for (const text of texts) await user.add(column, text);
    saved[column].push(...texts);
  };
  await Promise.all([addAll(ann, 'Doing', ['Book', 'Plan']), addAll(ben, 'Done', ['Vote', 'Save up'])]);
  await allSee(week, ann, ben);

  // Both change one card. Either may win, and the other keeps their text.
  const textOf = ({ name }: BoardUser): string => `Pack for ${name}`;
  for (const user of [ann, ben]) await user.startEditing('Pack', textOf(user));
  await Promise.all([ann, ben].map(({ page }) => page.keyboard.press('Enter')));
  const refusalsOf = (user: BoardUser): Promise<number> => user.region('Refused cards').getByText('Not saved').count();
  await expect.poll(async () => (await refusalsOf(ann)) + (await refusalsOf(ben))).toBe(1);
  const [winner, loser] = (await refusalsOf(ben)) === 1 ? [ann, ben] : [ben, ann];
  await expect(loser.region('Refused cards')).toContainText(textOf(loser));
  await expectAccessible(loser.page, 'the board');
  await loser.button('Add as a new card').click();
  saved['To do'] = [textOf(winner), textOf(loser)];
  await allSee(week, ann, ben);
  await group.heal();
}

async function reloadOffline(week: Week): Promise<void> {
  const { ann, ben, saved } = week;
  const outage = await ben.member.offline();
  // This also disconnects the service worker, which is not part of the page.
  await ben.page.context().setOffline(true);
  await ben.add('To do', 'Buy a map');
  await expect(ben.status).toContainText('1 unsaved change');
  await ann.add('Done', 'Find the tent');
  await ben.page.reload();
  await ben.sees(withCard(saved, 'To do', 'Buy a map'));
  await expect(ben.status).toContainText(/offline.*1 unsaved change/i);

  await ben.page.context().setOffline(false);
  await outage.undo();
  saved['To do'].push('Buy a map');
  saved.Done.push('Find the tent');
  await allSee(week, ann, ben);
}

async function visitInFirefox(week: Week, fay: FirefoxBoardUser): Promise<void> {
  const { ann, ben, saved } = week;
  await fay.open(week.link);
  await fay.introduce();
  await fay.add('Done', 'Ask the neighbours');
  saved.Done.push('Ask the neighbours');
  await allSee(week, ann, ben, fay);

  // From now on, her navigations pass through the service worker.
  await fay.untilCached();
  await fay.reload();
  await allSee(week, ann, ben, fay);
  await fay.close();
  await expect(ann.online).toHaveText(['Ben']);
  await week.group.untilConverged();
}

async function returnInFirefox(week: Week, fay: FirefoxBoardUser, ...others: readonly BoardUser[]): Promise<void> {
  await fay.open(week.link);
  await allSee(week, fay, ...others);
  await fay.close();
  await expect(week.ann.online.filter({ hasText: fay.name })).toHaveCount(0);
  await week.group.untilConverged();
}

async function reloadWhileHanging(week: Week): Promise<void> {
  const { ann, ben, saved } = week;
  await week.site.whileHanging(async () => {
    await ben.page.reload();
    await ben.sees(saved);
    await ben.add('Done', 'Charge the lamp');
    await expect(ben.status).toContainText('1 unsaved change');
  });
  saved.Done.push('Charge the lamp');
  await allSee(week, ann, ben);
}

/** A second tab of Ben's stays on the list, and has opened no board, while his first tab loads two newer builds. */
async function deployUnderOpenTab(week: Week): Promise<void> {
  const { site, ann, ben, saved } = week;
  const oldTab = await ben.page.context().newPage();
  await oldTab.goto(site.address);
  const link = oldTab.getByRole('link', { name: week.title, exact: true });
  await expect(link).toBeVisible();
  for (const edition of ['second', 'third']) {
    site.write('src/main.tsx', `${site.read('src/main.tsx')}document.body.dataset.edition = '${edition}';\n`);
    await site.deploy();
    await ben.page.reload();
    await expect(ben.page.locator('body')).toHaveAttribute('data-edition', edition);
    await allSee(week, ann, ben);
  }

  const failed: string[] = [];
  oldTab.on('response', (response) => {
    if (!response.ok()) failed.push(response.url());
  });
  await link.click();
  await oldTab.getByLabel('New card in Done').fill('Water the plants');
  await oldTab.keyboard.press('Enter');
  saved.Done.push('Water the plants');
  await allSee(week, ann, ben);
  await expect(oldTab.locator('body')).not.toHaveAttribute('data-edition');
  expect(failed, 'files that the old tab lacks').toEqual([]);
  await oldTab.close();
}

/** Ben closes his page. Ann then saves a card that no other browser has, and closes hers. */
async function closeInTurn({ group, ann, ben }: Week, text: string, expected: Cards): Promise<void> {
  await ben.member.close();
  await group.untilConverged();
  await expect(ann.online).toHaveCount(0);
  await ann.add('Done', text);
  await ann.seesSaved(expected);
  await ann.member.close();
}

async function returnAlone(week: Week): Promise<void> {
  const { ben, saved } = week;
  const withoutAnn = withCard(saved, 'To do', 'Borrow a stove');
  saved.Done = [...saved.Done, 'Call the farm'];
  await closeInTurn(week, 'Call the farm', saved);

  await ben.comeBack(week.title);
  await ben.add('To do', 'Borrow a stove');
  if (week.isHosted) {
    saved['To do'].push('Borrow a stove');
    await allSee(week, ben);
  } else {
    await expect(ben.status).toContainText(/waiting for.*Ann.*1 unsaved change/i);
    await expect(ben.button('Continue without Ann')).toBeVisible();
    await ben.sees(withoutAnn);
    await expectAccessible(ben.page, 'the waiting board');
  }
  await ben.page.getByRole('link', { name: 'My boards' }).click();
  await expect(ben.page.getByRole('listitem')).toContainText([week.title]);
  await expect(ben.page.getByText('unsaved changes: 1')).toHaveCount(week.isHosted ? 0 : 1);
  await expectAccessible(ben.page, 'the list');
  await ben.member.close();
}

async function openOldLink(week: Week): Promise<BoardUser> {
  const { ann, ben, saved } = week;
  const eve = await follow(week.group, week.link, 'Eve', async (page) => {
    if (week.isHosted) return;
    await expect(page.getByRole('status')).toContainText(/waiting for someone/i);
    await expectAccessible(page, 'the waiting link');
    await ann.comeBack(week.title);
  });
  await allSee(week, eve);
  await expect(eve.title).toHaveValue(week.title);

  if (week.isHosted) await ann.comeBack(week.title);
  else saved['To do'].push('Borrow a stove'); // from Ben's outbox
  await ben.comeBack(week.title);
  await allSee(week, ann, ben, eve);
  return eve;
}

/** The second release marks the title, and puts new cards first, so a replay with it would reorder them. */
async function writeSecondRelease(site: DeployedProject): Promise<void> {
  site.edit('src/board.ts', 'index < 0 ? cards.length : index', 'Math.max(index, 0)');
  const draft = await site.draft();
  site.edit(draft, 'return state;', "return { ...state, title: state.title + ' II' };");
}

async function isVoter({ member }: BoardUser): Promise<boolean> {
  const { members } = (await member.status()).member;
  return members.some(({ isSelf, kind }) => isSelf && kind === 'voter');
}

async function findVoter(users: readonly BoardUser[]): Promise<BoardUser> {
  for (const user of users) if (await isVoter(user)) return user;
  throw new Error('no browser votes');
}

/** A reload can pass the vote beside the server's to an old page, which delays the upgrade while it is online. */
async function upgradeWithout(old: BoardUser, updated: BoardUser): Promise<void> {
  const isUpgraded = async (): Promise<boolean> => {
    const digest = await updated.member.evaluate((group) => group.digest());
    return digest?.version === 1002;
  };
  await expect.poll(async () => (await isUpgraded()) || (await isVoter(old))).toBe(true);
  const outage = await old.member.offline();
  await expect.poll(isUpgraded).toBe(true);
  await outage.undo();
}

async function deployNewReducer(week: Week, eve: BoardUser): Promise<void> {
  const { ann, ben, saved } = week;
  await writeSecondRelease(week.site);
  await week.site.deploy();
  await ben.add('Done', 'Check the car');
  saved.Done.push('Check the car');
  await allSee(week, ann, ben, eve);

  // An upgrade needs a majority of the voters. These are all three browsers, or else the server and one of them.
  await week.group.untilConverged();
  const voter = await findVoter([ann, ben, eve]);
  const [early = ann, late = ben] = [ann, ben, eve].filter((user) => user !== voter);
  week.title += ' II';

  // One new page locks nobody out, and writes with the old reducer.
  await early.page.reload();
  await expect(early.title).toHaveValue(week.title);
  await expect(early.region('Update of the board')).toContainText(/waiting for .* to reload/);
  await expect(voter.region('Update of the board')).toContainText('A newer version is available');
  await early.add('Done', 'Print the tickets');
  saved.Done.push('Print the tickets');
  await allSee(week, ann, ben, eve);

  await voter.page.reload();
  if (week.isHosted) await upgradeWithout(late, early);
  await expect(late.status).toContainText(/reload/i);
  await early.add('To do', 'Buy bread');
  saved['To do'].unshift('Buy bread');
  await allSee(week, early, voter);

  await late.page.reload();
  await late.add('Doing', 'Drive');
  saved.Doing.unshift('Drive');
  await allSee(week, ann, ben, eve);
  for (const { title } of [ann, ben, eve]) await expect(title).toHaveValue(week.title);
}

/** Only Eve loads the old build. The others keep working, and her page continues by itself after a deployment. */
async function rollBack(week: Week, eve: BoardUser): Promise<void> {
  const { site, ann, ben, saved } = week;
  await site.rollBack();
  await eve.page.reload();
  await expect(eve.status).toContainText('does not offer now');
  await expect(eve.button('Reload')).toBeHidden();
  await expect(eve.region('To do')).toBeHidden();
  await expectAccessible(eve.page, 'the halted page');
  await ann.add('To do', 'Buy milk');
  saved['To do'].unshift('Buy milk');
  await allSee(week, ann, ben);

  await site.deploy();
  // The pauses between her page's checks of the site grow to a minute.
  await expect(eve.title).toHaveValue(week.title, { timeout: 120_000 });
  await allSee(week, ann, ben, eve);
}

async function leaveBoard(week: Week, eve: BoardUser): Promise<void> {
  const { ann, ben, saved } = week;
  const address = eve.page.url();
  await eve.button('Leave board').click();
  await expectAccessible(eve.page, 'the dialog for leaving');
  await eve.button('Leave').click();
  await expect(eve.page.getByText('You have no boards')).toBeVisible();
  await expectAccessible(eve.page, 'the empty list');
  await eve.page.goto(address);
  await expect(eve.page.getByRole('alert')).toContainText('link');
  await eve.member.close();

  await expect(ann.online).toHaveText(['Ben']);
  await ben.add('To do', 'Fill the tank');
  saved['To do'].unshift('Fill the tank');
  await allSee(week, ann, ben);
}

async function continueWithoutAnn(week: Week): Promise<void> {
  const { ann, ben, saved } = week;
  const annsCards = { ...saved, Done: ['Lock the door', ...saved.Done] };
  await closeInTurn(week, 'Lock the door', annsCards);

  await ben.comeBack(week.title);
  await ben.add('To do', 'Send a card');
  await ben.button('Continue without Ann').click();
  await expect(ben.page.getByRole('dialog')).toContainText('loses those changes');
  await expectAccessible(ben.page, 'the dialog for continuing');
  await ben.button('Continue, and accept the loss').click();
  saved['To do'] = ['Send a card', ...saved['To do']];
  await allSee(week, ben);
  await expect(ben.region('Refused cards'), 'the outbox has kept the card').toBeEmpty();

  // Ann learns that the board has continued without her last card, which a copy still has.
  await ann.comeBack(week.title);
  await expect(ann.page.getByRole('alert')).toContainText('recent changes may be missing');
  await ann.button('Open again').click();
  await ann.sees(saved);
  await expect(ann.status).toHaveText('You have earlier changes to review');
  await allSee(week, ben);
  await addLostCard(week, ann, 'Done', 'Lock the door');
  await ann.add('To do', 'Come home');
  saved['To do'].unshift('Come home');
  await allSee(week, ann, ben);
}

async function addLostCard(week: Week, user: BoardUser, column: ColumnName, text: string): Promise<void> {
  const offer = user.page.getByRole('form', { name: 'Lost changes' });
  await expect(offer.getByRole('checkbox', { name: text })).toBeChecked();
  await expectAccessible(user.page, 'the lost changes');
  await user.button('Add to the board').click();
  week.saved[column].unshift(text);
  await allSee(week, week.ann, week.ben);
  await expect(offer).toBeHidden();
}

/** Gus leaves last and never returns. Ann and Ben each find the board waiting for him, and continue. */
async function continueSeparately(week: Week): Promise<void> {
  const { group, ann, ben, saved } = week;
  const gus = await follow(group, week.link, 'Gus');
  await allSee(week, ann, ben, gus);
  for (const { member } of [ann, ben]) {
    await member.close();
    await group.untilConverged();
  }
  await gus.add('Done', 'Turn off the light');
  await expect(gus.status).toHaveText('All changes are saved');
  await gus.member.close();

  const cardOf = ({ name }: BoardUser): string => `${name} was here`;
  for (const user of [ann, ben]) {
    await user.comeBack(week.title);
    await user.add('To do', cardOf(user));
    await user.button(/Continue without/).click();
    await user.button('Continue, and accept the loss').click();
    await expect(user.status).toHaveText('All changes are saved');
    if (user === ann) await ann.member.close();
  }

  await ann.comeBack(week.title);
  for (const { status } of [ann, ben]) await expect(status).toContainText('separate');
  const [survivor, other] = (await ann.button('Dismiss').isVisible()) ? [ann, ben] : [ben, ann];
  await other.button('Join the shared board').click();
  await expectAccessible(other.page, 'the dialog for joining');
  await other.button('Join').click();
  saved['To do'].unshift(cardOf(survivor));
  await addLostCard(week, other, 'To do', cardOf(other));
}

function inFirefox(title: string, fay: FirefoxBoardUser | null, run: (fay: FirefoxBoardUser) => Promise<void>) {
  return test.step(title, (step) => (fay === null ? step.skip(true, 'Firefox is not installed') : run(fay)));
}

/** Without a TURN server, this policy finds no candidate, as in a network that blocks WebRTC. */
const findNoCandidates = `window.RTCPeerConnection = class extends RTCPeerConnection {
  constructor() { super({ iceServers: [], iceTransportPolicy: 'relay' }); }
}`;

const sites = [
  { name: 'without hosting', isHosted: false, blocksWebRtc: false },
  { name: 'with hosting', isHosted: true, blocksWebRtc: false },
  { name: 'with hosting and blocked WebRTC', isHosted: true, blocksWebRtc: true },
];

function configure(site: DeployedProject, { isHosted, blocksWebRtc }: (typeof sites)[number]): void {
  if (isHosted) site.applyDiffs(site.readmeSection(/host/));
  if (blocksWebRtc) site.edit('index.html', '<title>', `<script>${findNoCandidates}</script><title>`);
}

/** Waits until the first attempts to connect have failed, and expects that only the diagnosis says so. */
async function failToConnect(week: Week): Promise<void> {
  const { ann, ben } = week;
  for (const { member } of [ann, ben]) {
    const diagnose = async (): Promise<string> => JSON.stringify(await member.evaluate((group) => group.diagnose()));
    await expect.poll(diagnose, { timeout: 120_000 }).toMatch(/previous failure|"state":"(ice-failed|no-candidates)"/);
    expect((await member.status()).link.connected, 'only the server').toHaveLength(1);
  }
  await allSee(week, ann, ben);
}

for (const settings of sites) {
  const { isHosted, blocksWebRtc } = settings;
  test(`the starter lives through a week ${settings.name} @long`, async ({ site, cluster, fay }) => {
    configure(site, settings);
    await site.deploy();
    await expectWorkerRoutes(site.address, isHosted);
    const group = await cluster<0, unknown, unknown, unknown>({
      members: 0,
      isolation: 'browser',
      url: () => site.address,
      timeoutMs: 120_000,
    });

    const week = await test.step('Ann starts a board, and Ben joins', () => startBoard(site, group, isHosted));
    const errors: string[] = [];
    const collectErrors = ({ page, name }: BoardUser): void => {
      page.context().on('weberror', (event) => errors.push(`${name}: ${event.error().stack}`));
    };
    for (const user of [week.ann, week.ben]) collectErrors(user);
    if (blocksWebRtc) await test.step('their browsers fail to connect', () => failToConnect(week));
    await test.step('both edit under delay', () => editUnderDelay(week));
    await test.step('Ben goes offline and reloads', () => reloadOffline(week));
    await test.step('Ben reloads while the site hangs', () => reloadWhileHanging(week));
    await inFirefox('Fay joins in Firefox, and reloads', fay, (user) => visitInFirefox(week, user));
    await test.step('two builds are deployed under an open tab', () => deployUnderOpenTab(week));
    await test.step('both close the page, and Ben returns alone', () => returnAlone(week));
    const eve = await test.step('Eve opens the old link while nobody is online', () => openOldLink(week));
    collectErrors(eve);
    await test.step('a new reducer is deployed while old pages are open', () => deployNewReducer(week, eve));
    await test.step('the site is rolled back, and deployed again', () => rollBack(week, eve));
    await inFirefox('Fay returns three builds later', fay, (user) => returnInFirefox(week, user, eve));
    await test.step('Eve leaves the board', () => leaveBoard(week, eve));
    if (!isHosted) await test.step('Ben continues without Ann, who returns later', () => continueWithoutAnn(week));
    if (!isHosted) await test.step('Ann and Ben each continue alone, and meet', () => continueSeparately(week));
    expect(errors, 'uncaught errors').toEqual([]);
  });
}

for (const settings of sites.filter(({ isHosted }) => isHosted)) {
  test(`the starter's own tests pass ${settings.name} @long`, async ({ project, site }) => {
    configure(site, settings);
    expect(await project.run('npm', 'test')).toMatch(/Tests +\d+ passed[\s\S]*\d+ passed/);
  });
}
