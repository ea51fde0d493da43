/** `npm run e2e`: the browser tests. Arguments go to Playwright, for example -g with a part of a test's title. */
import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { ensureChromium } from './shared/chromium.ts';

try {
  // Find Chromium here rather than in the workers, which would each install it.
  ensureChromium('full');
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exit(1);
}
// Playwright compiles the tests for the running Node, but its cache ignores the version. Node 20 cannot parse the
// `using` declarations that Node 24 leaves there.
process.env.PWTEST_CACHE_DIR ??= resolve(`node_modules/.cache/playwright-${process.version}`);
const playwright = ['node_modules/playwright/cli.js', 'test', '--config', 'e2e/playwright.config.ts'];
const { status } = spawnSync(process.execPath, [...playwright, ...process.argv.slice(2)], { stdio: 'inherit' });
process.exit(status ?? 1);
