/** Counts the renders of cards and the runs of the reducer for one action, which must not grow with the board. */
import type { Page } from 'playwright/test';
import type { Plugin } from 'vite';
import { test as base, expect } from './fixtures.ts';
import { folder, reactCompiler } from './react-compiler.ts';
import { add, button, cards, drop, leaveInTurn, linkOf, region, starterTest, status } from './starter.ts';

interface Counts {
  readonly renders: number;
  readonly reducerRuns: number;
}

/** What `counting` adds to the page. */
declare const probe: { counts: Counts; propose: (command: object) => Promise<unknown> };

// Calls, because React Compiler would skip a component that assigns to a global variable.
const insertions: Readonly<Record<string, readonly [after: RegExp, code: string]>> = {
  'card.tsx': [/function CardView\(.*\{\n/, "probe.count('renders');"],
  'board.ts': [/export function apply\(.*\{\n/, "probe.count('reducerRuns');"],
  'title.tsx': [/const group = useGroup\(\);/, 'probe.expose(group);'],
  'capture.ts': [
    /^/,
    `globalThis.probe = {
      counts: { renders: 0, reducerRuns: 0 },
      count: (name) => probe.counts[name]++,
      expose: (group) => (probe.propose = (command) => group.propose(command, { timeoutMs: Infinity })),
    };`,
  ],
};

const counting: Plugin = {
  name: 'counting',
  enforce: 'pre',
  transform(code, id) {
    const insertion = id.startsWith(folder) && insertions[id.slice(folder.length + 1)];
    if (!insertion) return null;
    const [after, inserted] = insertion;
    if (!after.test(code)) throw new Error(`${id} lacks ${after}`);
    return code.replace(after, `$&${inserted}`);
  },
};

const size = 200;

async function fill(page: Page): Promise<void> {
  await page.evaluate(async (length) => {
    const commands = Array.from({ length }, (_, i) => ({ op: 'add', id: `${i}`, text: `Card ${i}`, to: 'todo' }));
    await Promise.all(commands.map((command) => probe.propose({ ...command, before: null })));
  }, size);
  await expect(page.locator('.card')).toHaveCount(size);
}

async function costOf(page: Page, action: () => Promise<unknown>): Promise<Counts> {
  const before = await page.evaluate(() => probe.counts);
  await action();
  await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => setTimeout(done))));
  const after = await page.evaluate(() => probe.counts);
  return { renders: after.renders - before.renders, reducerRuns: after.reducerRuns - before.reducerRuns };
}

function testCosts(test: ReturnType<typeof starterTest>): void {
  test('a change renders only its card', async ({ visit }) => {
    const ann = await visit('Ann');
    await fill(ann);
    const ben = await visit('Ben', await linkOf(ann));
    await expect(ben.locator('.card')).toHaveCount(size);
    const rendersOf = async (action: () => Promise<unknown>): Promise<number> => (await costOf(ann, action)).renders;
    const byBen = (command: object, seen: () => Promise<void>): Promise<number> =>
      rendersOf(() => ben.evaluate((it) => probe.propose(it), command).then(seen));

    await button(ann, 'Card 1').click();
    expect(await rendersOf(() => ann.keyboard.press('!')), 'a keystroke').toBe(1);
    const saving = await rendersOf(async () => {
      await ann.keyboard.press('Enter');
      await expect(button(ben, 'Card 1!')).toBeVisible();
      await expect(status(ann)).toHaveText('All changes are saved');
    });
    expect(saving, 'an edit is predicted, and then committed').toBeLessThanOrEqual(3);
    expect(await rendersOf(() => ann.getByLabel('New card in Done').fill('New')), 'typing a new card').toBe(0);

    const edit = { op: 'edit', id: '2', text: 'Edited', was: 'Card 2' };
    expect(await byBen(edit, () => expect(button(ann, 'Edited')).toBeVisible()), 'a remote edit').toBe(1);
    const move = { op: 'move', id: '0', from: 'todo', to: 'done', before: null };
    expect(await byBen(move, () => expect(cards(ann, 'Done')).toHaveCount(1)), 'a remote move').toBe(1);
    const removal = { op: 'remove', id: '3', was: 'Card 3' };
    expect(await byBen(removal, () => expect(button(ann, 'Card 3')).toBeHidden()), 'a remote removal').toBe(0);
    const pointing = await rendersOf(async () => {
      await button(ben, 'Card 4').hover();
      await expect(region(ann, 'To do').locator('.cursor')).toHaveText('Ben');
    });
    expect(pointing, 'a remote cursor').toBe(0);
  });

  test('one more offline change predicts only itself @long', async ({ visit }) => {
    const ann = await visit('Ann');
    const ben = await leaveInTurn(ann, await visit('Ben', await linkOf(ann)), 'To do', 'Pack');
    for (let unsaved = 1; unsaved <= 10; unsaved++) {
      const cost = await costOf(ben, async () => {
        await add(ben, 'Done', `Card ${unsaved}`);
        await expect(status(ben)).toContainText(`${unsaved} unsaved change`);
      });
      expect(cost.renders, `change ${unsaved}`).toBe(1);
      // The sender tries each new command twice. After a longer backlog, its prediction is a third run.
      expect(cost.reducerRuns, `change ${unsaved}`).toBeLessThanOrEqual(unsaved <= 5 ? 2 : 3);
    }
  });
}

base.describe('with React Compiler @long', () => {
  const compiled = new Set<string>();
  const test = starterTest(counting, reactCompiler(compiled));
  test.beforeAll(() => expect([...compiled]).toEqual(expect.arrayContaining(['CardView', 'BoardPage', 'Tools'])));
  testCosts(test);
});

base.describe('as written', () => {
  const test = starterTest(counting);
  testCosts(test);

  test('a drag scrolls a long column, and renders only the dragged card @long', async ({ visit }) => {
    const ann = await visit('Ann');
    await fill(ann);
    const gap = ann.locator('[data-dnd-placeholder]');
    const dragged = ann.locator('[data-dnd-dragging]');
    const distanceToGap = async (): Promise<number> =>
      Math.abs(((await dragged.boundingBox())?.y ?? NaN) - ((await gap.boundingBox())?.y ?? NaN));

    const { renders } = await costOf(ann, async () => {
      await button(ann, 'Move Card 0').press('Space');
      await expect(dragged).toBeVisible();
      for (let step = 0; step < 30; step++) await ann.keyboard.press('ArrowDown');
      await expect(ann.getByText('To do, place 31')).toBeAttached();
      await expect(dragged).toBeInViewport({ ratio: 1 });
      await expect.poll(distanceToGap).toBeLessThan(2);
      await ann.keyboard.press('Space');
      await expect(gap).toHaveCount(0);
    });
    expect(renders).toBeLessThanOrEqual(3);
    await expect(ann.locator('.card').nth(30)).toHaveText('Card 0');

    // The pointer rests while the page scrolls below it.
    await button(ann, 'Card 25').hover();
    await ann.mouse.down();
    await ann.mouse.move(300, 360, { steps: 5 });
    await expect(dragged).toBeVisible();
    await ann.mouse.wheel(0, 3000);
    await expect(ann.getByText(/^To do, place (7|8|9)\d$/)).toBeAttached();
    await expect(gap).toBeInViewport();
    await drop(ann);
    await expect(button(ann, 'Card 25')).toBeInViewport();
  });
});
