/** The stores that `flotilla/vite` uses in the real dev server, preview server and Vitest. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { createLogger, createServer as createVite, type InlineConfig, preview } from 'vite';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freePort } from '../../scripts/shared/free-port.ts';
import { signalingOf } from '../../src/identity/invite.ts';
import { defineMachine, developmentMode, type GroupStatus } from '../../src/index.ts';
import { type FlotillaServer, getServer, type ServerOptions } from '../../src/server/index.ts';
import { flotilla } from '../../src/vite/index.ts';
import { visitor } from '../cli/server-process.ts';
import { extract } from '../released/archives.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';

const repository = resolve('.');

const visits = {
  name: 'visits',
  initial: 0,
  apply: (count: number, _: null) => ({ state: count + 1, result: count + 1 }),
};
const built = defineMachine(visits);
vi.stubEnv('NODE_ENV', 'development');
const developed = developmentMode(built);
vi.unstubAllEnvs();

/** Returns the number of visits to a namespace, including this one. */
async function visit(server: FlotillaServer, name: string, machine: typeof built): Promise<number> {
  const group = await server.open({ name, machine, timeoutMs: 30_000 });
  return group.propose(null, { timeoutMs: 30_000 }).finally(() => group.close());
}

const isLedByServer = ({ role, leader }: GroupStatus['member']): boolean => role === 'follower' && leader !== null;

/** Makes an empty project the working directory, which has the default store. */
function enterProject(): string {
  const root = temporaryFolder();
  mkdirSync(join(root, 'dist'));
  process.chdir(root);
  onTestFinished(() => process.chdir(repository));
  return root;
}

async function start(command: 'dev' | 'preview', options: ServerOptions = {}) {
  const port = await freePort();
  const warnings: string[] = [];
  const config = {
    configFile: false as const,
    plugins: [flotilla(options)],
    customLogger: { ...createLogger('silent'), warn: (message: string) => void warnings.push(message) },
    server: { port },
    preview: { port },
  };
  const vite = command === 'dev' ? await (await createVite(config)).listen() : await preview(config);
  onTestFinished(() => vite.close());
  return { warnings, close: () => vite.close() };
}

/** Starts Vite, visits namespaces with the machine of that command, and stops Vite. */
async function run(command: 'dev' | 'preview', names: readonly string[], options?: ServerOptions): Promise<number[]> {
  const vite = await start(command, options);
  const counts = await Promise.all(
    names.map((name) => visit(getServer(), name, command === 'dev' ? developed : built)),
  );
  await vite.close();
  return counts;
}

test.each([
  ['dev', 'preview', {}],
  ['preview', 'dev', {}],
  ['dev', 'preview', { backup: { directory: 'backups' } }],
  ['dev', 'preview', { store: { directory: 'data' }, backup: { directory: 'backups' } }],
] as const)('%s and then %s each keep their own group of a namespace, with %j', async (first, second, options) => {
  enterProject();
  for (const count of [1, 2]) {
    expect(await run(first, ['board'], options)).toEqual([count]);
    expect(await run(second, ['board'], options)).toEqual([count]);
  }
});

test('the dev and preview servers of a new project run together', async () => {
  enterProject();
  await start('dev');
  const server = getServer();
  await start('preview');
  expect(await visit(server, 'board', developed)).toBe(1);
});

test('the preview keeps the data of 0.4.0, before and after development groups join it', async () => {
  extract('e52f9690', 'preview.br', enterProject());
  const key = readFileSync('key', 'utf8');

  expect(await run('preview', ['previewed'])).toEqual([2]);
  expect(existsSync('flotilla-data/vite-preview')).toBe(false);
  expect(await run('dev', ['developed'])).toEqual([1]);
  const moved = await start('preview');
  expect(moved.warnings).toEqual([expect.stringContaining('vite-preview')]);
  expect(new URL(getServer().address()).hash).toBe(key);
  await moved.close();
  expect(await run('preview', ['previewed', 'developed'])).toEqual([3, 1]);
  expect(await run('dev', ['developed'])).toEqual([2]);
});

test('the preview leaves out a development group that a page has registered', async () => {
  enterProject();
  const options = { store: { directory: 'data' } };
  const dev = await start('dev', options);
  const page = await visitor();
  const create = async (machine: typeof built): Promise<string> => {
    const group = await page.create(machine, signalingOf(getServer().address()));
    await expect.poll(() => group.status().member).toSatisfy(isLedByServer);
    group.close();
    return group.id;
  };
  await create(developed);
  const kept = await create(built);
  await dev.close();
  await start('preview', options);
  expect((await getServer().groups()).map(({ id }) => id)).toEqual([kept]);
});

test.each([
  ['a temporary store', {}, []],
  ['the given store', { store: { directory: 'given' } }, ['backups', 'given']],
])('Vitest uses %s while the dev server runs', async (_, options, folders) => {
  const root = enterProject();
  const temporary = temporaryFolder();
  await start('dev');
  symlinkSync(join(repository, 'node_modules'), 'node_modules');
  writeFileSync('empty.test.mjs', "test('nothing', () => {});");
  writeFileSync(
    'vite.config.mjs',
    `import { flotilla } from ${JSON.stringify(join(repository, 'src/vite/index.ts'))};
    const options = { ...${JSON.stringify(options)}, url: '/', backup: { directory: 'backups' } };
    export default { cacheDir: 'dist', plugins: [flotilla(options)], test: { globals: true } };`,
  );
  const before = readdirSync(root);
  const flags = ['--configLoader', 'native', '--api.host', '127.0.0.1', '--api.port', String(await freePort())];
  await promisify(execFile)(process.execPath, ['node_modules/vitest/vitest.mjs', 'run', ...flags], {
    env: { ...process.env, TMPDIR: temporary },
  });
  expect(readdirSync(root).filter((name) => !before.includes(name))).toEqual(folders);
  expect(readdirSync(temporary).filter((name) => name.startsWith('flotilla'))).toEqual([]);
});

test.each<[string, InlineConfig, string | undefined, boolean]>([
  ['Vitest with unknown plugins', { mode: 'test' }, 'true', false],
  ['Vitest 5 in a custom mode', { mode: 'staging', plugins: [{ name: 'vitest:config' }] }, 'true', false],
  ['a dev server that a test starts', {}, 'true', true],
  ['`vite --mode test`', { mode: 'test', plugins: [{ name: 'vitest-preview' }] }, undefined, true],
])('only a dev server opens the development store: %s', async (_, config, variable, isOpened) => {
  enterProject();
  vi.stubEnv('VITEST', variable);
  onTestFinished(() => void vi.unstubAllEnvs());
  const plugins = [config.plugins, flotilla()];
  const server = { port: await freePort() };
  const vite = await createVite({ ...config, configFile: false, logLevel: 'silent', plugins, server });
  onTestFinished(() => vite.close());
  await vite.listen();
  expect(existsSync('flotilla-data')).toBe(isOpened);
});
