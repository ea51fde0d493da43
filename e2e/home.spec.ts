/** The landing page: its introduction, its real cluster, and the redirect of old links to the visualizer. */
import { readFileSync } from 'node:fs';
import { AxeBuilder } from '@axe-core/playwright';
import type { Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';
import { expectBoats, expectTruth, frameOf, memberIds, performStory } from './landing-story.ts';

const expectReady = (page: Page): Promise<void> =>
  expect(page.getByRole('button', { name: 'Add a boat' })).toBeVisible();

test('shows its text, its code and the place of the cluster before the library has loaded', async ({
  browserContext,
  demo,
}) => {
  const page = await browserContext.newPage();
  await page.setViewportSize({ width: 1280, height: 720 });
  const { promise: released, resolve: release } = withResolvers();
  await page.route('**/*.js', (route) => released.then(() => route.continue()));
  await page.goto(demo, { waitUntil: 'commit' });
  await expect(page.getByRole('heading', { level: 1 })).toContainText('One consistent state');
  await expect(page.getByLabel('Install command')).toBeInViewport();
  const colourOf = (token: string): Promise<string> =>
    page
      .getByRole('figure')
      .getByText(token, { exact: true })
      .first()
      .evaluate((span) => getComputedStyle(span).color);
  expect(await colourOf('import')).not.toBe(await colourOf("'boats'"));
  const cluster = page.locator('#cluster');
  const box = await cluster.boundingBox();
  release();
  await expectReady(page);
  expect(await cluster.boundingBox()).toEqual(box);
  await expect(cluster).toBeInViewport({ ratio: 1 });
  await page.setViewportSize({ width: 390, height: 844 });
  const { y = 0, height = Infinity } = (await cluster.boundingBox()) ?? {};
  expect(y + height).toBeLessThan(2 * 844);
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(390);
});

function withResolvers(): { readonly promise: Promise<void>; readonly resolve: () => void } {
  let resolve = (): void => undefined;
  const promise = new Promise<void>((given) => (resolve = given));
  return { promise, resolve };
}

// `live.spec.ts` performs the same story under `npm start`, over WebRTC.
test('without a signaling server, the story shows what the members really do @smoke', async ({ openTab, demo }) => {
  await performStory(await openTab(demo), 'BroadcastChannel');
});

test('a page that is open twice has two clusters, and each member finds its store after a reload @long', async ({
  openTab,
  demo,
}) => {
  const first = await openTab(demo);
  await expectReady(first);
  await first.getByRole('button', { name: 'Add a boat' }).click();
  await expectBoats(first, 3);
  // Like a duplicated tab, a popup has a copy of the session storage.
  const [second] = await Promise.all([first.waitForEvent('popup'), first.evaluate(() => void open(location.href))]);
  await expectReady(second);
  const ids = await Promise.all([first, second].map(memberIds));
  expect(new Set(ids.flat()).size).toBe(6);
  await Promise.all([first.reload(), second.reload()]);
  for (const page of [first, second]) await expectReady(page);
  expect(await Promise.all([first, second].map(memberIds))).toEqual(ids);
  await expectBoats(first, 3);
  await expectBoats(second, 2);
  await first.getByRole('button', { name: 'Start over' }).click();
  await expectBoats(first, 2);
  await expectReady(first);
  await expectTruth(first);
});

test('a page whose members have lost their stores starts a new cluster @long', async ({ openTab, demo }) => {
  const page = await openTab(demo);
  await expectReady(page);
  await page.goto(`${demo}lab/`);
  await page.evaluate(async () => {
    for (const { name = '' } of await indexedDB.databases()) {
      await new Promise((resolve) => (indexedDB.deleteDatabase(name).onsuccess = resolve));
    }
  });
  await page.goto(demo);
  await page.getByRole('button', { name: 'Add a boat' }).click();
  await expectBoats(page, 3);
});

test('a minority cannot write, and the page is accessible in both colour schemes @long', async ({ openTab, demo }) => {
  const page = await openTab(demo);
  await expectReady(page);
  await page.getByRole('button', { name: 'Isolate B' }).click();
  await page.getByRole('button', { name: 'Close C' }).click();
  await expect(page.locator('#story')).toContainText('Without a majority, nothing commits');
  await frameOf(page, 'A').getByRole('button', { name: 'Place 1, free' }).click();
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme });
    const { violations } = await new AxeBuilder({ page }).setLegacyMode().analyze();
    expect(violations.map(({ id, nodes }) => [id, nodes.map(({ html }) => html)])).toEqual([]);
  }
  await expectBoats(page, 2, ['A', 'B']);
  await page.getByRole('button', { name: 'Bring all back' }).click();
  await expectBoats(page, 3);
});

test('redirects old links and embedded frames to the visualizer', async ({ openTab, demo }) => {
  const made = new URL('../test/released/9e36701/made.json', import.meta.url);
  const { lab: run } = JSON.parse(readFileSync(made, 'utf8')) as { readonly lab: string };
  const page = await openTab(demo + run);
  await expect(page).toHaveURL(`${demo}lab/${run}`);
  await expect(page.getByRole('button', { name: 'Pause', exact: true })).toBeVisible();
  const frame = await openTab(`${demo}?embed=1#lesson=election`);
  await expect(frame.getByRole('region', { name: 'Lesson' })).toContainText('1 of 4');
  await expect(frame.getByRole('toolbar')).toHaveCount(0);
  await expect(frame.getByRole('navigation')).toBeHidden();
});
