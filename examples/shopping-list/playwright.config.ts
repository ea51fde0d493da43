import type { PlaywrightTestConfig } from 'playwright/test';

/** An optional path to a Chromium, used instead of the one from `npx playwright install chromium`. */
const { CHROMIUM_PATH: executablePath } = process.env;

// Each test opens its own group. Each of the cluster's waits may take half of the test timeout.
const config: PlaywrightTestConfig = {
  timeout: 120_000,
  expect: { timeout: 30_000 },
  use: { launchOptions: executablePath === undefined ? {} : { executablePath } },
};

export default config;
