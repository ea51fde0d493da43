/** The landing page: its introduction, its two live tabs, and the redirect of old links to the visualizer. */
import { readFileSync } from 'node:fs';
import { AxeBuilder } from '@axe-core/playwright';
import type { FrameLocator, Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';

const colours = ['blue', 'orange'] as const;

const tabOf = (page: Page, colour: string): FrameLocator => page.frameLocator(`[data-tab="${colour}"] iframe`);

test('names the category, and shows the install command, highlighted code and a link to the visualizer', async ({
  openTab,
  demo,
}) => {
  const page = await openTab(demo);
  await expect(page.getByRole('heading', { level: 1 })).toContainText('Raft consensus');
  await expect(page.getByLabel('Install command')).toBeInViewport();
  const code = page.getByRole('figure');
  await expect(code).toBeInViewport();
  const colourOf = (token: string): Promise<string> =>
    code
      .getByText(token, { exact: true })
      .first()
      .evaluate((span) => getComputedStyle(span).color);
  expect(await colourOf('import')).not.toBe(await colourOf("'boats'"));
  const visualizer = page.getByRole('link', { name: 'Open the Raft visualizer' });
  await expect(visualizer).toBeInViewport();
  await visualizer.click();
  await expect(page).toHaveTitle('Flotilla: Raft visualizer');
});

test('two tabs share one state, fail over when the leader closes, and catch up when it reopens @smoke', async ({
  openTab,
  demo,
}) => {
  const page = await openTab(demo);
  const story = page.locator('#story');
  const blue = tabOf(page, 'blue');
  const orange = tabOf(page, 'orange');
  for (const tab of [blue, orange]) await expect(tab.getByRole('button', { name: /boat$/ })).toHaveCount(3);
  await blue.getByRole('button', { name: 'Place 3, free' }).click();
  for (const tab of [blue, orange]) await expect(tab.getByRole('button', { name: 'Place 3, blue boat' })).toBeVisible();
  await page.getByRole('button', { name: 'Claim one place from both tabs' }).click();
  await expect(story).toContainText('at the same moment');
  for (const tab of [blue, orange]) await expect(tab.getByRole('button', { name: /boat$/ })).toHaveCount(5);

  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme });
    const { violations } = await new AxeBuilder({ page }).setLegacyMode().analyze();
    expect(violations.map(({ id, nodes }) => [id, nodes.map(({ html }) => html)])).toEqual([]);
  }

  const isLeader = (): Promise<boolean[]> =>
    Promise.all(colours.map((colour) => tabOf(page, colour).getByText('Leader').isVisible()));
  await expect.poll(isLeader).toContain(true);
  const [closed, left] = (await isLeader())[0] === true ? colours : colours.toReversed();
  await page.getByRole('button', { name: `Close the ${closed} tab` }).click();
  await expect(story).toContainText(`The ${left} tab took over`);
  await page.getByRole('button', { name: `Reopen the ${closed} tab` }).click();
  await expect(story).toContainText(`The ${closed} tab is back, with all 5 boats.`);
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
