/** The edge example as a user gets it: from the packed package, in an empty folder, under workerd. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import type { Page } from 'playwright/test';
import { freePort } from '../scripts/shared/free-port.ts';
import { at } from '../scripts/shared/pages.ts';
import type { Group } from '../src/index.ts';
import { edgeTools } from '../test/server/edge/runtime.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla, Options } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const group: Group<readonly string[], string, number>;

/** Copies the example, and installs the packed package. The tests share one installation of workerd and esbuild. */
function install(folder: string, port: number): void {
  const run = (command: string, ...args: readonly string[]): string =>
    execFileSync(command, args, { cwd: folder, encoding: 'utf8', stdio: ['ignore', 'pipe', 2] });
  for (const file of ['worker.ts', 'wrangler.json']) cpSync(at(`examples/edge/${file}`), join(folder, file));
  const manifest = JSON.parse(
    readFileSync(at('examples/edge/package.json'), 'utf8').replace('8080', String(port)),
  ) as object;
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ ...manifest, devDependencies: {} }));
  const packed = run('npm', 'pack', '--silent', at('')).trim();
  run('npm', 'install', '--silent', '--prefer-offline', '--no-audit', '--no-fund', `./${packed}`);
  // Neither Node's types nor Cloudflare's are installed.
  const compiler = '--noEmit --strict --module nodenext --target es2022 --lib es2022,webworker --skipLibCheck false';
  run(process.execPath, at('node_modules/typescript7/bin/tsc'), 'worker.ts', ...compiler.split(' '));
}

/** Runs `npm start`, and returns a function that kills its processes. */
function start(folder: string): () => Promise<unknown> {
  const env = { ...process.env, PATH: `${edgeTools()}${delimiter}${process.env.PATH}` };
  const npm = spawn('npm', ['start', '--silent'], { cwd: folder, env, detached: true, stdio: ['ignore', 'pipe', 2] });
  npm.stdout?.resume();
  const closed = once(npm, 'close');
  return () => {
    if (npm.pid !== undefined && npm.exitCode === null) process.kill(-npm.pid, 'SIGKILL');
    return closed;
  };
}

const propose = (page: Page, item: string): Promise<number> => page.evaluate((text) => group.propose(text), item);

test('the edge example serves pages of today and of both releases, and survives a kill @long', async ({
  browserContext,
  harness,
}) => {
  test.setTimeout(240_000);
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-edge-'));
  const port = await freePort();
  const addressOf = async (name: string): Promise<string> => (await fetch(`http://127.0.0.1:${port}/g/${name}`)).text();
  /** Opens a group in a page with a build. Each `host` is a separate browser to the library. */
  const enter = async (host: string, build: string, to: object): Promise<Page> => {
    const page = await browserContext.newPage();
    await page.goto(`${harness.replace('//', `//${host}.`)}${build}.html?{"isShared":true}`);
    await page.evaluate(async (given) => {
      // With a token, the browser offers subprotocols.
      const all = { ...options, ...given, ...('server' in given && { token: () => 'of-ann' }) } as Options & {
        readonly invite: string;
      };
      Object.assign(globalThis, {
        group: await ('invite' in given ? flotilla.joinGroup(all) : flotilla.createGroup(all)),
      });
    }, to);
    return page;
  };
  install(folder, port);
  let kill = start(folder);
  try {
    await expect.poll(() => addressOf('board').catch(String), { timeout: 60_000 }).toMatch(/^ws:/);
    const server = await addressOf('board');

    const ann = await enter('ann', 'library', { server });
    expect(await propose(ann, 'today')).toBe(1);
    await expect
      .poll(() => ann.evaluate(() => ![null, group.memberId].includes(group.status().member.leader)))
      .toBe(true);
    expect(await propose(ann, 'hosted')).toBe(2);
    const invite = await ann.evaluate(() => group.invite);
    await ann.close();

    await kill();
    kill = start(folder);
    await expect.poll(() => addressOf('board').catch(String), { timeout: 60_000 }).toBe(server);
    expect(await propose(await enter('ben', 'released-b11e9923', { invite }), 'released')).toBe(3);
  } finally {
    await kill();
    rmSync(folder, { recursive: true, force: true });
  }
});
