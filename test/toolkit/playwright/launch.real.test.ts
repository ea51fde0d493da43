/** Tests how `flotilla/playwright` launches Chromium, with a script in its place that prints its arguments. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { type BrowserOptions, BrowserPool } from '../../../toolkit/playwright/browser.ts';
import { temporaryFolder } from '../../server/hosting/fixture.ts';

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

async function launchError(options: BrowserOptions): Promise<string> {
  const profile = new BrowserPool(options).create();
  return profile
    .open()
    .then(String, String)
    .finally(() => profile.remove());
}

test('disables the sandbox for every user, unless `chromiumSandbox` is set', async () => {
  vi.spyOn(process as Required<typeof process>, 'getuid').mockReturnValue(1000);
  const executablePath = join(temporaryFolder(), 'chromium');
  writeFileSync(executablePath, '#!/bin/sh\necho "$@" >&2\nexit 1\n', { mode: 0o755 });
  expect(await launchError({ executablePath })).toContain('--no-sandbox');
  const sandboxed = await launchError({ executablePath, chromiumSandbox: true });
  expect(sandboxed).toContain('--user-data-dir');
  expect(sandboxed).not.toContain('--no-sandbox');
});

test("leaves it to Playwright to find a channel's browser", async () => {
  vi.stubEnv('CHROMIUM_PATH', undefined);
  expect(await launchError({ channel: 'no-such-channel' })).toContain('no-such-channel');
});
