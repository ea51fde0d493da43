/**
 * Installs the package with pinned installers from the registry. `e2e/packages.spec.ts` covers the local npm.
 */
import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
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

test('npm 10 builds a working package from a Git URL', { timeout }, async () => {
  const project = createProject();
  const url = await createRepository();
  await run(project, 'npx', '--yes', 'npm@10.8.2', 'install', '--prefer-offline', '--no-audit', url);
  await expectWorkingPackage(project);
});

test('Yarn 1 installs a working package from the tarball', { timeout }, async () => {
  const project = createProject();
  const tarball = await run(at(''), 'npm', 'pack', '--silent', '--pack-destination', project);
  const cache = join(folder, 'yarn-cache');
  await run(project, 'npx', '--yes', 'yarn@1.22.22', 'add', '--cache-folder', cache, `./${tarball}`);
  await expectWorkingPackage(project);
});
