/** Tests "Check your own Raft" in the visualizer. */
import { readFileSync } from 'node:fs';
import { AxeBuilder } from '@axe-core/playwright';
import type { Page } from 'playwright/test';
import { at } from '../scripts/shared/pages.ts';
import { expect, test } from './fixtures.ts';

const title = 'Check your own Raft';
const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();

async function choose(page: Page, text: string): Promise<void> {
  const chosen = page.waitForEvent('filechooser');
  await press(page, 'Choose files');
  await (await chosen).setFiles({ name: 'mine.jsonl', mimeType: 'text/plain', buffer: Buffer.from(text) });
}

test('lab/#check offers a sample that can be downloaded, and that opens with its violation', async ({
  browserContext,
  demo,
}) => {
  const page = await browserContext.newPage();
  await page.goto(`${demo}lab/#check`);
  const dialog = page.getByRole('dialog', { name: title });
  const saved = page.waitForEvent('download');
  await dialog.getByRole('link', { name: 'Download' }).click();
  const download = await saved;
  expect(download.suggestedFilename()).toBe('buggy-raft.jsonl');
  expect(readFileSync(await download.path())).toEqual(readFileSync(at('examples/loggers/buggy-raft.jsonl')));

  await press(page, 'Open the sample');
  await expect(page.getByRole('alert')).toContainText(/Leader Completeness.*buggy-raft\.jsonl, line \d+/);
  await expect(dialog).toBeHidden();
  expect(new URL(page.url()).hash).toBe('');
});

test('a trace opens at its first violation, and its servers show their numbers', async ({ browserContext, demo }) => {
  const page = await browserContext.newPage();
  await page.goto(`${demo}lab/#check`);
  const sample = readFileSync(at('examples/loggers/buggy-raft.jsonl'), 'utf8');
  await choose(
    page,
    sample.replaceAll(/\b[abc](?=")/g, (name) => `server${'abc'.indexOf(name) + 1}`),
  );
  await expect(page.getByRole('alert')).toContainText('server1 leads term 4');
  await expect(page.getByRole('button', { name: 'Play', exact: true })).toBeVisible();
  await expect(page.locator('[data-member="server1"]').getByRole('button')).toHaveAccessibleName(/Leader, term 4/);
  await expect(page.locator('[data-member="server2"]').getByText('s2', { exact: true })).toBeVisible();
});

test('a broken rule of figure 2 links its lesson @long', async ({ browserContext, demo }) => {
  const page = await browserContext.newPage();
  await page.goto(`${demo}lab/#check`);
  const state = { term: 1, commit: 3, log: [], first: 1 };
  await choose(page, JSON.stringify({ process: 'a', event: 'commits', clock: { a: 1 }, ...state }));
  const banner = page.getByRole('status').filter({ hasText: 'do not follow figure 2' });
  await banner.getByText('notes on broken rules').click();
  await expect(banner.getByText('a commits index 3, but its log is empty')).toBeVisible();
  await expect(banner.getByRole('link', { name: 'Lesson: Figure 2' })).toHaveAttribute('href', /figure-2&step=2$/);
});

test('the checker explains an unreadable file and an unchecked trace, ends a lesson, and passes axe @long', async ({
  browserContext,
  demo,
}) => {
  const page = await browserContext.newPage();
  await page.goto(`${demo}lab/#figure=8`);
  const lesson = page.getByRole('heading', { name: 'Figure 8' });
  await expect(lesson).toBeVisible();
  await page.getByLabel('All details').check();
  await press(page, title);
  await choose(page, '{"process": "a", "event": "starts"}');
  await expect(page.getByRole('dialog').getByRole('alert')).toContainText('mine.jsonl, line 1, "clock"');
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme });
    expect((await new AxeBuilder({ page }).include('.trace-check').analyze()).violations).toEqual([]);
  }

  await choose(page, '{"process": "a", "event": "starts", "clock": {"a": 1}}');
  await expect(page.getByRole('status').filter({ hasText: 'Nothing was checked' })).toBeVisible();
  await expect(lesson).toBeHidden();
});

test('pasted logs add up, a rejected one can be corrected, and a reload keeps them @long', async ({ page, demo }) => {
  const lines = readFileSync(at('examples/loggers/buggy-raft.jsonl'), 'utf8').split('\n');
  const logOf = (server: string): string =>
    lines.filter((line) => new RegExp(`"process": ?"${server}"`).test(line)).join('\n');
  const field = page.getByLabel('Paste a trace');
  const incomplete = (servers: string) =>
    page.getByRole('status').filter({ hasText: `events of ${servers} are missing` });
  await page.goto(`${demo}lab/#check`);
  await field.pressSequentially('typed');
  await expect(field).toHaveValue('typed');
  await field.clear();
  await field.fill(logOf('a'));
  await expect(incomplete('b, c')).toBeVisible();

  await press(page, title);
  const damaged = `{"process": "b" "clock": {}}\n${logOf('b')}`;
  await field.fill(damaged);
  await expect(page.getByRole('alert')).toContainText('Pasted trace 2, line 1');
  await expect(field).toHaveValue(damaged);
  expect((await new AxeBuilder({ page }).include('.trace-check').analyze()).violations).toEqual([]);
  await field.fill(logOf('b'));
  await press(page, 'Check this text');
  await expect(page.getByText('2 pasted logs are checked as one run')).toBeVisible();

  await page.reload();
  await expect(page.getByText('2 pasted logs are checked as one run')).toBeVisible();
  await press(page, title);
  await field.fill(logOf('c'));
  await expect(page.getByRole('alert')).toContainText('Leader Completeness');
  await expect(page.getByText('3 pasted logs are checked as one run')).toBeVisible();
  await press(page, 'Check only the last');
  await expect(incomplete('a, b')).toBeVisible();
});

test('a trace can be pasted, and the keyboard opens its notes @long', async ({ browserContext, demo }) => {
  await browserContext.grantPermissions(['clipboard-read', 'clipboard-write']);
  const page = await browserContext.newPage();
  await page.goto(`${demo}lab/#check`);
  await page.getByLabel('Paste a trace').fill('no trace');
  await expect(page.getByRole('alert')).toContainText('This is not a valid trace');

  const trace = JSON.stringify({
    process: 'a',
    event: 'commits',
    clock: { a: 1 },
    term: 1,
    commit: 3,
    log: [],
    first: 1,
  });
  await page.evaluate((text) => navigator.clipboard.writeText(text), trace);
  await page.getByText('Your trace', { exact: true }).click();
  await page.keyboard.press('ControlOrMeta+V');
  await expect(page.getByRole('dialog', { name: title })).toBeHidden();
  const summary = page.getByText('notes on broken rules');
  const note = page.locator('details').getByText('a commits index 3, but its log is empty');
  await summary.press('Enter');
  await expect(note).toBeVisible();
  await summary.press('Space');
  await expect(note).toBeHidden();
});
