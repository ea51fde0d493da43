import { defineConfig } from '@playwright/test';

/** An optional path to a Chromium or Chrome, used instead of the one that Playwright downloads. */
const executablePath = process.env.CHROMIUM_PATH;

export default defineConfig({
  testDir: 'e2e',
  globalSetup: './e2e/install-browser.ts',
  // Each of a cluster's waits may take half of the test timeout.
  timeout: 120_000,
  expect: { timeout: 30_000 },
  webServer: {
    command: 'vite build --mode test && vite preview --mode test --port 4273',
    // Vite takes another port if that one is in use. Playwright stores the printed one in `PREVIEW_PORT`.
    wait: { stdout: /localhost:\S*?(?<preview_port>\d{4,5})/ },
    timeout: 120_000,
  },
  use: {
    baseURL: `http://localhost:${process.env.PREVIEW_PORT}`,
    launchOptions: executablePath ? { executablePath } : {},
  },
});
