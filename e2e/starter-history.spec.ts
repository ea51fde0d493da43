/** The starter's History dialog: after a week, for two users at once, offline, for a viewer, and on a halted page. */
import type { Locator, Page } from 'playwright/test';
import type { Plugin } from 'vite';
import type { Group } from '../src/index.ts';
import { accessibilityViolations } from './accessibility.ts';
import { DeployedStarter } from './deployed-starter.ts';
import { Firefox, type FirefoxTab } from './firefox.ts';
import { test as base, expect } from './fixtures.ts';
import { add, button, cards, leaveInTurn, linkOf, newTab, region, starterTest, status } from './starter.ts';

/** The page's open board, with which a test makes changes in bulk. */
declare const openBoard: Group<unknown, object, unknown>;

function inserting(file: string, after: string, code: string): Plugin {
  return {
    name: `inserting-into-${file}`,
    enforce: 'pre',
    transform(source, id) {
      if (!id.endsWith(`examples/board/src/${file}`)) return null;
      if (!source.includes(after)) throw new Error(`${file} lacks ${after}`);
      return source.replace(after, after + code);
    },
  };
}
const exposing = inserting('title.tsx', 'const group = useGroup();', 'globalThis.openBoard = group;');

/** A tab of either browser. */
type Tab = Pick<FirefoxTab, 'evaluate'>;
const asTab = (page: Page): Tab => ({ evaluate: page.evaluate.bind(page) as Tab['evaluate'] });

const saved = 'All changes are saved';
const hourMs = 3_600_000;
const dialog = (page: Page): Locator => page.getByRole('dialog', { name: 'History' });
const rows = (page: Page): Locator => dialog(page).getByRole('listitem');
const addition = (text: string, to = 'todo'): object => ({ op: 'add', id: text, text, to, before: null });
const removal = (text: string): object => ({ op: 'remove', id: text, was: text });
const numbered = (name: string, length: number): string[] => Array.from({ length }, (_, i) => `${name} ${i}`);

const propose = (page: Page, commands: readonly object[]): Promise<void> =>
  page.evaluate(async (all) => {
    await Promise.all(all.map((command) => openBoard.propose(command, { timeoutMs: Infinity })));
  }, commands);

/** Keeps the current state, without the pause that would do so. Returns the version's value in the dialog. */
const keep = (tab: Tab): Promise<string> => tab.evaluate(async () => `${(await openBoard.history.list())[0]?.at}`);

async function shows(tab: Tab, selector: string, texts: readonly string[]): Promise<void> {
  const read = (given = '') => [...document.querySelectorAll(given)].map(({ textContent }) => textContent);
  await expect.poll(() => tab.evaluate(read, selector), { message: selector }).toEqual(texts);
}

async function showsSaved(tab: Tab, columns: Readonly<Record<string, readonly string[]>>): Promise<void> {
  for (const [id, texts] of Object.entries(columns)) await shows(tab, `[data-column=${id}] li`, texts);
  await shows(tab, 'main [role=status]', [saved]);
}

/** Waits for a button or an option with this text, and activates it. Of several, it takes the last. */
async function activate(tab: Tab, text: string): Promise<void> {
  const run = (given = ''): boolean => {
    const controls = [...document.querySelectorAll<HTMLElement>('button, option')];
    const control = controls.findLast(({ textContent }) => textContent.endsWith(given));
    if (control instanceof HTMLOptionElement) {
      control.selected = true;
      control.parentElement?.dispatchEvent(new Event('change', { bubbles: true }));
    } else control?.click();
    return control !== undefined;
  };
  await expect.poll(() => tab.evaluate(run, text), { message: text }).toBe(true);
}

async function openVersion(page: Page, version: string): Promise<void> {
  await page.locator('nav > button', { hasText: 'History' }).click();
  await page.locator('dialog select').selectOption(version);
}

async function expectAccessible(page: Page, name: string): Promise<void> {
  const sizes = { phone: { width: 390, height: 844 }, laptop: { width: 1280, height: 720 } };
  for (const [device, size] of Object.entries(sizes)) {
    await page.setViewportSize(size);
    await page.emulateMedia({ colorScheme: 'light' });
    await page.screenshot({ path: base.info().outputPath(`${name}-${device}.png`) });
  }
  expect(await accessibilityViolations(page)).toEqual([]);
}

/** Ann empties a board and works on it for a week. Ben then brings its cards back. */
async function restoreAfterWeek(ann: Page, ben: Tab): Promise<void> {
  const old = { todo: numbered('Plan', 12), doing: ['Pack', 'Cook'], done: numbered('Booking', 6) };
  await showsSaved(ben, {});
  await propose(
    ann,
    Object.entries(old).flatMap(([to, texts]) => texts.map((text) => addition(text, to))),
  );
  await showsSaved(ben, old);
  for (const text of Object.values(old).flat()) await button(ann, `Remove ${text}`).click();
  await showsSaved(ben, { todo: [], doing: [], done: [] });

  // More versions than the history holds, and the board outgrows its old size.
  const newer = numbered('Idea', 84);
  for (const text of newer) {
    for (const tab of [asTab(ann), ben]) {
      await tab.evaluate((ms: number) => {
        const earlier = Date.now.bind(Date);
        Date.now = () => earlier() + ms;
      }, 2 * hourMs);
    }
    await propose(ann, [addition(text)]);
    await shows(ben, '[data-column=todo] li:last-child', [text]);
    await keep(ben);
  }
  const times = await ben.evaluate(async () => (await openBoard.history.list()).map(({ at }) => at));
  expect(times.length).toBeLessThanOrEqual(50);
  expect(Math.max(...times) - Math.min(...times)).toBeGreaterThan(7 * 24 * hourMs);

  await activate(ben, 'History');
  await activate(ben, 'before a removal');
  await activate(ben, 'Bring back 20 items');
  await shows(ben, '.history p', ['Brought back 20 items.', 'The board has everything from this version.']);
  for (const tab of [ben, asTab(ann)]) await showsSaved(tab, { ...old, todo: [...newer, ...old.todo] });
}

base.use({ actionTimeout: 60_000 });

base.describe('on an open board @long', () => {
  const test = starterTest(exposing);

  test('brings back only what is picked, within the limit of a column', async ({ visit }) => {
    const ann = await visit('Ann');
    const todo = ['Book the ferry', 'Buy a map', 'Ask Ben about the tent'].map((text) => addition(text));
    const doing = ['Plan the route', 'Check the stove'].map((text) => addition(text, 'doing'));
    await propose(ann, [...todo, ...doing]);
    const version = await keep(asTab(ann));
    await propose(ann, [
      ...['Book the ferry', 'Ask Ben about the tent', 'Plan the route'].map(removal),
      { op: 'edit', id: 'Buy a map', was: 'Buy a map', text: 'Borrow a map' },
      { op: 'move', id: 'Check the stove', from: 'doing', to: 'done', before: null },
      ...['Pack', 'Cook', 'Shop'].map((text) => addition(text, 'doing')),
    ]);
    await openVersion(ann, version);
    await expect(rows(ann)).toHaveText([
      'Book the ferry Removed from To do',
      'Buy a map Changed to “Borrow a map”',
      'Ask Ben about the tent Removed from To do',
      'Plan the route Removed from Doing',
      'Check the stove Moved from Doing to Done',
    ]);
    await expect(button(ann, 'Bring back 3 items')).toBeVisible();
    await expectAccessible(ann, 'history');

    await button(ann, 'Select all').click();
    await dialog(ann).getByLabel('Ask Ben').uncheck();
    await expect(status(ann)).toHaveText(saved);
    await button(ann, 'Bring back 4 items').press('Enter');
    const report = dialog(ann).getByRole('status');
    await expect(report).toContainText('Brought back 3 items. A column is full, so 1 card went to To do.');
    await expect(report).toContainText('Could not bring back 1 item. “Doing” is full');
    await expect(report).toBeFocused();
    await showsSaved(asTab(ann), {
      todo: ['Book the ferry', 'Buy a map', 'Plan the route'],
      doing: ['Pack', 'Cook', 'Shop'],
      done: ['Check the stove'],
    });
    await ann.keyboard.press('Escape');
    await expect(button(ann, 'History')).toBeFocused();
    await button(ann, 'Undo').click();
    await expect(cards(ann, 'To do')).toHaveText(['Book the ferry', 'Buy a map']);
  });

  test('Chromium restores an emptied board a week later', async ({ visit }) => {
    const ann = await visit('Ann');
    await restoreAfterWeek(ann, asTab(await visit('Ben', await linkOf(ann))));
  });

  test('Firefox restores an emptied board a week later', async ({ visit, profile }) => {
    const firefox = await Firefox.launch(profile);
    test.skip(firefox === null, 'Firefox is not installed');
    if (firefox === null) return;
    try {
      const ann = await visit('Ann');
      await restoreAfterWeek(ann, await firefox.open(await linkOf(ann)));
    } finally {
      await firefox.close();
    }
  });

  test('restores offline, and adds no card twice although another user restores too', async ({ visit }) => {
    const ann = await visit('Ann');
    const todo = ['Pack', 'Cook', '<b>Swim</b>'];
    await add(ann, 'To do', ...todo);
    const ben = await visit('Ben', await linkOf(ann));
    for (const page of [ann, ben]) await showsSaved(asTab(page), { todo });
    const annsVersion = await keep(asTab(ann));
    const bensVersion = await keep(asTab(ben));
    for (const text of todo) await button(ann, `Remove ${text}`).click();
    await showsSaved(asTab(ben), { todo: [] });
    await expect
      .poll(() => ben.evaluate(async () => (await navigator.serviceWorker.ready).active?.state))
      .toBe('activated');

    const offline = await leaveInTurn(ann, ben, 'Done', 'Rest');
    await offline.context().setOffline(true);
    await offline.reload();
    await openVersion(offline, bensVersion);
    await button(offline, 'Bring back 3 items').click();
    await expect(cards(offline, 'To do')).toHaveText(todo);

    const online = await newTab(ann.context(), offline.url());
    await openVersion(online, annsVersion);
    await dialog(online).getByLabel('<b>Swim</b>').uncheck();
    await button(online, 'Bring back 2 items').click();
    await showsSaved(asTab(online), { todo: ['Pack', 'Cook'] });
    await expect(status(offline)).toContainText('3 unsaved changes');
    await offline.context().setOffline(false);
    for (const page of [offline, online]) await showsSaved(asTab(page), { todo, done: ['Rest'] });
  });

  test('restores 5,000 cards', async ({ visit }) => {
    const ann = await visit('Ann');
    const todo = numbered('Card', 5000);
    await propose(
      ann,
      todo.map((text) => addition(text)),
    );
    const version = await keep(asTab(ann));
    await propose(ann, todo.map(removal));
    await openVersion(ann, version);
    await expect(rows(ann)).toHaveCount(100);
    await button(ann, 'Show all 5,000').click();
    await ann.locator('.history input').nth(4999).uncheck();
    await test.step('restoring', async () => {
      await activate(asTab(ann), 'Bring back 4,999 items');
      await shows(asTab(ann), '.history [role=status]', ['Brought back 4,999 items.']);
      await showsSaved(asTab(ann), { todo: todo.slice(0, -1) });
    });
  });
});

base.describe('with roles @long', () => {
  const test = starterTest(exposing, inserting('board.ts', 'defineMachine({', "may: 'editor',"));

  test('a viewer sees the differences, and restores only after becoming an editor', async ({ visit }) => {
    const ann = await visit('Ann');
    await add(ann, 'To do', 'Pack');
    const invite = await ann.evaluate(() => openBoard.invites.create({ role: 'reader' }));
    const ben = await visit('Ben', `${ann.url()}#flotilla=${invite}`);
    await expect(cards(ben, 'To do')).toHaveText(['Pack']);
    const version = await keep(asTab(ben));
    await button(ann, 'Remove Pack').click();
    await expect(cards(ben, 'To do')).toHaveCount(0);
    await openVersion(ben, version);
    await expect(rows(ben)).toHaveText(['Pack Removed from To do']);
    await expect(dialog(ben)).toContainText('Only an editor');
    await expect(button(ben, /Bring back/)).toBeHidden();

    const id = await ben.evaluate(() => openBoard.me?.id);
    await ann.evaluate((user) => user && openBoard.users.setRole(user, 'editor'), id);
    await button(ben, 'Bring back 1 item').click();
    await expect(cards(ann, 'To do')).toHaveText(['Pack']);
  });
});

base.describe('with a damaged board @long', () => {
  const damage = "if (title === 'Damaged') return { state: { title, columns: {} }, result: null };";
  const test = starterTest(exposing, inserting('board.ts', 'const { title, was } = command;', damage));

  test('a page that cannot render its board still reads its history', async ({ visit }) => {
    const ann = await visit('Ann');
    await propose(ann, [addition('Pack')]);
    const version = await keep(asTab(ann));
    await propose(ann, [{ op: 'rename', title: 'Damaged', was: 'Untitled board' }]);
    await expect(status(ann)).toHaveText('Something went wrong on this page.');
    await openVersion(ann, version);
    await expect(rows(ann)).toHaveText(['Pack To do']);
  });
});

base('a page that a failed migration or a rollback has halted still reads its history @long', async ({ browser }) => {
  const site = new DeployedStarter(true);
  try {
    await site.deploy('first');
    await using ann = await browser.newPage({ serviceWorkers: 'block' });
    async function expectHistory(texts: string[]): Promise<void> {
      await ann.reload();
      await expect(status(ann)).toContainText('this site does not offer now');
      await button(ann, 'History').click();
      await expect(rows(ann)).toHaveText(texts);
      await expect(button(ann, /Bring back/)).toBeHidden();
    }
    async function save(column: string, text: string): Promise<void> {
      await add(ann, column, text);
      await expect(button(ann, text)).toBeVisible();
      await expect(status(ann)).toHaveText(saved);
      await button(ann, 'History').click();
      await expect(dialog(ann).getByLabel('Version')).toBeVisible();
    }
    await ann.goto(site.url);
    await button(ann, 'New board').click();
    await save('To do', 'Pack');
    await site.deploy('broken');
    await expectHistory(['Pack To do']);
    await expectAccessible(ann, 'halted');

    await site.deploy('second');
    await expect(region(ann, 'Doing')).toContainText('of 5');
    await save('Later', 'Sail');
    await site.deploy('first');
    await expectHistory(['Pack To do', 'Sail later']);
  } finally {
    await site.close();
  }
});
