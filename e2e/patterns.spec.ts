/** Ordinary component patterns, which behave alike in all three bindings. The components are in pages/patterns. */
import type { Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';
import type { Edit } from './pages/patterns/shared.ts';

const edit = (page: Page, ...edits: readonly Edit[]): Promise<unknown> =>
  page.evaluate((given) => patterns.edit('first', ...given), edits);

const phaseOf = (page: Page, room: string): Promise<string> =>
  page.evaluate(async (name) => (await patterns.open(name)).status().stopped?.code ?? 'running', room);

for (const framework of ['react', 'vue', 'svelte']) {
  // The gate runs every pattern with React, and the first two with each framework.
  const tier = framework === 'react' ? '' : ' @long';

  test.describe(framework, () => {
    let page: Page;
    const expectRows = (...texts: string[]): Promise<void> => expect(page.getByRole('listitem')).toHaveText(texts);

    test.beforeEach(async ({ openTab, harness }) => {
      page = await openTab(`${harness}patterns.html?${framework}`);
      await edit(page, ['a', 'milk'], ['b', 'eggs']);
      await page.evaluate(() => patterns.show('first'));
      await expectRows('milk', 'eggs');
    });

    test('a list whose rows select their own item follows removals', async () => {
      await page.getByText('milk').click();
      await expectRows('eggs');
      await edit(page, ['c', 'tea'], ['b', 'ham']);
      await expectRows('ham', 'tea');
      await expect(page.getByText('ham')).toHaveAttribute('title', 'ham of 2');
      await edit(page, ['b', null], ['c', null]);
      await edit(page, ['b', 'jam']);
      await expectRows('jam');
    });

    test('an effect of a row runs again only if its item changes', async () => {
      const before = await page.evaluate(() => patterns.effects.length);
      await edit(page, ['b', 'ham']);
      await expect.poll(() => page.evaluate((from) => patterns.effects.slice(from), before)).toEqual(['ham']);
    });

    test(`a detail view and presence follow local state, and the view closes with its item${tier}`, async () => {
      for (const [id, text] of Object.entries({ a: 'milk', b: 'eggs' })) {
        await page.getByRole('textbox').fill(id);
        await expect(page.getByRole('heading')).toHaveText(text);
        await expect(page.getByRole('status')).toHaveText(id);
      }
      await page.getByRole('textbox').fill('missing');
      await expect(page.getByRole('heading')).toBeHidden();
      await page.getByRole('textbox').fill('b');
      await edit(page, ['b', null]);
      await expectRows('milk');
      await expect(page.getByRole('heading')).toBeHidden();
      await edit(page, ['b', 'ham']);
      await expect(page.getByRole('heading')).toHaveText('ham');
    });

    test(`a mounted list follows its provider to a group with other items${tier}`, async () => {
      await page.evaluate(() => patterns.edit('second', ['b', 'rice'], ['c', 'tea']));
      await page.evaluate(() => patterns.show('first', 'second'));
      await expectRows('rice', 'tea');
      await page.evaluate(() => patterns.edit('second', ['c', null]));
      await expectRows('rice');
    });

    test(`a new key and an unmount close the group${tier}`, async () => {
      await page.evaluate(() => patterns.edit('second', ['c', 'tea']));
      await page.evaluate(() => patterns.show('second'));
      await expectRows('tea');
      await expect.poll(() => phaseOf(page, 'first')).toBe('CLOSED');
      expect(await phaseOf(page, 'second')).toBe('running');
      await page.evaluate(() => patterns.unmount());
      await expect.poll(() => phaseOf(page, 'second')).toBe('CLOSED');
    });

    test(`a stopped group hides its list${tier}`, async () => {
      await page.evaluate(async () => (await patterns.open('first')).close());
      await expect(page.getByRole('main')).toHaveText('CLOSED');
    });

    test(`the error of a selector in a row that stays reaches the error boundary${tier}`, async () => {
      await edit(page, ['a', 'broken']);
      await expect(page.getByRole('alert')).toHaveText('cannot show a');
    });
  });
}
