/**
 * The main path of a project, from the built package, on any operating system. The workflow runs this file on Windows
 * and macOS too, so it uses no shell syntax, signal or symbolic link. It needs npm's registry.
 */
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, realpathSync, rmSync, watch, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { serve } from '@hono/node-server';
import { x } from 'tinyexec';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../scripts/shared/free-port.ts';
import { ServerProcess as KitServer } from '../../toolkit/playwright/server-process.ts';
import { list } from '../host/tabs.ts';
import { openCore, openDatabase } from '../server/hosting/fixture.ts';
import { BackupSite } from './backup-site.ts';
import { ServerProcess, until, visitor } from './server-process.ts';

const timeout = 600_000;
const root = realpathSync.native(mkdtempSync(join(tmpdir(), 'flotilla-')));
/** The path of its data directory is too long for a Unix socket. */
const project = join(root, 'Mobile Documents', 'com~apple~CloudDocs', 'Projects of Zoë', 'friday-dinner');
const at = (path: string): string => join(project, path);
const cli = at('node_modules/flotilla/dist/lib/src/node/cli.js');
/** Without the variables by which the tools would recognize a test or a hosted build. */
const env = {
  ...Object.fromEntries(
    Object.keys(process.env).flatMap((name) =>
      /^(CI$|GITHUB_|NODE_ENV$|VITEST)/.test(name) ? [[name, undefined]] : [],
    ),
  ),
  FLOTILLA_OPERATOR_TOKEN: 'the-operator-token-of-this-test',
};

/** Returns the output of a program, or rejects with it if the program fails. */
async function run(program: string, args: readonly string[], cwd = project): Promise<string> {
  const { exitCode, stdout, stderr } = await x(program, args, { nodePath: false, nodeOptions: { cwd, env } });
  if (exitCode !== 0) throw new Error(`${args.join(' ')} has failed:\n${stdout}${stderr}`);
  return stdout;
}

const node = (...args: readonly string[]): Promise<string> => run(process.execPath, args);
const flotilla = (...args: readonly string[]): Promise<string> => node(cli, ...args);

beforeAll(async () => {
  await run(process.execPath, [resolve('dist/lib/src/node/cli.js'), 'create', project, '--template', 'react'], root);
  await run('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund']);
}, timeout);
afterAll(() => rmSync(root, { recursive: true, force: true, maxRetries: 10 }), timeout);

test('releases, builds and serves a project, and lists, deletes and restores its group', { timeout }, async () => {
  await flotilla('release');
  await node('node_modules/vite/bin/vite.js', 'build');
  const flags = ['--port', String(await freePort()), '--files', at('dist'), '--backup', at('backups')];
  const start = (): Promise<ServerProcess> => ServerProcess.startWith(cli, at('flotilla-data'), ...flags);
  const listed = async (): Promise<unknown> => JSON.parse(await flotilla('serve', '--list', '--json'));
  const server = await start();
  expect(await (await fetch(server.at('/'))).text()).toContain('/assets/');

  const group = await (await visitor()).create(list, server.signaling);
  const { id, invite } = group;
  await until(
    group,
    ({ server, member }) => server?.isHosted === true && ![null, group.memberId].includes(member.leader),
  );
  await group.propose('milk', { timeoutMs: timeout });
  expect(await listed()).toMatchObject([{ id }]);
  await expect(flotilla('serve', '--recover', id)).rejects.toThrow(/quorum/);
  group.close();

  await flotilla('serve', '--delete', id);
  expect(await listed()).not.toContainEqual(expect.objectContaining({ id }));
  const backups = readdirSync(at('backups')).filter((name) => name.endsWith('.flotilla'));
  await flotilla('serve', '--restore', join('backups', backups.sort().at(-1) ?? ''));

  await server.end('SIGKILL');
  await start();
  expect(await listed()).toMatchObject([{ id }]);
  const newcomer = await visitor();
  const read = async (): Promise<unknown> =>
    (await newcomer.join(list, invite)).read(undefined, { timeoutMs: timeout });
  // The server recovers a restored group after its first visit, which stops an open group once.
  const result = await read().catch((error: unknown) => {
    expect(error).toMatchObject({ code: 'RECOVERED' });
    return read();
  });
  expect(result).toMatchObject({ value: ['milk'] });
});

/** Serves the routes that `BackupSite` has put behind `fetch` to other processes, and returns their address. */
async function listenAsWorker(): Promise<string> {
  const port = await freePort();
  const forward = async (request: Request): Promise<Response> =>
    fetch(request.url, { method: request.method, body: request.method === 'GET' ? null : await request.blob() });
  const http = serve({ hostname: '127.0.0.1', port, fetch: forward, overrideGlobalObjects: false });
  onTestFinished(() => void http.close());
  await once(http, 'listening');
  return `http://127.0.0.1:${port}`;
}

test('backs up a site while another program has a file open, and restores its groups', { timeout }, async () => {
  const site = await BackupSite.start();
  const url = await listenAsWorker();
  const published = existsSync(at('Public')) ? 'Public' : 'public';
  await expect(flotilla('backup', url, join(published, 'backup'))).rejects.toThrow('would publish');
  await flotilla('backup', url, 'site-backup');

  await site.write(site.ids[0], 'milk');
  // Like a virus scanner, keep the file open for a moment after its replacement has appeared.
  const scanned = await open(at('site-backup/inventory.json'));
  const watcher = watch(at('site-backup'), (_, name) => {
    if (name?.startsWith('inventory.json.') === true) setTimeout(() => void scanned.close(), 500);
  });
  await flotilla('backup', url, 'site-backup').finally(() => watcher.close());
  await scanned.close();

  const empty = await openDatabase();
  await empty.replaceHostKey(await site.core.deps.database.hostKey());
  site.core = await openCore(empty);
  expect(await flotilla('restore', url, 'site-backup')).toContain('restored: 2,');
  expect((await site.core.deps.index.all()).map(([id]) => id).sort()).toEqual(site.ids);
});

test('the Playwright kit starts and kills a server behind `npm start`', { timeout }, async () => {
  const port = await freePort();
  writeFileSync(join(root, 'package.json'), JSON.stringify({ scripts: { start: 'node server.cjs' } }));
  writeFileSync(
    join(root, 'server.cjs'),
    `require('http').createServer((_, response) => response.end('up')).listen(${port}, '127.0.0.1');`,
  );
  const server = new KitServer({ command: ['npm', 'start', '--prefix', root], port });
  onTestFinished(() => server.remove());
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    await server.start(timeout);
    expect(await (await fetch(`http://127.0.0.1:${port}`)).text()).toBe('up');
    await server.end(signal, timeout);
    await expect(fetch(`http://127.0.0.1:${port}`)).rejects.toThrow('fetch failed');
  }
});
