/** Three users of a created project keep every card through an upgrade beside a halted tab, and a rollback. */
import type { Browser, Page, TestInfo } from 'playwright/test';
import { test } from './deployed-fixtures.ts';
import { DeployedStarter } from './deployed-starter.ts';
import { expect } from './fixtures.ts';
import { add, button, cards, linkOf, region, status, storedCopies } from './starter.ts';

test.describe.configure({ timeout: 900_000 });
test.use({ actionTimeout: 60_000 });

const saved = (page: Page): Promise<void> => expect(status(page)).toHaveText('All changes are saved');
// A halted page can pause for a minute between its checks for a new build.
const hasNewLimit = (page: Page): Promise<void> =>
  expect(region(page, 'Doing')).toContainText('of 5', { timeout: 120_000 });

async function leave(page: Page): Promise<void> {
  await page.getByRole('link', { name: 'My boards' }).click();
  await expect(page.getByRole('listitem')).toHaveCount(1);
  await page.goto('about:blank');
}

async function save(page: Page, text: string): Promise<void> {
  await add(page, 'To do', text);
  await expect(button(page, text)).toBeVisible();
  await saved(page);
}

async function allSee(pages: readonly Page[], texts: readonly string[]): Promise<void> {
  for (const page of pages) {
    await expect.poll(async () => (await cards(page, 'To do').allTextContents()).toSorted()).toEqual(texts.toSorted());
    await saved(page);
  }
}

test('three users keep every card through an upgrade with an old tab, and a rollback @long', async ({
  site,
  browser,
}, info) => {
  const screenshot = (page: Page, name: string) => page.screenshot({ path: info.outputPath(`${name}.png`) });
  site.write('src/network.ts', site.read('src/network.ts').replace(/iceServers: .*/, 'iceServers: [],'));
  await site.deploy();
  await using ann = await browser.newPage();
  await using ben = await browser.newPage();
  // Playwright cannot intercept the requests of a service worker.
  await using eve = await browser.newPage({ serviceWorkers: 'block' });
  await ann.goto(site.address);
  await button(ann, 'New board').click();
  const link = await linkOf(ann);
  const address = ann.url();
  for (const [name, page] of Object.entries({ Ann: ann, Ben: ben, Eve: eve })) {
    if (page !== ann) await page.goto(link);
    await page.getByLabel('Your name').fill(name);
    await save(page, `Ticket for ${name}`);
  }
  const early = ['Ticket for Ann', 'Ticket for Ben', 'Ticket for Eve'];
  await allSee([ann, ben, eve], early);

  await test.step("Ann and Ben upgrade, and Eve's tab halts", async () => {
    // A halted page would reload itself as soon as it saw the new build.
    await eve.route(`${site.address}/`, (route) => route.abort());
    site.edit('src/board.ts', 'limit: 3', 'limit: 5');
    await site.deploy();
    for (const page of [ann, ben]) await page.reload();
    for (const page of [ann, ben]) await hasNewLimit(page);
    await expect(status(eve)).toContainText('needs another version');
    await screenshot(eve, 'halted');
  });

  const late = ['Tent', 'Stove', 'Map', 'Rope'];
  await test.step('they leave and return in turn, and meet only the halted tab', async () => {
    await leave(ben);
    for (const [turn, text] of late.entries()) {
      const page = turn % 2 === 0 ? ann : ben;
      if (turn > 0) await page.goto(address);
      await save(page, text);
      await allSee([page], [...early, ...late.slice(0, turn + 1)]);
      await screenshot(page, 'beside-halted');
      await leave(page);
    }
    for (const page of [ann, ben]) await page.goto(address);
    await allSee([ann, ben], [...early, ...late]);
    await expect(status(eve)).toContainText('needs another version');
  });

  await test.step('the site is rolled back, and every page halts', async () => {
    await site.rollBack();
    await eve.unrouteAll();
    for (const page of [ann, ben, eve]) await page.reload();
    for (const page of [ann, ben, eve]) await expect(status(page)).toContainText('this site does not offer now');
    await screenshot(ann, 'rolled-back');
  });

  await test.step('the next deployment brings every card back', async () => {
    await site.deploy();
    for (const page of [ann, ben, eve]) await hasNewLimit(page);
    await save(eve, 'Boots');
    await allSee([ann, ben, eve], [...early, ...late, 'Boots']);
  });
});

/** A site that has its first build, and the deployments that follow. The upgrade raises a column's limit to 5. */
interface Deployments {
  readonly start: string;
  readonly upgrade: () => Promise<void>;
  readonly rollBack: () => Promise<void>;
  readonly redeploy: () => Promise<void>;
}

async function expectToKeepCopy(browser: Browser, info: TestInfo, deployments: Deployments): Promise<void> {
  const { start, upgrade, rollBack, redeploy } = deployments;
  await using ann = await browser.newPage();
  await using ben = await browser.newPage();
  await ann.goto(start);
  await button(ann, 'New board').click();
  await ben.goto(await linkOf(ann));
  const address = ann.url();
  await save(ben, 'Tent');
  await leave(ben);
  // The old code can read the copy up to this card. Offering only that would delete the rest.
  await save(ann, 'Map');

  await upgrade();
  await ann.reload();
  await hasNewLimit(ann);
  await save(ann, 'Passport');
  await leave(ann);

  await rollBack();
  await ben.goto(address);
  await button(ben, /Continue without/).click();
  await button(ben, 'Continue, and accept the loss').click();
  await saved(ben);
  await save(ben, 'Boots');
  await ann.goto(address);
  await button(ann, 'Open again').click();
  await expect(region(ann, 'Lost changes')).toContainText('need another version');
  await ann.screenshot({ path: info.outputPath('kept-copy.png') });

  await redeploy();
  for (const page of [ann, ben]) await page.reload();
  await hasNewLimit(ann);
  await expect(ann.getByRole('checkbox', { name: 'Passport' })).toBeChecked();
  await ann.screenshot({ path: info.outputPath('offered.png') });
  await button(ann, 'Add to the board').click();
  await allSee([ann, ben], ['Tent', 'Map', 'Passport', 'Boots']);
  await expect.poll(() => storedCopies(ann)).toBe(0);
}

const keptCopy = 'a copy that a rollback has made unreadable is kept, and offered after the next deployment';

test(keptCopy, async ({ browser }, info) => {
  const starter = new DeployedStarter(true);
  try {
    await starter.deploy('first');
    const upgrade = (): Promise<void> => starter.deploy('second');
    const rollBack = (): Promise<void> => starter.deploy('first');
    await expectToKeepCopy(browser, info, { start: starter.url, upgrade, rollBack, redeploy: upgrade });
  } finally {
    await starter.close();
  }
});

test(`${keptCopy}, in a created project under Wrangler @long`, async ({ site, browser }, info) => {
  site.write('src/network.ts', site.read('src/network.ts').replace(/iceServers: .*/, 'iceServers: [],'));
  await site.deploy();
  await expectToKeepCopy(browser, info, {
    start: site.address,
    upgrade() {
      site.edit('src/board.ts', 'limit: 3', 'limit: 5');
      return site.deploy();
    },
    rollBack: () => site.rollBack(),
    redeploy: () => site.deploy(),
  });
});
