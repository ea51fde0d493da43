import { availableParallelism } from 'node:os';
import { defineConfig, type PlaywrightTestConfig } from 'playwright/test';
import { ensureChromium } from '../scripts/shared/chromium.ts';
import { isGate, realTimeRetries } from '../scripts/shared/flaky/retry-policy.ts';
import type { TestFixtures, WorkerFixtures } from './fixtures.ts';

const config: PlaywrightTestConfig<TestFixtures, WorkerFixtures> = defineConfig<TestFixtures, WorkerFixtures>({
  testDir: '.',
  globalSetup: './global-setup.ts',
  // Emptied when the tests begin.
  outputDir: '../test-results/browser',
  // Tests spend half of their time waiting for elections and timeouts, so two cores can serve three workers.
  workers: isGate ? availableParallelism() : 3,
  fullyParallel: false,
  retries: realTimeRetries,
  forbidOnly: true,
  // Several browsers on a busy machine need minutes. Each wait of a cluster may take half of this. Packages may have to
  // come from the registry first.
  timeout: 300_000,
  expect: { timeout: 60_000 },
  // For groups that `flotilla/playwright` opens.
  use: { launchOptions: { executablePath: ensureChromium() } },
  projects: [
    // `npm test` runs these.
    { name: 'smoke', grep: /@smoke/ },
    // `.ci/run` adds these.
    { name: 'usual', grepInvert: /@smoke|@long|@alone|@matrix/ },
    // `.ci/run full` adds this and the following projects.
    { name: 'long', grep: /@long/ },
    // Tests with many tabs compete with other workers for CPU, so CI runs them afterwards, one at a time.
    { name: 'alone', grep: /@alone/, workers: 1 },
    // Browser combinations and large lectures.
    { name: 'matrix', grep: /@matrix/ },
    // Tests that depend on how connections are made, carry data and end also run without simple-peer.
    { name: 'bare', grep: /@webrtc/, use: { webrtc: 'bare' } },
  ],
  reporter: [['list'], ['../scripts/shared/flaky/playwright-reporter.ts']],
});

export default config;
