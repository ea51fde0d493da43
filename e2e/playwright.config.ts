import { defineConfig, type PlaywrightTestConfig } from 'playwright/test';
import { ensureChromium } from '../scripts/shared/chromium.ts';
import type { TestFixtures, WorkerFixtures } from './fixtures.ts';

const config: PlaywrightTestConfig<TestFixtures, WorkerFixtures> = defineConfig<TestFixtures, WorkerFixtures>({
  testDir: '.',
  globalSetup: './global-setup.ts',
  // Emptied when the tests begin.
  outputDir: '../test-results/browser',
  // More workers than cores, because tests spend half of their time waiting for elections and timeouts.
  workers: 3,
  fullyParallel: false,
  retries: 0,
  forbidOnly: true,
  // Several browsers on a busy machine need minutes. Each wait of a cluster may take half of this. Packages may have to
  // come from the registry first.
  timeout: 300_000,
  expect: { timeout: 60_000 },
  // For groups that `flotilla/playwright` opens.
  use: { launchOptions: { executablePath: ensureChromium() } },
  projects: [
    { name: 'usual', grepInvert: /@long|@alone|@matrix/ },
    // `npm test` skips this and the following projects to stay fast. CI does not skip the long tests.
    { name: 'long', grep: /@long/ },
    // Tests with many tabs compete with other workers for CPU, so CI runs them afterwards, one at a time.
    { name: 'alone', grep: /@alone/, workers: 1 },
    // Browser combinations and large lectures. Run these on demand, after changing the related code.
    { name: 'matrix', grep: /@matrix/ },
    // Tests that depend on how connections are made, carry data and end also run without simple-peer.
    { name: 'bare', grep: /@webrtc/, use: { webrtc: 'bare' } },
  ],
  reporter: [['list'], ['json', { outputFile: '../test-results/e2e.json' }]],
});

export default config;
