/** `npx tsx scripts/picture.ts`: takes the README's screenshots and the site's link preview. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright';
import { createSignalingServer } from '../signaling-server/index.ts';
import { openBrowser } from './shared/chromium.ts';
import { at, serve } from './shared/pages.ts';

/** The visualizer, after a leader crash and a write. */
async function takeVisualizer(page: Page, site: string): Promise<void> {
  await page.setViewportSize({ width: 1280, height: 800 });
  await page.goto(`${site}lab/`);
  const press = (name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();
  /** Writes through the leader, and waits until this many nodes have the entry. */
  const write = async (value: number, nodes: number): Promise<void> => {
    await press('Write');
    await page
      .getByRole('cell', { name: `x = ${value}` })
      .nth(nodes - 1)
      .waitFor();
  };
  const leader = page.locator('[data-role="leader"]');
  await leader.click();
  await write(1, 5);
  await write(2, 5);
  await press('Crash');
  await page.locator('[data-role="gone"]').waitFor();
  await page.keyboard.press('Escape');
  await leader.click();
  await write(3, 4);
  await page.keyboard.press('Escape');
  await page.mouse.move(0, 0);
  await page.screenshot({ path: at('docs/visualizer.png') });
}

/** The landing page, with an isolated leader whose last entry conflicts with the new leader's log. */
async function takeCluster(page: Page, site: string): Promise<void> {
  await page.setViewportSize({ width: 1280, height: 720 });
  await page.goto(site);
  const prompt = page.locator('.prompt');
  for (const name of ['Add a boat', 'Claim one place twice', 'Isolate the leader']) {
    await prompt.getByRole('button', { name }).click();
  }
  await prompt.getByText('now conflicts').waitFor();
  await page.locator('.quorum .enough').waitFor({ state: 'attached' });
  await page.mouse.move(0, 0);
  await page.locator('#cluster').screenshot({ path: at('docs/cluster.png') });
  await page.setViewportSize({ width: 1200, height: 630 });
  await page.addStyleTag({ content: '.masthead { display: none } #cluster { height: 32.5rem }' });
  await page.screenshot({ path: at('demo/public/preview.png') });
}

const profile = mkdtempSync(join(tmpdir(), 'flotilla-picture-'));
const signaling = await createSignalingServer({ port: 0 });
process.env.VITE_SIGNALING = signaling.url;
const site = await serve('demo');
const browser = await openBrowser(profile);
try {
  const page = await browser.newPage();
  page.setDefaultTimeout(120_000);
  await takeVisualizer(page, site.url);
  await takeCluster(page, site.url);
} finally {
  await browser.close();
  await site.close();
  await signaling.close();
  rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
}
