/** The starter's pages across deployments and rollbacks of its reducer. */
import type { BrowserContext, Locator, Page } from 'playwright/test';
import { DeployedStarter } from './deployed-starter.ts';
import { Firefox } from './firefox.ts';
import { test as base, expect } from './fixtures.ts';
import { add, button, cards, dragTo, drop, leaveInTurn, linkOf, newTab, region, status } from './starter.ts';

const handwritten = new DeployedStarter(false);
const released = new DeployedStarter(true);

interface Fixtures {
  readonly hasReleases: boolean;
  /** Starts with the first build deployed. */
  readonly site: DeployedStarter;
  /** Opens the address in a new browser, or else starts a board there. A visitor without a name waits for no board. */
  readonly visit: (name: string | null, address?: string) => Promise<Page>;
}

const test = base.extend<Fixtures>({
  hasReleases: [true, { option: true }],
  async site({ hasReleases }, use) {
    const site = hasReleases ? released : handwritten;
    site.failing = null;
    await site.deploy('first');
    await use(site);
  },
  async visit({ browser, site }, use) {
    const contexts: BrowserContext[] = [];
    await use(async (name, address) => {
      const context = await browser.newContext();
      contexts.push(context);
      const page = await context.newPage();
      await page.goto(address ?? site.url);
      if (address === undefined) await button(page, 'New board').click();
      if (name !== null) await page.getByLabel('Your name').fill(name);
      return page;
    });
    await Promise.all(contexts.map((context) => context.close()));
  },
});

test.afterAll(() => Promise.all([handwritten.close(), released.close()]));

const saved = 'All changes are saved';
const notice = (page: Page): Locator => region(page, 'Update');
const waiting = (page: Page): Locator => region(page, 'Waiting changes').getByRole('article');

/** Runs a function in the page now, and after each reload. */
async function always(page: Page, run: () => void): Promise<void> {
  await page.addInitScript(run);
  await page.evaluate(run);
}

const hide = (page: Page): Promise<void> =>
  always(page, () => {
    Object.defineProperty(document, 'hidden', { value: true, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  });

/** Returns how often a page loads while it checks the site three times. */
async function loadsDuringChecks(page: Page, begin?: () => Promise<void>): Promise<number> {
  const counts = { loads: 0, checks: 0 };
  page.on('load', () => Object.assign(counts, { loads: counts.loads + 1, checks: 0 }));
  page.on('request', (request) => (counts.checks += Number(new URL(request.url()).pathname === '/')));
  await begin?.();
  await expect.poll(() => counts.checks).toBeGreaterThanOrEqual(3);
  return counts.loads;
}

/** Ann has a board with a full column open, and Ben joins it after the second version has been deployed. */
async function oldAndNew({ site, visit }: Pick<Fixtures, 'site' | 'visit'>): Promise<{ ann: Page; ben: Page }> {
  const ann = await visit('Ann');
  await add(ann, 'Doing', 'Pack', 'Cook', 'Read');
  await expect(status(ann)).toHaveText(saved);
  await ann.evaluate(() => navigator.serviceWorker.ready.then(() => undefined));
  await ann.reload();
  const link = await linkOf(ann);
  await site.deploy('second');
  const ben = await visit('Ben', link);
  await expect(notice(ben)).toContainText('The update is waiting for Ann to reload');
  await expect(notice(ann)).toContainText('A newer version is available');
  return { ann, ben };
}

for (const hasReleases of [true, false]) {
  test.describe(hasReleases ? 'with releases' : 'with handwritten versions', () => {
    test.use({ hasReleases });

    test("a hidden old tab reloads with its draft, and the new page's changes wait for that @long", async ({
      site,
      visit,
    }) => {
      const { ann, ben } = await oldAndNew({ site, visit });
      await expect(region(ben, 'Doing').getByRole('heading')).toHaveText('Doing3');
      await add(ben, 'Doing', 'Swim');
      await add(ben, 'Later', 'Sail');
      await add(ben, 'To do', 'Shop');
      await expect(cards(ann, 'To do')).toHaveText(['Shop']);
      await ben.reload();
      await expect(waiting(ben)).toHaveText([/^Swim/, /^Sail/]);
      await expect(status(ben)).toHaveText('You have 2 unsaved changes waiting for an update of the app');
      await expect(waiting(await newTab(ben.context(), ben.url()))).toHaveCount(2);

      await ann.getByLabel('New card in Done').fill('Half a thought');
      expect(await loadsDuringChecks(ann)).toBe(0);
      await hide(ann);
      await expect(cards(ann, 'Later')).toHaveText(['Sail']);
      await expect(cards(ann, 'Doing')).toHaveText(['Pack', 'Cook', 'Read', 'Swim']);
      await expect(ann.getByLabel('New card in Done')).toHaveValue('Half a thought');
      await expect(region(ben, 'Doing').getByRole('heading')).toHaveText('Doing4 of 5');
      await expect(status(ben)).toHaveText(saved);
      for (const page of [ann, ben]) await expect(notice(page)).toBeEmpty();
    });

    test('after a rollback, pages ask for no reload, and continue after the next deployment @long', async ({
      site,
      visit,
    }) => {
      const { ann, ben } = await oldAndNew({ site, visit });
      await button(ann, 'Reload').click();
      await add(ben, 'Later', 'Sail');
      await expect(cards(ann, 'Later')).toHaveText(['Sail']);
      const link = await linkOf(ben);

      await site.deploy('first');
      await ann.reload();
      // A newcomer's opening call fails, where Ann's returns a halted group.
      const eve = await visit(null, link);
      for (const page of [ann, eve]) {
        await expect(status(page)).toContainText('this site does not offer now');
        await expect(page.getByRole('main')).not.toContainText(/reload|Pack/i);
      }
      expect(await loadsDuringChecks(ann, () => hide(ann))).toBe(0);

      await site.deploy('second');
      for (const page of [ann, eve]) await expect(cards(page, 'Later')).toHaveText(['Sail']);
    });
  });
}

test('an old tab keeps working beside a newer peer if the site is rolled back or down @long', async ({
  site,
  visit,
}) => {
  const { ann } = await oldAndNew({ site, visit });
  await site.deploy('first');
  expect(await loadsDuringChecks(ann, () => hide(ann))).toBe(0);
  await expect(notice(ann)).toContainText('You can keep working');
  await expect(button(ann, 'Reload')).toBeHidden();

  site.failing = /^/;
  await site.deploy('second');
  expect(await loadsDuringChecks(ann, () => hide(ann))).toBe(0);
  await expect(notice(ann)).toContainText('cannot reach the site');
});

test('without sessionStorage, a reload that ends in the cached build is not repeated at once @long', async ({
  site,
  visit,
}) => {
  const { ann } = await oldAndNew({ site, visit });
  await always(ann, () => {
    const refuse = (): never => {
      throw new DOMException('full', 'QuotaExceededError');
    };
    Object.defineProperty(globalThis, 'sessionStorage', { value: { getItem: () => null, setItem: refuse } });
  });
  site.failing = /^\/assets\//;
  expect(await loadsDuringChecks(ann, () => hide(ann))).toBe(1);
  await expect(ann.getByRole('main')).toContainText('has not loaded yet');
  site.failing = null;
  await expect(region(ann, 'Later')).toBeVisible();
});

test('Firefox remembers a reload that has ended in the cached build @long', async ({ site, visit, profile }) => {
  const firefox = await Firefox.launch(profile);
  test.skip(firefox === null, 'Firefox is not installed');
  if (firefox === null) return;
  try {
    const ben = await visit('Ben');
    const tab = await firefox.open(await linkOf(ben));
    const text = (): Promise<string> => tab.evaluate(() => document.body.innerText).catch(() => '');
    await expect.poll(text).toContain(saved);
    await tab.evaluate(() => navigator.serviceWorker.ready.then(() => undefined));
    await site.deploy('second');
    await ben.reload();
    await expect.poll(text).toContain('A newer version is available');
    site.failing = /^\/assets\//;
    await tab.evaluate(() => {
      Object.defineProperty(document, 'hidden', { value: true });
    });
    await expect.poll(text).toContain('has not loaded yet');
  } finally {
    await firefox.close();
  }
});

test('a page that has its board only in memory does not reload itself @long', async ({ site, visit }) => {
  const ann = await visit(null, 'about:blank');
  await ann.addInitScript(() => {
    const refuse = (): never => {
      throw new DOMException('this browser cannot store keys', 'DataCloneError');
    };
    Object.assign(IDBObjectStore.prototype, { add: refuse, put: refuse });
  });
  const ben = await visit('Ben');
  const link = await linkOf(ben);
  await ann.goto(link);
  await expect(region(ann, 'To do')).toBeVisible();
  await site.deploy('second');
  await ben.reload();
  await expect(button(ann, 'Reload')).toBeVisible();
  expect(await loadsDuringChecks(ann, () => hide(ann))).toBe(0);
});

test('a draft that cannot be stored prevents the reload, and stays readable after a halt', async ({ site, visit }) => {
  const { ann, ben } = await oldAndNew({ site, visit });
  await ann.evaluate(() => {
    Storage.prototype.setItem = () => {
      throw new DOMException('full', 'QuotaExceededError');
    };
  });
  await ann.getByLabel('New card in Done').fill('Half a thought');
  expect(await loadsDuringChecks(ann, () => hide(ann))).toBe(0);

  await visit('Eve', await linkOf(ben));
  await expect(ann.getByLabel('copy it now')).toHaveValue('Half a thought');
  await expect(region(ann, 'Doing')).toBeHidden();
  const question = ann.waitForEvent('dialog').then((dialog) => dialog.dismiss());
  expect(await loadsDuringChecks(ann, () => button(ann, 'Reload').click())).toBe(0);
  await question;
});

/** Ben's new page stores a card while Ann is away. The site is rolled back, he reloads, and Ann returns. */
async function rollBackWithOutbox({
  site,
  visit,
}: Pick<Fixtures, 'site' | 'visit'>): Promise<{ ann: Page; ben: Page }> {
  const { ann, ben } = await oldAndNew({ site, visit });
  const tab = await leaveInTurn(ann, ben, 'Done', 'Rest');
  await add(tab, 'To do', 'Shop');
  await tab.waitForFunction(() => !Object.keys(localStorage).some((key) => key.startsWith('draft ')));
  await site.deploy('first');
  expect(await loadsDuringChecks(tab, () => hide(tab))).toBe(0);
  await button(tab, 'Reload').click();
  await expect(region(tab, 'Later')).toBeHidden();
  return { ann: await newTab(ann.context(), tab.url()), ben: tab };
}

test("a rolled-back page says what its browser's unsent change waits for, and sends it later @long", async ({
  site,
  visit,
}) => {
  const { ann, ben } = await rollBackWithOutbox({ site, visit });
  await expect(status(ben)).toHaveText('You have 1 unsaved change waiting for an update of the app');
  await site.deploy('second');
  await expect(cards(ann, 'To do')).toHaveText(['Shop']);
});

test.describe('without fingerprints', () => {
  test.use({ hasReleases: false });

  test('a rolled-back page keeps the text of an unsent card @long', async ({ site, visit }) => {
    const { ben } = await rollBackWithOutbox({ site, visit });
    await expect(region(ben, 'Refused cards')).toContainText('ShopNot saved: This needs another version of the app.');
    await expect(status(ben)).toHaveText('You have 1 unsaved change to review');
  });
});

test('a card above a lowered limit can be edited, moved, removed and brought back @long', async ({ site, visit }) => {
  const long = 'A text that is too long for the second version';
  const ann = await visit('Ann');
  await add(ann, 'To do', long);
  await expect(status(ann)).toHaveText(saved);
  await site.deploy('second');
  await ann.reload();
  await expect(region(ann, 'Doing').getByRole('heading')).toHaveText('Doing0 of 5');
  await button(ann, long).click();
  for (const key of ['Backspace', 'N', 'Enter']) await ann.keyboard.press(key);
  const edited = `${long.slice(0, -1)}N`;
  await dragTo(ann, edited, 'Done');
  await drop(ann);
  await button(ann, `Remove ${edited}`).click();
  for (let step = 0; step < 3; step++) await button(ann, 'Undo').click();
  await expect(status(ann)).toHaveText(saved);
  await expect(cards(ann, 'To do')).toHaveText([long]);
});

test('a failed migration hides the board until the site is rolled back @long', async ({ site, visit }) => {
  const ann = await visit('Ann');
  await add(ann, 'To do', 'Pack');
  await expect(status(ann)).toHaveText(saved);
  await site.deploy('broken');
  await ann.reload();
  await expect(status(ann)).toContainText('this site does not offer now');
  await expect(region(ann, 'To do')).toBeHidden();
  await site.deploy('first');
  await expect(cards(ann, 'To do')).toHaveText(['Pack']);
});

test("a page that gets another result takes its author's board, and continues @long", async ({ visit }) => {
  const ann = await visit('Ann');
  const ben = await visit('Ben', await linkOf(ann));
  await add(ann, 'To do', 'Random');
  await expect(status(ann)).toHaveText(saved);
  const [drawn = 'no number'] = /0\.\d+/.exec(await cards(ann, 'To do').innerText()) ?? [];
  await expect(cards(ben, 'To do')).toContainText([drawn]);
  await add(ben, 'To do', 'Pack');
  for (const page of [ann, ben]) {
    await expect(cards(page, 'To do')).toContainText([drawn, 'Pack']);
    await expect(status(page)).toHaveText(saved);
  }
});

test('an error in rendering is explained, and ends with the next deployment @long', async ({ site, visit }) => {
  const ann = await visit('Ann');
  await add(ann, 'To do', 'Crash');
  await expect(status(ann)).toHaveText('Something went wrong on this page.');
  await expect(button(ann, 'Leave board')).toBeVisible();
  await site.deploy('second');
  await expect(cards(ann, 'To do')).toHaveText(['Crash']);
});
