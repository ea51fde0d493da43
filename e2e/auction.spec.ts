/** Follows docs/server/full-stack.md in an empty folder, and runs the auction in Node, under workerd and in Vite. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import type { Browser, Locator, Page } from 'playwright/test';
import { freePort } from '../scripts/shared/free-port.ts';
import { at } from '../scripts/shared/pages.ts';
import { files, guide } from '../test/full-stack-guide.ts';
import { edgeTools } from '../test/server/edge/runtime.ts';
import { expect, test } from './fixtures.ts';

// One worker runs all tests, so that they share an installation.
test.describe.configure({ mode: 'default' });

/** Vite has set NODE_ENV for the builds of other tests. */
const { NODE_ENV: _mode, ...environment } = process.env;
let folder = '';
let port = '';
let origin = '';
/** The smallest raise in the project's rules. */
let increment = 10;

const quickly = ['--silent', '--prefer-offline', '--no-audit', '--no-fund'];

const npm = (...args: readonly string[]): string =>
  execFileSync('npm', args, { cwd: folder, encoding: 'utf8', env: environment, stdio: ['ignore', 'pipe', 2] });

/** Runs npm as a developer who deploys: in CI, no release is made. */
function deploying(...args: readonly string[]): string {
  const env = { ...environment, CI: 'false', FLOTILLA_BUILD: 'production' };
  return execFileSync('npm', args, { cwd: folder, encoding: 'utf8', env, stdio: 'pipe' });
}

const release = (): string => deploying('exec', '--no', 'flotilla', 'release');
const build = (): string => deploying('run', 'build');

function edit(file: string, from: string, to: string): void {
  const path = join(folder, file);
  writeFileSync(path, readFileSync(path, 'utf8').replace(from, to));
}

test.beforeAll(async () => {
  test.setTimeout(600_000);
  folder = mkdtempSync(join(tmpdir(), 'flotilla-auction-'));
  port = String(await freePort());
  origin = `http://localhost:${port}`;
  for (const [name, code] of files) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), code);
  }
  edit('package.json', '3000', port);
  const packed = npm('pack', '--silent', at('')).trim();
  npm('install', ...quickly, `./${packed}`);
  expect(build).toThrow('has no release');
  release();
  build();
});

test.afterEach(({ browser }) => Promise.all(browser.contexts().map((context) => context.close())));
test.afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('the page has the commands of these tests, and its types are right @long', () => {
  for (const command of ['install flotilla', 'run dev', 'run build', 'start', 'run edge'])
    expect(guide).toContain(`npm ${command}\n`);
  npm('install', ...quickly, '--no-save', 'svelte-check@4', '@types/node@26');
  // npm has pruned the configuration that SvelteKit generates in `node_modules`.
  execFileSync('npx', ['svelte-kit', 'sync'], { cwd: folder, env: environment, stdio: 'inherit' });
  execFileSync('npx', ['svelte-check'], { cwd: folder, env: environment, stdio: 'inherit' });
});

/** Runs a script of the example until its home page responds. That page opens no group. */
async function run(script: string, ...args: readonly string[]) {
  const PATH = `${edgeTools()}${delimiter}${process.env.PATH}`;
  const env = { ...environment, PATH, PORT: port, HOST: '127.0.0.1' };
  const command = ['run', '--silent', script, '--', ...args];
  const child = spawn('npm', command, { cwd: folder, env, detached: true, stdio: ['pipe', 'pipe', 2] });
  child.stdout?.resume();
  const closed = once(child, 'close');
  const stop = async (signal: NodeJS.Signals = 'SIGKILL'): Promise<void> => {
    if (child.pid !== undefined && child.stdout?.closed === false) process.kill(-child.pid, signal);
    await closed;
  };
  try {
    await expect.poll(() => fetch(origin).then(({ status }) => status, String)).toBe(200);
  } catch (error) {
    await stop();
    throw error;
  }
  return { stop, [Symbol.asyncDispose]: () => stop() };
}

const click = (page: Page, name: string): Promise<void> => page.getByRole('button', { name }).click();

/** Who leads or has won. The second status is that of `useSyncStatus`. */
const standing = (page: Page): Locator => page.getByRole('status').first();

async function signIn(browser: Browser, address: string, name: string, javaScriptEnabled = true): Promise<Page> {
  const page = await browser.newPage({ javaScriptEnabled });
  page.setDefaultTimeout(60_000);
  await page.goto(address);
  await page.getByLabel('Your name').fill(name);
  await click(page, 'Sign in');
  await expect(page.getByText(`Signed in as ${name}`)).toBeVisible();
  return page;
}

/** Starts an auction. Returns its address, and its deadline as the server has rendered it. */
async function sell(page: Page, seconds: number): Promise<{ address: string; endsAt: number }> {
  await page.getByLabel('Item').fill('A brass sextant');
  await page.getByLabel('Duration').fill(String(seconds));
  const before = Date.now();
  await click(page, 'Start the auction');
  await expect(page.getByRole('heading')).toHaveText('A brass sextant');
  const endsAt = Number(/endsAt:(\d+)/.exec(await page.content())?.[1]);
  expect(endsAt - seconds * 1000).toBeGreaterThanOrEqual(before);
  expect(endsAt - seconds * 1000).toBeLessThanOrEqual(Date.now());
  return { address: page.url(), endsAt };
}

const untilDate = (date: number): Promise<void> => expect.poll(Date.now).toBeGreaterThan(date);

/** Returns by how many seconds the countdown is wrong when it next changes. */
const countdownError = (page: Page, endsAt: number): Promise<number> =>
  page.getByRole('timer').evaluate(async (timer, deadline) => {
    await new Promise((changed) =>
      new MutationObserver(changed).observe(timer, { subtree: true, characterData: true }),
    );
    return Math.abs(Number.parseInt(timer.textContent, 10) - (deadline - Date.now()) / 1000);
  }, endsAt);

const runtimes = [
  ['Node', 'start'],
  ['workerd', 'edge'],
] as const;

for (const [runtime, script] of runtimes) {
  test(`in ${runtime}, bidders see each other, and the countdown is right after a reload @long`, async ({
    browser,
  }) => {
    await using server = await run(script);
    const ann = await signIn(browser, origin, 'Ann');
    const { address, endsAt } = await sell(ann, 600);
    const bob = await signIn(browser, address, 'Bob');
    await click(bob, 'Bid $10');
    await expect(standing(ann)).toHaveText('Bob leads with $10');
    const bidAt = Date.now();
    await expect(ann.getByText('Watching: Ann, Bob')).toBeVisible();
    const plain = await signIn(browser, address, 'Cy', false);
    await expect(standing(plain)).toHaveText('Bob leads with $10');
    expect(await (await fetch(address)).text()).not.toContain('sextant');

    // A clock that restarted at the last command would be behind by this much.
    await untilDate(bidAt + 6000);
    await ann.reload();
    expect(await countdownError(ann, endsAt)).toBeLessThan(2);
    const maxSeconds = (endsAt - Date.now()) / 1000 + 2;
    await plain.reload();
    expect(Number.parseInt(await plain.getByRole('timer').innerText(), 10)).toBeLessThan(maxSeconds);
    if (runtime === 'Node') await server.stop('SIGTERM');
  });

  test(`in ${runtime}, the auction closes on time after a restart, with no page open @long`, async ({ browser }) => {
    await using first = await run(script);
    const ann = await signIn(browser, origin, 'Ann');
    const { address, endsAt } = await sell(ann, 30);
    await click(ann, 'Bid $10');
    await expect(standing(ann)).toHaveText('Ann leads with $10');
    await ann.close();
    await first.stop();
    await using _second = await run(script);
    // A busy machine may take until after the deadline to restart.
    const latest = Math.max(endsAt, Date.now() + 5000) + 2000;
    await untilDate(latest + 2000);
    const html = await (await fetch(address, { headers: { cookie: 'user=Bob' } })).text();
    expect(html).toContain('Sold to Ann for $10');
    const closedAt = Number(/closedAt:(\d+)/.exec(html)?.[1]);
    expect(closedAt).toBeGreaterThanOrEqual(endsAt);
    expect(closedAt).toBeLessThan(latest);
  });
}

for (const [runtime, script] of runtimes) {
  test(`in ${runtime}, raising the smallest bid keeps the winner, and upgrades a running auction @long`, async ({
    browser,
  }) => {
    test.setTimeout(600_000);
    const price = increment;
    await using first = await run(script);
    const bob = await signIn(browser, origin, 'Bob');
    const running = await sell(bob, 3600);
    await click(bob, 'Bid');
    await expect(standing(bob)).toHaveText(`Bob leads with $${price}`);
    const ann = await signIn(browser, origin, 'Ann');
    const finished = await sell(ann, 15);
    await click(ann, 'Bid');
    await expect(standing(ann)).toHaveText(`Sold to Ann for $${price}`);
    expect(await (await fetch(`${origin}/flotilla-releases.json`)).text()).toContain('"1001-');
    await first.stop();

    increment *= 5;
    edit('src/lib/auction.ts', `increment = ${price};`, `increment = ${increment};`);
    expect(build).toThrow('flotilla release');
    expect(release()).not.toContain('Not checked');
    build();
    await using _second = await run(script);
    const cy = await signIn(browser, finished.address, 'Cy');
    await expect(cy.getByText('Watching: Ann, Cy')).toBeVisible();
    for (const page of [ann, cy]) await expect(standing(page)).toHaveText(`Sold to Ann for $${price}`);

    // A visible page reloads itself only if an upgrade has halted it.
    await cy.goto(running.address);
    await click(bob, `Bid $${price + increment}`);
    await expect(standing(cy)).toHaveText(`Bob leads with $${price + increment}`);
  });
}

test('in `vite dev`, an edit of the machine restarts the server, and the auction continues @long', async ({
  browser,
}) => {
  rmSync(join(folder, 'flotilla-data'), { recursive: true, force: true });
  edit('src/lib/auction.ts', `increment = ${increment};`, 'increment = 10;');
  await using _server = await run('dev', '--port', port);
  const ann = await signIn(browser, origin, 'Ann');
  await sell(ann, 600);
  await click(ann, 'Bid $10');
  await expect(standing(ann)).toHaveText('Ann leads with $10');
  edit('src/lib/auction.ts', 'author.id', 'author.id.toUpperCase()');
  await expect(standing(ann)).toHaveText('ANN leads with $10');
  await click(ann, 'Bid $20');
  await expect(standing(ann)).toHaveText('ANN leads with $20');
});
