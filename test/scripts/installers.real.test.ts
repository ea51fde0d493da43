/**
 * Installs the package with pinned installers from the registry. `e2e/packages.spec.ts` covers the local npm.
 */
import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { at } from '../../scripts/shared/pages.ts';
import { version } from '../../signaling-server/version.ts';

/** An install from a Git URL downloads all development dependencies first. */
const timeout = 600_000;

const folder = mkdtempSync(join(tmpdir(), 'flotilla-installers-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function run(cwd: string, command: string, ...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(command, args, { cwd, timeout });
  return stdout.trim();
}

/** Commits the working tree to a new repository, and returns its Git URL. */
async function createRepository(): Promise<string> {
  const repository = mkdtempSync(join(folder, 'repository-'));
  const files = await run(at(''), 'git', 'ls-files', '--cached', '--others', '--exclude-standard');
  for (const file of files.split('\n')) {
    if (existsSync(at(file))) cpSync(at(file), join(repository, file));
  }
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  await run(repository, 'git', 'init', '--quiet');
  await run(repository, 'git', 'add', '--all');
  await run(repository, 'git', ...author, 'commit', '--quiet', '--message', 'All');
  return `git+${pathToFileURL(repository).href}`;
}

function createProject(): string {
  const project = mkdtempSync(join(folder, 'project-'));
  writeFileSync(join(project, 'package.json'), '{ "private": true }');
  return project;
}

async function expectWorkingPackage(project: string): Promise<void> {
  const script = "import('flotilla').then(({ createGroup }) => console.log(typeof createGroup))";
  expect(await run(project, process.execPath, '--eval', script)).toBe('function');
  expect(await run(project, 'node_modules/.bin/flotilla', '--version')).toContain(version);
  for (const file of ['flotilla.js', 'lib/src/index.d.ts']) {
    expect(existsSync(join(project, 'node_modules/flotilla/dist', file)), file).toBe(true);
  }
}

test('npm builds a working package from a Git URL', { timeout }, async () => {
  const project = createProject();
  const url = await createRepository();
  await run(project, 'npx', '--yes', 'npm@12.2.3', 'install', '--allow-git=all', '--prefer-offline', '--no-audit', url);
  await expectWorkingPackage(project);
});

test('Yarn 1 installs a working package from the tarball', { timeout }, async () => {
  const project = createProject();
  const tarball = await run(at(''), 'npm', 'pack', '--silent', '--pack-destination', project);
  const cache = join(folder, 'yarn-cache');
  await run(project, 'npx', '--yes', 'yarn@1.22.22', 'add', '--cache-folder', cache, `./${tarball}`);
  await expectWorkingPackage(project);
});

test("Yarn 4 releases and builds a template, and Plug'n'Play is refused with its remedy", { timeout }, async () => {
  const project = join(folder, 'template');
  await run(at(''), 'npm', 'run', 'prepack');
  await run(folder, process.execPath, at('dist/lib/src/node/cli.js'), 'create', project, '--template', 'react');
  vi.stubEnv('YARN_NPM_REGISTRY_SERVER', await run(project, 'npm', 'config', 'get', 'registry'));
  vi.stubEnv('YARN_GLOBAL_FOLDER', join(folder, 'yarn-4'));
  vi.stubEnv('YARN_ENABLE_TELEMETRY', '0');
  // Yarn refuses a version for a day after its publication, and the template names an exact one.
  vi.stubEnv('YARN_NPM_PREAPPROVED_PACKAGES', 'zod');
  // In CI, Yarn writes no lock file, and no release is made.
  vi.stubEnv('CI', 'false');
  onTestFinished(() => void vi.unstubAllEnvs());
  const yarn = (...args: readonly string[]): Promise<string> =>
    run(project, 'npx', '--yes', '--package', '@yarnpkg/cli-dist@4.19.0', 'yarn', ...args);
  await yarn('install');
  await yarn('flotilla', 'release');
  expect(await yarn('build')).toContain('dist/index.html');

  for (const name of ['.yarnrc.yml', 'node_modules']) rmSync(join(project, name), { recursive: true });
  await yarn('install');
  await expect(yarn('flotilla', 'release')).rejects.toThrow('nodeLinker: node-modules');
  await expect(yarn('vite', 'build')).rejects.toThrow('nodeLinker: node-modules');
  rmSync(join(project, 'releases'), { recursive: true });
  await expect(yarn('vite', 'build')).rejects.toThrow('nodeLinker: node-modules');
});

const kitTest = `import { expect, test } from 'flotilla/playwright';
  test('has the fixture', ({ cluster }) => expect(typeof cluster).toBe('function'));`;

test("the Playwright kit has its fixtures and types under Yarn 4's Plug'n'Play", { timeout }, async () => {
  const project = createProject();
  const tarball = await run(at(''), 'npm', 'pack', '--silent', '--pack-destination', project);
  const playwright = JSON.parse(readFileSync(at('node_modules/playwright/package.json'), 'utf8')) as {
    version: string;
  };
  const npmRegistryServer = await run(project, 'npm', 'config', 'get', 'registry');
  const settings = { npmRegistryServer, enableTelemetry: false, globalFolder: join(folder, 'yarn-4') };
  writeFileSync(join(project, '.yarnrc.yml'), JSON.stringify(settings));
  writeFileSync(join(project, 'yarn.lock'), '');
  writeFileSync(join(project, 'kit.spec.mjs'), kitTest);
  const yarn = (...args: readonly string[]): Promise<string> =>
    run(project, 'npx', '--yes', '--package', '@yarnpkg/cli-dist@4.19.0', 'yarn', ...args);
  await yarn('add', `flotilla@file:${tarball}`, `@playwright/test@${playwright.version}`, 'typescript@5.7.2');
  expect(await yarn('playwright', 'test')).toContain('1 passed');
  // Without Playwright's types, `cluster` would be an implicit `any`.
  await yarn('tsc', 'kit.spec.mjs', ...'--checkJs --strict --noEmit --skipLibCheck --module nodenext'.split(' '));
});

test('the Playwright kit uses the running one of two versions, in a CommonJS project', { timeout }, async () => {
  const project = createProject();
  const tarball = await run(at(''), 'npm', 'pack', '--silent', '--pack-destination', project);
  await run(project, 'npm', 'install', '--no-audit', `./${tarball}`, '@playwright/test@1.60.0', 'playwright@1.66.1');
  writeFileSync(join(project, 'kit.spec.ts'), kitTest);
  for (const runner of ['@playwright/test', 'playwright']) {
    expect(await run(project, process.execPath, `node_modules/${runner}/cli.js`, 'test')).toContain('1 passed');
  }
});
