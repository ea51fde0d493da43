/** Tests the visualizer's links as the run changes, its field for writes, and the links in its menus. */
import type { Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const leader = (page: Page) => page.locator('[data-role="leader"]');
const hashOf = (page: Page): string => new URL(page.url()).hash;

test('a write takes what was typed, and ends a copied or opened link @long', async ({ page, demo }) => {
  await page.context().grantPermissions(['clipboard-write']);
  await page.goto(`${demo}lab/`);
  await leader(page).click();
  await button(page, 'Copy a link').click();
  await expect(button(page, 'Copied')).toBeVisible();
  const link = page.url();
  expect(hashOf(page)).toMatch(/^#run=/);

  const field = page.getByLabel('x =', { exact: true }).and(page.locator('input'));
  await field.selectText();
  await field.pressSequentially('-5');
  await field.press('Enter');
  await expect(page.getByRole('cell', { name: 'x = -5' })).toHaveCount(5);
  await expect(button(page, 'Copy a link')).toBeVisible();
  expect(hashOf(page)).toBe('');

  const other = await page.context().newPage();
  await other.goto(link);
  await button(other, 'Play').click();
  await expect(leader(other)).toHaveCount(1);
  expect(other.url()).toBe(link);
  await button(other, 'Write').click();
  await expect.poll(() => hashOf(other)).toBe('');
});

test('a cut link says so until a lesson opens, from a menu whose links look like its other items @long', async ({
  page,
  demo,
}) => {
  await page.goto(`${demo}lab/#run=i65WKk5NTVGy`);
  const problem = page.getByText('it is truncated or damaged');
  await expect(problem).toBeVisible();
  await button(page, 'Lessons').click();
  const items = page.getByRole('menuitem');
  await expect(items.filter({ hasText: 'Check your own Raft' })).toBeVisible();
  const looks = await items.evaluateAll((all) =>
    all
      .filter((item) => !item.hasAttribute('data-focused'))
      .map((item) => getComputedStyle(item))
      .map(({ display, color, textDecorationLine }) => `${display} ${color} ${textDecorationLine}`),
  );
  expect(new Set(looks).size).toBe(1);
  await items.first().click();
  await expect(problem).toBeHidden();
  expect(hashOf(page)).toMatch(/^#lesson=/);
});
