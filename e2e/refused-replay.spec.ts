/** A deployment edits the reducer without a version. The page halts, and its user takes each way out. */
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright/test';
import type { Group } from '../src/index.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const course: Group<string[], string, null>;

const everybody = ['Ann', 'Ben', 'Cem'];

/** Opens the group of the page's address, or else a backup, and shows its sync status. Resolves with its state. */
const open = (page: Page, limit: number, backup?: number[]): Promise<readonly string[]> =>
  page.evaluate(
    async (given) => {
      const machine = flotilla.defineMachine({
        name: 'course',
        initial: [] as string[],
        apply(names, name: string) {
          if (names.length >= given.limit) throw new Error('The course is full.');
          return { state: [...names, name], result: null };
        },
      });
      const file = given.backup && new Blob([new Uint8Array(given.backup)]);
      const imported = file && (await flotilla.importStore(file, { as: 'group' }));
      // A threshold turns checkpoints off, so that each page load replays the commands.
      const options = { machine, outbox: true, snapshots: { threshold: 10_000 } };
      const group = await (imported
        ? flotilla.openGroup({ ...options, id: imported.id })
        : flotilla.openFromUrl(options));
      Object.assign(globalThis, { course: group });
      const element = document.body.appendChild(document.createElement('div'));
      flotilla.showSyncStatus(flotilla.trackSync(group, { noun: 'list' }), element);
      return group.state;
    },
    { limit, backup },
  );

async function choose(page: Page, button: string, confirmation: string): Promise<void> {
  await page.getByRole('button', { name: button }).click();
  await page.getByRole('dialog').getByRole('button', { name: confirmation, exact: true }).click();
}

test('C36 a page with an edited reducer halts, and offers a backup, a new group and to continue', async ({
  openTab,
  harness,
}) => {
  const page = await openTab(`${harness}library.html?{}`);
  await page.setViewportSize({ width: 360, height: 640 });
  await open(page, 3);
  for (const name of everybody) await page.evaluate((given) => course.propose(given), name);
  await page.evaluate(() => course.close());
  await page.reload();
  expect(await open(page, 2)).toEqual(['Ann', 'Ben']);
  const other = await openTab(page.url());
  await open(other, 2);
  for (const tab of [other, page]) await expect(tab.getByText('gets another result than the saved list')).toBeVisible();
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(360);

  const downloading = page.waitForEvent('download');
  await choose(page, 'Download a backup', 'Download');
  const backup = [...readFileSync(await (await downloading).path())];

  const opening = page.context().waitForEvent('page');
  await choose(page, 'Start a new list', 'Start');
  const fresh = await opening;
  await fresh.waitForFunction(() => 'flotilla' in globalThis);
  expect(await open(fresh, 2)).toEqual([]);
  expect(await open(fresh, 3, backup)).toEqual(everybody);

  await choose(other, 'Continue anyway', 'Continue, and keep a copy');
  for (const tab of [other, page]) await expect(tab.getByText('earlier copy of this list')).toBeVisible();
  await other.close();
  await page.reload();
  expect(await open(page, 2)).toEqual(['Ann', 'Ben']);
  await expect(page.getByText('earlier copy of this list')).toBeVisible();
});
