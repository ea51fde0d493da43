/** The default view of the sync status, for any status that a store can have. */
import type { Page } from 'playwright/test';
import { accessibilityViolations } from './accessibility.ts';
import { expect, test as base } from './fixtures.ts';
import { everyKind, lost, missing, notice, type PlainStatus, refused, statusOf } from './sync-notices.ts';

const test = base.extend<{ readonly view: Page }>({
  view: async ({ openTab, harness }, use) => use(await openTab(`${harness}sync-view.html`)),
});

const set = (page: Page, status: PlainStatus) => page.evaluate((given) => syncView.set(given), status);
const finish = (page: Page, failure?: string) => page.evaluate((given) => syncView.finish(given), failure);
const runs = (page: Page) => page.evaluate(() => syncView.runs);
const button = (page: Page, name: string) => page.getByRole('button', { name }).first();
const saving = notice('status', 'Saving…');

test('every kind of notice and a dialog pass axe @long', async ({ view }) => {
  // Axe assumes a white page unless an element has a background.
  await view.evaluate(() => void (document.documentElement.style.background = 'Canvas'));
  await set(view, everyKind);
  expect(await accessibilityViolations(view)).toEqual([]);
  await button(view, 'Continue without Ann').click();
  expect(await accessibilityViolations(view)).toEqual([]);
});

test('the view fits a small phone, under a strict Content Security Policy', async ({ view }) => {
  const logged: string[] = [];
  view.on('console', (message) => logged.push(message.text()));
  await view.setViewportSize({ width: 320, height: 480 });
  await set(view, everyKind);
  for (const { text } of everyKind.notices) await expect(view.getByText(text)).toBeVisible();
  await expect(view.getByLabel('copy it now')).toHaveValue('Eva Novak');
  await button(view, 'Continue without Ann').click();
  await expect(view.getByRole('dialog').getByRole('heading')).toBeInViewport();
  const heights = await view
    .locator('button, label')
    .evaluateAll((all) => all.map((each) => (each as HTMLElement).offsetHeight));
  expect(Math.min(...heights)).toBeGreaterThanOrEqual(44);
  expect(await view.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(320);
  expect(logged).toEqual([]);
});

test('the view has no words of its own, and inserts every string as text', async ({ view }) => {
  const markup = '<img src=x>';
  const translate = (key: string, value: unknown): unknown =>
    typeof value === 'string' && !['id', 'kind', 'state', 'tone'].includes(key) ? markup : value;
  await set(view, everyKind);
  await set(view, JSON.parse(JSON.stringify(everyKind, translate)) as PlainStatus);
  await expect(view.getByRole('button')).toHaveCount(everyKind.notices.flatMap(({ actions }) => actions).length);
  await button(view, markup).click();
  await view.getByRole('dialog').getByRole('button').last().click();
  await finish(view, markup);
  await expect(view.locator('#status')).toHaveText(/^(<img src=x>| )+$/);
  await expect(view.locator(`img, [aria-label]:not([aria-label="${markup}"])`)).toHaveCount(0);
});

test('a long list shows its summary and its first notices, and more on request', async ({ view }) => {
  const summary = { ...notice('summary', '30 changes'), list: { kind: 'refused', showMore: 'Show more' } };
  const changes = Array.from({ length: 30 }, (_, i) => refused(`Guest ${i}`));
  const quotes = view.locator('[data-part=quote]');
  await set(view, statusOf('unsaved', saving, ...changes, summary));
  await expect(view.locator('[data-kind=refused] article').first()).toHaveText('30 changes');
  await expect(quotes).toHaveCount(5);
  await button(view, 'Show more').click();
  await expect(quotes).toHaveCount(25);
  await button(view, 'Show more').click();
  await expect(quotes).toHaveCount(30);
  await expect(button(view, 'Show more')).toBeHidden();
});

test('a dialog confirms the action that has opened it, not a later one with the same words', async ({ view }) => {
  await set(view, statusOf('problem', missing));
  await button(view, 'Continue without Ann').click();
  await set(view, statusOf('problem', { ...missing, id: 'later' }));
  await view.getByRole('dialog').getByRole('button').last().click();
  expect(await runs(view)).toEqual([['status', 'Continue without Ann']]);
});

test('a dialog works by keyboard, outlasts updates, runs its action once, and shows a failure', async ({ view }) => {
  const dialog = view.getByRole('dialog', { name: 'Continue without Ann' });
  const press = async (...keys: string[]): Promise<void> => {
    for (const key of keys) await view.keyboard.press(key);
  };
  await set(view, statusOf('problem', missing));
  await press('Tab', 'Enter', 'Enter', 'Escape');
  await expect(button(view, 'Continue without Ann')).toBeFocused();
  expect(await runs(view)).toEqual([]);

  await press('Enter', 'Tab', 'Tab');
  await set(view, statusOf('problem', { ...missing, text: 'Still waiting' }, refused('Ben')));
  await press('Enter', 'Enter');
  expect(await runs(view)).toEqual([['status', 'Continue without Ann']]);
  await finish(view, 'That did not work.');
  await expect(dialog.getByRole('alert')).toHaveText('That did not work.');
  await press('Enter');
  await finish(view);
  await expect(dialog).toBeHidden();

  // Ann returns while the question is open.
  await press('Enter');
  await expect(dialog).toBeVisible();
  await set(view, statusOf('unsaved', saving));
  await expect(dialog).toBeHidden();
  await expect(view.locator('[data-kind=status]')).toBeFocused();
});

test('ticks and a failure outlast updates, but a choice that becomes doubtful loses its tick', async ({ view }) => {
  await set(view, statusOf('unsaved', saving, lost));
  await expect(view.getByLabel('Dev')).not.toBeChecked();
  await view.getByLabel('Dev').check();
  await set(view, statusOf('problem', missing, lost));
  await expect(view.getByLabel('Dev')).toBeFocused();
  await button(view, 'Add to the list').click();
  expect(await runs(view)).toEqual([['lost', 'Add to the list', 'a', 'b']]);
  await finish(view, 'Storage is full.');
  const choices = [{ id: 'a', label: 'Carla', doubt: 'Check this.' }];
  await set(view, statusOf('unsaved', saving, { ...lost, choices }));
  await expect(view.getByLabel('Carla')).not.toBeChecked();
  await expect(view.getByRole('form', { name: 'Lost changes' }).getByRole('alert')).toHaveText('Storage is full.');
});

test('neither a double click nor a repeated key discards the next change too', async ({ view }) => {
  await set(view, statusOf('unsaved', saving, refused('Ann'), refused('Ben')));
  await button(view, 'Discard').click();
  await set(view, statusOf('unsaved', saving, refused('Ben')));
  await expect(view.getByRole('region', { name: 'Refused changes' })).toBeFocused();
  await view.keyboard.press('Enter');
  await view.mouse.down({ clickCount: 2 });
  await view.mouse.up({ clickCount: 2 });
  expect(await runs(view)).toEqual([['Ann', 'Discard']]);
});

test('a second view replaces the first, and its removal leaves nothing', async ({ view }) => {
  await set(view, everyKind);
  const remove = await view.evaluateHandle(() => syncView.show(document.querySelector('#status')));
  await expect(view.getByRole('status')).toHaveText(missing.text);
  await remove.evaluate((call) => call());
  await expect(view.locator('#status *, .flotilla-sync, [data-state]')).toHaveCount(0);
  expect(await view.evaluate(() => syncView.listeners.size)).toBe(0);
  await expect(view.evaluate(() => syncView.show(null))).rejects.toThrow('element must be a DOM element, not null');
});
