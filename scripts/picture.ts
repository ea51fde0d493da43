/** `npx tsx scripts/picture.ts`: takes the README's screenshot of the visualizer, after a leader crash and a write. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openBrowser } from './shared/chromium.ts';
import { at, serve } from './shared/pages.ts';

const profile = mkdtempSync(join(tmpdir(), 'flotilla-picture-'));
const site = await serve('demo');
const browser = await openBrowser(profile);
try {
  const page = await browser.newPage();
  page.setDefaultTimeout(120_000);
  await page.setViewportSize({ width: 1280, height: 800 });
  await page.goto(`${site.url}lab/`);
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
} finally {
  await browser.close();
  await site.close();
  rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
}
