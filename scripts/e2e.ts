/** `npm run e2e`: the browser tests. Arguments go to Playwright, for example -g with a part of a test's title. */
import { spawnSync } from 'node:child_process';
import { ensureChromium } from './shared/chromium.ts';

try {
  // Find Chromium here rather than in the workers, which would each install it.
  ensureChromium('full');
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exit(1);
}
const playwright = ['node_modules/playwright/cli.js', 'test', '--config', 'e2e/playwright.config.ts'];
const { status } = spawnSync(process.execPath, [...playwright, ...process.argv.slice(2)], { stdio: 'inherit' });
process.exit(status ?? 1);
