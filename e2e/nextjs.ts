/** Installs, builds, starts and operates `examples/nextjs` outside this repository, with the packed package. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Browser, Locator, Page } from 'playwright/test';
import { at } from '../scripts/shared/pages.ts';
import { expect } from './fixtures.ts';

/** The environment without the settings of the machine that runs the tests. Vite sets NODE_ENV for its own builds. */
const { NODE_ENV: _mode, DATABASE_URL: _database, ...inherited } = process.env;
const environment = { ...inherited, NEXT_TELEMETRY_DISABLED: '1' };

/** Copies the example into an empty folder, installs it and builds it. This takes a minute, so tests share a folder. */
export function buildExample(folder: string): void {
  const npm = (...args: readonly string[]): string =>
    execFileSync('npm', args, { cwd: folder, encoding: 'utf8', env: environment, stdio: ['ignore', 'pipe', 2] });
  const filter = (path: string): boolean => !/nextjs\/(node_modules|\.next|data|package-lock\.json)$/.test(path);
  cpSync(at('examples/nextjs'), folder, { recursive: true, filter });
  const packed = npm('pack', '--silent', at('')).trim();
  npm('install', '--silent', '--prefer-offline', '--no-audit', '--no-fund', `./${packed}`);
  npm('run', 'build');
}

export interface ExampleProcess {
  /** Sends a signal unless the process has exited, and resolves to its exit code. */
  stop(signal: NodeJS.Signals): Promise<number | null>;
}

/**
 * Runs the command of `npm start`, and resolves when it listens.
 * @param settings the environment variables of the example's README
 */
export async function startExample(folder: string, settings: Record<string, string>): Promise<ExampleProcess> {
  const env = { ...environment, HOST: '127.0.0.1', JWT_SECRET: 'the secret that all processes of a test share' };
  const child = spawn(process.execPath, ['server.ts'], {
    cwd: folder,
    env: { ...env, ...settings },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  for await (const line of createInterface(child.stdout)) {
    if (!line.startsWith('Planning poker runs')) continue;
    child.stdout.resume();
    return {
      async stop(signal) {
        child.kill(signal);
        await exited;
        return child.exitCode;
      },
    };
  }
  throw new Error('the example has exited before it listened');
}

export const button = (within: Page | Locator, name: string): Locator =>
  within.getByRole('button', { name, exact: true });

/** Opens `address` with new cookies and storage, like another browser, and signs in. */
export async function signIn(browser: Browser, address: string, name: string, javaScriptEnabled = true): Promise<Page> {
  const context = await browser.newContext({ javaScriptEnabled });
  const page = await context.newPage();
  await page.goto(address);
  await expect(page).toHaveURL(/\/sign-in/);
  await page.getByLabel('Your name').fill(name);
  await button(page, 'Sign in').click();
  await expect(page).toHaveURL(address);
  return page;
}

/** Creates a board from the home page, and returns its address. */
export async function createBoard(page: Page, title: string): Promise<string> {
  await page.getByLabel('Board title').fill(title);
  await button(page, 'Create board').click();
  await expect(page.getByRole('status')).toHaveText('Live');
  return page.url();
}

/** Waits until the history page, which lists the rows of the SQL table, has exactly these lines. */
export async function expectHistory(page: Page, board: string, lines: readonly string[]): Promise<void> {
  const read = async (): Promise<string[]> => {
    await page.goto(`${board}/history`);
    return page.locator('.history span').allTextContents();
  };
  await expect.poll(read).toEqual(lines);
}
