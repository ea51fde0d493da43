/** Finds the browser that Playwright itself would launch. Used by `browser.ts`. */
import { existsSync } from 'node:fs';
import { playwright } from './installed-playwright.ts';

/** The launch options that select a browser. */
export interface ExecutableOptions {
  /**
   * The path of Chromium or Chrome. Default: the `CHROMIUM_PATH` environment variable, or Playwright's bundled browser.
   */
  readonly executablePath?: string | undefined;
  /** Playwright's `channel`, such as `chrome`. Ignored if there is a path. */
  readonly channel?: string | undefined;
  /** Whether to run the browser headless. Default: true. */
  readonly headless?: boolean | undefined;
}

/** @throws Error from Playwright, with the install command, if the browser is missing */
export async function findExecutable({ executablePath, channel, headless = true }: ExecutableOptions): Promise<string> {
  const given = executablePath ?? process.env.CHROMIUM_PATH;
  if (given !== undefined && given !== '') return given;
  const { chromium } = playwright;
  if (channel === undefined && existsSync(chromium.executablePath())) return chromium.executablePath();
  // Playwright reveals the path of a channel, or of the headless shell, only by launching it.
  const launched = await chromium.launchServer({ headless, host: '127.0.0.1', ...(channel && { channel }) });
  const { spawnfile } = launched.process();
  await launched.close();
  return spawnfile;
}
