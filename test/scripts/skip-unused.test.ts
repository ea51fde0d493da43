/** Which of the packed library's chunks `offline({ skipUnused: true })` skips. `e2e/built-sites.spec.ts` runs pages. */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { build, type InlineConfig } from 'vite';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { bundleLibrary } from '../../scripts/pack/library.ts';
import { fastStart, offline, releases } from '../../src/vite/index.ts';
import { type Files, ProjectFolder } from '../vite/releases/project-folder.ts';

const folder = mkdtempSync(join(tmpdir(), 'flotilla-library-'));
const library = join(folder, 'flotilla');
beforeAll(async () => {
  await bundleLibrary(join(library, 'dist/lib'));
  cpSync('package.json', join(library, 'package.json'));
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'), 'junction');
}, 120_000);
afterAll(() => rmSync(folder, { recursive: true }));

const chunksOf = {
  may: ['access-control-feature', 'link-dialog', 'visit'],
  logger: ['group-log'],
  compression: ['link-compression'],
};
const optional = Object.values(chunksOf).flat().toSorted();
const alwaysNeeded = ['curve', 'history-feature', 'page-links', 'encrypted-connection', 'server-code', 'simple-peer'];

const rulesWith = (option: string): string => `import { defineMachine } from 'flotilla';
export const machine = defineMachine({ name: 'count', initial: 0, apply: (count) => ({ state: count + 1 }), ${option} });`;
const pageWith = (option: string): string => `import { openFromUrl } from 'flotilla';
import { machine } from './rules.js';
openFromUrl({ machine, ${option} });`;

function projectWith(files: Files = {}): ProjectFolder {
  const project = new ProjectFolder({
    'package.json': '{ "type": "module" }',
    'index.html': '<!doctype html><head></head><script type="module" src="/main.js"></script>',
    'main.js': pageWith(''),
    'rules.js': rulesWith(''),
    ...files,
  });
  mkdirSync(project.at('node_modules'));
  symlinkSync(library, project.at('node_modules/flotilla'), 'junction');
  return project;
}

/** Builds a project, and returns the names of the files that are built but not cached, without their hashes. */
async function skippedIn(project: ProjectFolder, config: InlineConfig = {}): Promise<string[]> {
  const plugins = [offline({ skipUnused: true }), ...(config.plugins ?? [])];
  await build({ root: project.root, configFile: false, logLevel: 'silent', ...config, plugins });
  const manifest = project.read('dist/build-manifest.json');
  const page = project.read('dist/index.html');
  const built = readdirSync(project.at('dist/assets'));
  const skipped = built.filter((name) => !manifest.includes(name));
  expect(built.filter((name) => !page.includes(name))).toEqual(skipped);
  // A cached file that imports a skipped one would fail offline.
  for (const name of built.filter((each) => !skipped.includes(each))) {
    const imports = project.read(`dist/assets/${name}`).match(/(?<=(from|import)\s*["']\.\/)[^"']+/g) ?? [];
    expect(skipped.filter((each) => imports.some((imported) => imported === each))).toEqual([]);
  }
  return skipped.map((name) => name.replace(/\d*-[\w-]{8}\.js$/, ''));
}

const optionalOf = (skipped: readonly string[]): string[] => optional.filter((name) => skipped.includes(name));
const allBut = (option: keyof typeof chunksOf): string[] => optional.filter((name) => !chunksOf[option].includes(name));

test.each([
  ['alone', []],
  ['with `fastStart`', [fastStart()]],
])('skips the code of unnamed options, and keeps the network, the server and the history: %s', async (_, plugins) => {
  const project = projectWith();
  expect(optionalOf(await skippedIn(project, { plugins }))).toEqual(optional);
  for (const name of alwaysNeeded) expect(project.read('dist/build-manifest.json')).toContain(`assets/${name}`);
});

test('skips nothing by default', async () => {
  const project = projectWith();
  await build({ root: project.root, configFile: false, logLevel: 'silent', plugins: [offline()] });
  const listed = project.read('dist/build-manifest.json') + project.read('dist/index.html');
  for (const name of optional) expect(listed.split(`assets/${name}`).length, name).toBeGreaterThan(2);
});

test.each<[keyof typeof chunksOf, Files]>([
  ['may', { 'rules.js': rulesWith("may: 'editor'") }],
  ['may', { 'rules.js': rulesWith('may() { return true; }') }],
  ['logger', { 'main.js': `const { logger } = window; ${pageWith('logger')}` }],
  ['compression', { 'main.js': pageWith("['compression']: true") }],
  ['compression', { 'main.js': `${pageWith('')} import('./lazy.js');`, 'lazy.js': 'window.compression = true;' }],
])('keeps the code of `%s` where it is named (%#)', async (option, files) => {
  expect(optionalOf(await skippedIn(projectWith(files)))).toEqual(allBut(option));
});

test('keeps access control for a ready-made machine from another package', async () => {
  const project = projectWith({ 'rules.js': "export { machine } from 'rota';" });
  project.install('rota', {}, rulesWith("may: 'editor'"));
  expect(optionalOf(await skippedIn(project))).toEqual(allBut('may'));
});

test('no built-in machine sets `may`, because the library is not searched for it', () => {
  const sources = readdirSync('src/machines').map((name) => readFileSync(`src/machines/${name}`, 'utf8'));
  expect(sources.filter((source) => /\bmay\s*[:(,}]/.test(source))).toEqual([]);
});

// No earlier release can have `may` alone, because a later one cannot remove it.
test('keeps access control if the build runs a release with `may`', { tags: ['full'] }, async () => {
  const project = projectWith({ 'rules.js': rulesWith("may: 'editor'") });
  const cli = join(library, 'dist/lib/src/node/cli.js');
  symlinkSync(resolve('node_modules'), project.at('../node_modules'), 'junction');
  await promisify(execFile)(process.execPath, [cli, 'release', 'rules.js'], {
    cwd: project.root,
    env: { ...process.env, CI: 'false' },
  });
  expect(optionalOf(await skippedIn(project, { plugins: [releases('rules.js')] }))).toEqual(allBut('may'));
});

test("keeps a file in which the project's own splitting has joined unused and needed code", async () => {
  const groups = [{ name: 'joined', test: /chunks.(group-log|curve)\d*\.js/, includeDependenciesRecursively: false }];
  const project = projectWith();
  await skippedIn(project, { build: { rolldownOptions: { output: { codeSplitting: { groups } } } } });
  expect(project.read('dist/build-manifest.json')).toContain('assets/joined');
});
