/** Playwright's global setup: downloads Chromium before the first run. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { chromium } from '@playwright/test';

export default function installBrowser(): void {
  if (process.env.CHROMIUM_PATH || existsSync(chromium.executablePath())) return;
  const cli = createRequire(import.meta.url).resolve('@playwright/test/cli');
  const { status } = spawnSync(process.execPath, [cli, 'install', 'chromium'], { stdio: 'inherit' });
  if (status !== 0) throw new Error('Cannot download Chromium. Set CHROMIUM_PATH to an installed Chromium or Chrome.');
}
