/** `node scripts/picture.ts`: takes the manual's screenshots and the site's link preview. */
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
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

/** Leaves the name, the title, the score and the seas. */
const sceneOnly = `
  .masthead a + a, .prompt, .tools, .boat-legend, .sea header button, #cluster ~ *, footer { display: none }
  body .masthead { height: 4.2rem; padding: 1rem 1.5rem 0; font-size: 1.7rem; border: 0 }
  body .masthead svg { width: 2.4rem }
  .hero { margin: 0.5rem 0 }
  .stage { grid-template-rows: 0 27rem 0 }`;

/** The landing page, with a former leader that is cut off and has a boat that it cannot commit. */
async function takeCluster(page: Page, site: string): Promise<void> {
  await page.setViewportSize({ width: 1200, height: 630 });
  await page.emulateMedia({ reducedMotion: 'reduce' });
  await page.goto(site);
  const prompt = page.locator('.prompt');
  for (const name of ['Add a boat', 'Claim one place twice', 'Cut off the leader']) {
    await prompt.getByRole('button', { name }).click();
  }
  await prompt.getByText('never reached a majority').waitFor();
  const sea = page.frameLocator('.sea[data-role="leader"]:not(.cut-off) iframe');
  for (const place of [12, 16]) await sea.getByLabel(`Place ${place}, free`).click();
  await page.locator('#score').getByText('4').waitFor();
  for (const frame of page.frames()) await frame.getByText('Refused. ').waitFor({ state: 'hidden' });
  await page.locator('.cut-off[data-role="leader"]').waitFor({ state: 'hidden' });
  await page.mouse.move(0, 0);
  await page.addStyleTag({ content: sceneOnly });
  await page.screenshot({ path: at('demo/public/preview.png') });
  copyFileSync(at('demo/public/preview.png'), at('docs/cluster.png'));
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
