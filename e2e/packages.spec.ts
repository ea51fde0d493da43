/** The packages as npm packs them, installed in blank projects outside this repository. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { buildSync } from 'esbuild';
import { build, type InlineConfig, preview } from 'vite';
import { ensureChromium } from '../scripts/shared/chromium.ts';
import { at } from '../scripts/shared/pages.ts';
import { version } from '../signaling-server/version.ts';
import { readmeExample } from './example.ts';
import { expect, test } from './fixtures.ts';

const root = at('');

interface Manifest {
  readonly alias: Readonly<Record<string, string>>;
  readonly exports: Readonly<Record<string, { readonly default: string }>>;
  readonly devDependencies: Readonly<Record<string, string>>;
}

const { devDependencies } = JSON.parse(readFileSync(at('package.json'), 'utf8')) as Manifest;

/** Runs a command in `folder` and returns its standard output. Throws if the command fails. */
function run(folder: string, command: string, ...args: readonly string[]): string {
  // Vite has set NODE_ENV to `production` when it built the pages of other tests, and npm would install no tools then.
  const env = { ...process.env, NODE_ENV: 'development', CHROMIUM_PATH: ensureChromium('full') };
  const { status, stdout } = spawnSync(command, args, {
    cwd: folder,
    encoding: 'utf8',
    env,
    stdio: ['ignore', 'pipe', 2],
  });
  if (status !== 0) throw new Error(`${command} ${args.join(' ')} has failed:\n${stdout}`);
  return stdout;
}

let folder = '';
/** The packed files, by the names of their packages. */
const packed = new Map<string, string>();

test.beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'flotilla-packages-'));
  run(root, 'npm', 'pack', '--silent', '--workspaces', '--include-workspace-root', '--pack-destination', folder);
  for (const file of readdirSync(folder)) packed.set(file.replace(/-\d.*$/, ''), join(folder, file));
  expect([...packed.keys()].sort()).toEqual(['flotilla', 'flotilla-signaling']);
});

test.afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

const quiet: InlineConfig = { configFile: false, logLevel: 'warn', preview: { host: '127.0.0.1', port: 0 } };

const quickly = ['--silent', '--prefer-offline', '--no-audit', '--no-fund'];

/** Returns a lock file with this repository's versions. npm drops the packages that a project does not need. */
function lockedVersions(): string {
  const lock = JSON.parse(readFileSync(at('package-lock.json'), 'utf8')) as { readonly packages: object };
  const external = Object.entries(lock.packages).filter(([path]) => /^node_modules\/(?!flotilla)/.test(path));
  return JSON.stringify({ ...lock, packages: Object.fromEntries(external) });
}

/** Creates a project with only these dependencies installed, and returns its folder. */
function install(name: string, ...dependencies: readonly string[]): string {
  const project = join(folder, name);
  mkdirSync(project);
  const versions = dependencies.map((dependency) => {
    const file = packed.get(dependency);
    return [dependency, file === undefined ? devDependencies[dependency] : `file:${file}`] as const;
  });
  const manifest = { private: true, type: 'module', dependencies: Object.fromEntries(versions) };
  writeFileSync(join(project, 'package.json'), JSON.stringify(manifest));
  writeFileSync(join(project, 'package-lock.json'), lockedVersions());
  run(project, 'npm', 'install', ...quickly);
  return project;
}

/** Compiler options that omit the DOM types and also check the declaration files of libraries. */
const forNode = '--strict --target es2022 --lib es2022 --types node --skipLibCheck false'.split(' ');

test('the packed packages provide the entry points, both CLI commands, and a bundle for pages without a bundler', async ({
  browserContext,
}) => {
  const project = install(
    'packed',
    'flotilla',
    'flotilla-signaling',
    '@types/node',
    '@types/react',
    'react',
    'svelte',
    'vue',
  );
  cpSync(at('e2e/projects/entries.ts'), join(project, 'entries.ts'));
  run(project, 'node', at('node_modules/typescript7/bin/tsc'), 'entries.ts', ...forNode, '--module', 'nodenext');
  const told = "NOT_SUPPORTED 'flotilla/node'";
  expect(run(project, 'node', 'entries.js')).toBe(`new globals: 0\n${told}\n${told}\n`);
  const hooks = readFileSync(join(project, 'node_modules/flotilla/dist/lib/src/react/index.js'), 'utf8');
  expect(hooks.replace(/^\/\*.*?\*\/\s*/s, '')).toMatch(/^["']use client["'];/);
  checkCommands(project);
  // The types of Vue and Svelte need the DOM, and Vue adds globals, so `entries.ts` leaves their bindings out.
  run(project, 'node', '--input-type=module', '--eval', "import 'flotilla/svelte'; import 'flotilla/vue';");

  // Serves the page from a folder whose only other file is the single-file bundle.
  const kept = join(project, 'kept');
  mkdirSync(kept);
  cpSync(join(project, 'node_modules/flotilla/dist/flotilla.js'), join(kept, 'flotilla.js'));
  writeFileSync(join(kept, 'index.html'), readmeExample().replace("'flotilla'", "'./flotilla.js'"));
  // Serves the same page with the unbundled modules, resolved through an import map.
  const modules = {
    flotilla: '/node_modules/flotilla/dist/lib/src/index.js',
    '@noble/ciphers/': '/node_modules/@noble/ciphers/',
  };
  const mapped = `<script type="importmap">${JSON.stringify({ imports: modules })}</script>`;
  writeFileSync(join(project, 'modules.html'), mapped + readmeExample());
  const server = await preview({ ...quiet, root: folder, build: { outDir: 'packed' } });
  try {
    const address = server.resolvedUrls?.local[0] ?? '';
    const first = await browserContext.newPage();
    const second = await browserContext.newPage();
    const third = await browserContext.newPage();
    await first.goto(`${address}kept/`);
    await expect(first).toHaveURL(/#flotilla=/);
    await second.goto(first.url());
    await third.goto(`${address}modules.html${new URL(first.url()).hash}`);
    await expect(third.getByRole('button', { name: 'A1' })).toBeVisible();
    await second.getByRole('button', { name: 'A1' }).click();
    for (const tab of [first, second, third]) await expect(tab.locator('output')).toHaveText('A1');
  } finally {
    await server.close();
  }
});

/** Checks that both CLI commands print the package version. */
function checkCommands(project: string): void {
  for (const command of ['flotilla', 'flotilla-signaling']) {
    expect(run(project, join(project, 'node_modules/.bin', command), '--version')).toBe(`${version}\n`);
  }
}

/** The files and folders that are needed to build the package. */
const sources = ['src', 'toolkit', 'signaling-server', 'scripts', 'tsconfig.json', 'tsconfig.build.json'];

/** Creates a git repository from the working tree, including uncommitted changes, and returns its folder. */
function repository(): string {
  const clone = mkdtempSync(join(folder, 'repository-'));
  for (const name of [...sources, 'package-lock.json', 'README.md', 'LICENSE']) {
    const filter = (path: string): boolean => !/\/(node_modules|dist)$/.test(path);
    cpSync(at(name), join(clone, name), { recursive: true, filter });
  }
  const manifest = JSON.parse(readFileSync(at('package.json'), 'utf8')) as Manifest;
  writeFileSync(join(clone, 'package.json'), JSON.stringify({ ...manifest, workspaces: [] }));
  run(clone, 'git', 'init', '--quiet');
  run(clone, 'git', 'add', '--all');
  run(clone, 'git', '-c', 'user.name=test', '-c', 'user.email=test@localhost', 'commit', '--quiet', '--message', 'All');
  return clone;
}

/** Installs a package into an empty project, and returns its folder. */
function installWithoutWarnings(source: string): string {
  const project = mkdtempSync(join(folder, 'empty-'));
  writeFileSync(join(project, 'package.json'), '{ "private": true }');
  const command = 'npm install --loglevel warn --no-color --prefer-offline --no-audit --no-fund "$0" 2>&1';
  expect(run(project, 'sh', '-c', command, source)).not.toContain('npm warn');
  return project;
}

test('each tarball installs without warnings @long', () => {
  for (const file of packed.values()) installWithoutWarnings(file);
});

test('installing from a git URL builds the package, including both CLI commands @long', () => {
  // npm installs all development tools first, to build the package.
  const project = installWithoutWarnings(`git+file://${repository()}`);
  checkCommands(project);
  const opening = "import('flotilla').then(({ createGroup }) => console.log(typeof createGroup))";
  expect(run(project, 'node', '--eval', opening)).toBe('function\n');
  expect(existsSync(join(project, 'node_modules/flotilla/dist/flotilla.js'))).toBe(true);
});

test('the packed packages pass publint and attw @long', () => {
  for (const file of packed.values()) {
    run(root, at('node_modules/.bin/publint'), 'run', file, '--strict');
    run(root, at('node_modules/.bin/attw'), file, '--profile', 'esm-only');
  }
});

test('tabs of a blank Vite project form a group @long', async ({ browserContext }) => {
  const project = install('browser', 'flotilla');
  const lock = JSON.parse(readFileSync(join(project, 'package-lock.json'), 'utf8')) as { readonly packages: object };
  const installed = Object.keys(lock.packages).map((path) => path.replace('node_modules/', ''));
  const dependencies = ['@noble/ciphers', '@standard-schema/spec', 'commander', 'ws'];
  expect(installed.sort()).toEqual(['', 'flotilla', ...dependencies].sort());
  // `flotilla check` needs none of the optional packages.
  const sample = 'node_modules/flotilla/examples/loggers/buggy-raft.jsonl';
  const checked = spawnSync(join(project, 'node_modules/.bin/flotilla'), ['check', sample], { cwd: project });
  expect([checked.status, String(checked.stdout)]).toEqual([1, expect.stringContaining('leader-completeness')]);
  // The declarations must compile in a project that has only the DOM types.
  writeFileSync(join(project, 'page.ts'), "import { joinGroup } from 'flotilla'; export const join = joinGroup;\n");
  const options = '--noEmit --strict --target es2022 --module esnext --moduleResolution bundler --skipLibCheck false';
  run(project, 'node', at('node_modules/typescript7/bin/tsc'), 'page.ts', ...options.split(' '));
  writeFileSync(join(project, 'index.html'), readmeExample());
  const config: InlineConfig = { ...quiet, root: project };
  await build(config);
  const server = await preview(config);
  try {
    const [first, second, third] = await Promise.all([1, 2, 3].map(() => browserContext.newPage()));
    if (first === undefined || second === undefined || third === undefined) throw new Error('there are three');
    await first.goto(server.resolvedUrls?.local[0] ?? '');
    await expect(first).toHaveURL(/#flotilla=/);
    await second.goto(first.url());
    await third.goto(first.url());
    await second.getByRole('button', { name: 'A1' }).click();
    for (const page of [first, second, third]) await expect(page.locator('output')).toHaveText('A1');
  } finally {
    await server.close();
  }
});

/** Each function bundles a project's `main.js` into its `dist`, with chunks. */
const bundlers: Readonly<Record<string, (project: string) => void>> = {
  esbuild(project) {
    const options = { bundle: true, splitting: true, minify: true, format: 'esm' } as const;
    buildSync({ ...options, absWorkingDir: project, entryPoints: ['main.js'], outdir: 'dist' });
  },
  webpack(project) {
    run(project, 'npm', 'install', ...quickly, 'webpack@5', 'webpack-cli@8');
    const options = ['--mode', 'production', '--output-public-path', '/', '--no-performance', '--fail-on-warnings'];
    run(project, join(project, 'node_modules/.bin/webpack'), './main.js', ...options);
  },
  Rspack(project) {
    // Version 1 emits invalid code for a `static #method` of a class that the page does not use.
    run(project, 'npm', 'install', ...quickly, '@rspack/core@1', '@rspack/cli@1');
    const config = { mode: 'production', entry: './main.js', output: { publicPath: '/' } };
    writeFileSync(join(project, 'rspack.config.js'), `export default ${JSON.stringify(config)};`);
    run(project, join(project, 'node_modules/.bin/rspack'), 'build');
  },
  Parcel(project) {
    // Parcel crashes at start with a newer @lezer/lr.
    run(project, 'npm', 'install', ...quickly, 'parcel@2', '@lezer/lr@1.4.2');
    // Parcel ignores `exports`, so it finds the other entries through `alias`.
    appendFileSync(
      join(project, 'main.js'),
      "import * as machines from 'flotilla/machines'; window.machines = machines;",
    );
    run(project, join(project, 'node_modules/.bin/parcel'), 'build', 'index.html', '--no-source-maps');
  },
};

for (const [name, bundle] of Object.entries(bundlers)) {
  test(`tabs of a blank ${name} project form a group @long`, async ({ browserContext }) => {
    const project = install(name, 'flotilla');
    const [markup = '', script = ''] = readmeExample().split(/<\/?script.*>/);
    writeFileSync(join(project, 'main.js'), script.replace('{ machine,', '{ iceServers: [], machine,'));
    writeFileSync(join(project, 'index.html'), `${markup}<script type="module" src="main.js"></script>`);
    bundle(project);
    // Only Parcel writes the page itself.
    cpSync(join(project, 'index.html'), join(project, 'dist/index.html'), { force: false });
    const server = await preview({ ...quiet, root: project });
    try {
      const first = await browserContext.newPage();
      const second = await browserContext.newPage();
      await first.goto(server.resolvedUrls?.local[0] ?? '');
      await expect(first).toHaveURL(/#flotilla=/);
      await second.goto(first.url());
      await second.getByRole('button', { name: 'A1' }).click();
      for (const page of [first, second]) await expect(page.locator('output')).toHaveText('A1');
    } finally {
      await server.close();
    }
  });
}

test('every browser entry has an alias for Parcel, and loads in Jest with jsdom @long', () => {
  const { alias, exports } = JSON.parse(readFileSync(at('package.json'), 'utf8')) as Manifest;
  const notForPages = /^\.(\/(node|server|edge|signaling-worker|vite|testing|playwright))?$/;
  const entries = Object.entries(exports).filter(([path]) => !notForPages.test(path));
  expect(alias).toEqual(Object.fromEntries(entries.map(([path, entry]) => [path, entry.default])));

  const project = install('jest', 'flotilla', 'react', 'svelte', 'vue');
  run(project, 'npm', 'install', ...quickly, 'jest@30', 'jest-environment-jsdom@30');
  const scripts = Object.keys(alias).filter((path) => !path.endsWith('.css'));
  const imports = scripts.map((path) => `import 'flotilla${path.slice(1)}';`);
  const source = `${imports.join('')} import { defineMachine } from 'flotilla';
    const machine = defineMachine({ name: 'n', initial: 7, apply: (state) => ({ state, result: null }) });
    test('defines a machine', () => expect(machine.initial).toBe(7));`;
  writeFileSync(join(project, 'entries.test.js'), source);
  // Vue itself needs these conditions in Jest.
  const config = { transform: {}, testEnvironmentOptions: { customExportConditions: ['node', 'node-addons'] } };
  const options = ['--env=jsdom', '--json', '--config', JSON.stringify(config)];
  const report = run(project, 'node', '--experimental-vm-modules', 'node_modules/jest/bin/jest.js', ...options);
  expect(JSON.parse(report)).toMatchObject({ numPassedTests: 1 });
});

test('a Node project without native packages compiles, and creates and joins a group on a server @long', async () => {
  const project = install('backend', 'flotilla', '@types/node');
  for (const name of ['node-datachannel', 'classic-level'])
    expect(existsSync(join(project, 'node_modules', name))).toBe(false);
  cpSync(at('e2e/projects/backend.ts'), join(project, 'backend.ts'));
  run(project, 'node', at('node_modules/typescript7/bin/tsc'), 'backend.ts', ...forNode, '--module', 'nodenext');

  const command = join(install('server', 'flotilla', 'classic-level'), 'node_modules/.bin/flotilla');
  const options = ['--json', '--host', '127.0.0.1', '--port', '0', '--data', join(folder, 'data')];
  const server = spawn(command, ['serve', ...options], { stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(server, 'exit');
  try {
    let address = '';
    for await (const line of createInterface(server.stdout)) {
      address = (JSON.parse(line) as { readonly address?: string }).address ?? '';
      if (address !== '') break;
    }
    server.stdout.resume();
    // Each step is a process that must exit by itself.
    const invite = run(project, 'node', 'backend.js', 'create', address).trim();
    expect(run(project, 'node', 'backend.js', 'join', invite)).toBe('2\n');
    expect(run(project, 'node', 'backend.js', 'signaling', address.replace(/#.*/, ''))).toBe(
      'NOT_SUPPORTED the optional package node-datachannel is required: npm install node-datachannel\n',
    );
  } finally {
    server.kill('SIGKILL');
    await exited;
  }
});

test('three members in a blank Node project form a group over the packed signaling server @long', () => {
  const project = install('node', 'flotilla', 'flotilla-signaling', '@types/node', 'classic-level', 'node-datachannel');
  cpSync(at('e2e/projects/members.ts'), join(project, 'members.ts'));
  // Library declarations are checked too, so every type that ours import must be installed with the package.
  run(project, 'node', at('node_modules/typescript/bin/tsc'), 'members.ts', ...forNode, '--module', 'nodenext');
  expect(run(project, 'node', 'members.js')).toBe('3 3 3\n');
});

test('the shopping-list example passes its own browser test against the packed package @long', () => {
  const project = join(folder, 'shopping-list');
  cpSync(at('examples/shopping-list'), project, { recursive: true });
  run(project, 'npm', 'install', ...quickly, packed.get('flotilla') ?? '');
  expect(run(project, 'npm', 'test')).toContain('1 passed');
});
