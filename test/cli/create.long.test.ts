/** Tests `flotilla create` with real npm. Most cases use a small package, which packs much faster than ours. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { createProject, type ProjectInit } from '../../toolkit/bin/create/create-project.ts';
import { changeDirectory } from '../../toolkit/bin/create/next-commands.ts';
import { writeProject } from '../../toolkit/bin/create/project-folder.ts';
import { fullTier } from '../cases.ts';
import { compileCommand } from '../compiled-command.ts';
import { isWindows } from '../platform.ts';

const cli = resolve(await compileCommand('toolkit/bin/cli.ts'));
const { files: published } = JSON.parse(readFileSync('package.json', 'utf8')) as { readonly files: string[] };

let root = '';
const at = (path: string): string => join(root, path);
const list = (path: string): string[] => readdirSync(at(path)).sort();

function write(path: string, content = ''): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at(path), content);
}

beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-create-test-')));
  const scripts = { prepack: 'exit 1', prepare: 'exit 1' };
  write('library/package.json', JSON.stringify({ name: 'flotilla', version: '1.2.3', files: published, scripts }));
  write('library/dist/lib/index.js', 'export {};');
  write('library/examples/board/package.json', JSON.stringify({ scripts: { dev: 'vite', test: 'vitest' } }));
  write('library/examples/board/src/main.ts');
  for (const folder of ['work', 'temporary']) mkdirSync(at(folder));
  for (const name of ['TMPDIR', 'TEMP']) vi.stubEnv(name, at('temporary'));
  // npm keeps its own compiled code in the temporary folder.
  vi.stubEnv('NODE_DISABLE_COMPILE_CACHE', '1');
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

const create = (folder: string, init: Partial<ProjectInit> = {}) =>
  createProject({ library: at('library'), source: { kind: 'example', name: 'board' }, folder: at(folder), ...init });

const run = (...args: readonly string[]) =>
  spawnSync(process.execPath, [cli, 'create', ...args], { cwd: at('work'), encoding: 'utf8' });

const tarListing = (project: string, flags: string): string =>
  execFileSync('tar', [flags, 'vendor/flotilla-1.2.3.tgz'], { cwd: at(project), encoding: 'utf8' });

const projectFiles = ['.gitignore', '.yarnrc.yml', 'README.md', 'package.json', 'src', 'vendor'];

test("creates missing parents, runs none of the library's scripts, and ignores the user's settings for packing", async () => {
  vi.stubEnv('npm_config_dry_run', 'true');
  vi.stubEnv('npm_config_pack_destination', at('work'));
  expect(await create('work/new parent/My Board')).toEqual(['npm install', 'npm run dev', 'npm test']);
  expect(list('work')).toEqual(['new parent']);
  expect(list('work/new parent/My Board')).toEqual(projectFiles);
  expect(JSON.parse(readFileSync(at('work/new parent/My Board/package.json'), 'utf8'))).toMatchObject({
    name: 'my-board',
    dependencies: { flotilla: 'file:vendor/flotilla-1.2.3.tgz' },
  });
  expect(list('library')).toEqual(['dist', 'examples', 'package.json']);
  expect(list('temporary')).toEqual([]);
});

test('neither the project nor the packed copy gets leftovers of an example, and the copy lacks the project', async () => {
  const leftovers = ['node_modules/a/index.js', 'dist/index.html', '.dev.vars', '.wrangler/state', 'ignored/a.txt'];
  for (const path of leftovers) write(`library/examples/board/${path}`);
  write('library/examples/board/.gitignore', 'ignored');
  await create('library/examples/mine');
  expect(list('library/examples/mine')).toEqual(projectFiles);
  expect(tarListing('library/examples/mine', '-tzf').trim().split(/\r?\n/).sort()).toEqual([
    'package/dist/lib/index.js',
    'package/examples/board/package.json',
    'package/examples/board/src/main.ts',
    'package/package.json',
  ]);
});

test('packs hard links as files, because pnpm installs them and npm skips them', async () => {
  linkSync(at('library/dist/lib/index.js'), at('library/dist/lib/same.js'));
  await create('work');
  expect(tarListing('work', '-tvzf')).toContain('same.js');
  expect(tarListing('work', '-tvzf')).not.toContain('link to');
});

test('leaves nothing behind if npm is missing', async () => {
  vi.stubEnv('PATH', at('work'));
  await expect(create('work/a/b')).rejects.toThrow('Check that npm is installed');
  expect([...list('work'), ...list('temporary')]).toEqual([]);
});

test('leaves nothing behind if it is interrupted', async () => {
  await expect(create('work/a', { signal: AbortSignal.abort() })).rejects.toThrow('Interrupted');
  expect([...list('work'), ...list('temporary')]).toEqual([]);
});

test('refuses a folder that has been filled while the library was packed', fullTier, async () => {
  const creating = create('work');
  write('work/notes.txt');
  await expect(creating).rejects.toThrow('is not empty');
  expect(list('work')).toEqual(['notes.txt']);
});

const git = (...args: readonly string[]): string => execFileSync('git', args, { cwd: at('work'), encoding: 'utf8' });

async function adviceFor(folder: string): Promise<string> {
  const advice: string[] = [];
  await create(folder, { advise: (sentence) => void advice.push(sentence) });
  return advice.join('\n');
}

test('creates a project in a new repository, beside the files of a file manager and an editor', fullTier, async () => {
  git('init', '--quiet');
  for (const path of ['.DS_Store', 'Thumbs.db', '.vscode/settings.json']) write(`work/${path}`);
  expect(await adviceFor('work')).toBe('README.md has the details.');
  expect(list('work')).toEqual([...projectFiles, '.DS_Store', '.git', '.vscode', 'Thumbs.db'].sort());
});

test.each(['README.md', 'readme.md'])("keeps a hosting site's %s, LICENSE and .gitignore", fullTier, async (readme) => {
  git('init', '--quiet');
  const own = { [readme]: '# Plans', LICENSE: 'MIT', '.gitignore': '\uFEFFnode_modules/\r\n*.tgz' };
  for (const [name, content] of Object.entries(own)) write(`work/${name}`, content);
  expect(await adviceFor('work')).toMatch(/^README\.flotilla\.md has the details\.\n.* flotilla\.gitignore /);
  for (const [name, content] of Object.entries(own)) expect(readFileSync(at(`work/${name}`), 'utf8')).toBe(content);
  expect(readFileSync(at('work/README.flotilla.md'), 'utf8')).toContain('npm install');
  expect(readFileSync(at('work/flotilla.gitignore'), 'utf8')).toContain('.dev.vars');
  expect(git('ls-files', '--others', '--exclude-standard')).toContain('vendor/flotilla-1.2.3.tgz');
});

/** Moves the library to where npm would have installed it from a registry, and creates a project with it. */
async function createFrom(registry: string): Promise<void> {
  const record = { version: '1.2.3', resolved: `${registry}flotilla/-/flotilla-1.2.3.tgz` };
  write('user/package.json', '{}');
  write('user/node_modules/.package-lock.json', JSON.stringify({ packages: { 'node_modules/flotilla': record } }));
  renameSync(at('library'), at('user/node_modules/flotilla'));
  await create('work', { library: at('user/node_modules/flotilla') });
}

const readCreated = (path: string): string => readFileSync(at(`work/${path}`), 'utf8');

test('depends on its own version if it came from the public registry, and mentions no copy', async () => {
  write('work/.gitignore');
  await createFrom('https://registry.npmjs.org/');
  const texts = ['.yarnrc.yml', 'README.md', 'flotilla.gitignore', 'package.json'];
  expect(list('work')).toEqual(['.gitignore', ...texts, 'src']);
  expect(JSON.parse(readCreated('package.json'))).toMatchObject({ dependencies: { flotilla: '1.2.3' } });
  expect(texts.map(readCreated).join('')).not.toMatch(/vendor|registry/i);
});

test('keeps a project on the private registry that it came from', async () => {
  await createFrom('https://packages.test/npm/');
  expect(readCreated('.npmrc')).toMatch(/^registry=https:\/\/packages\.test\/npm\/$/m);
  expect(readCreated('.yarnrc.yml')).toMatch(/^nodeLinker: .*^npmRegistryServer: 'https:\/\/packages\.test\/npm\/'$/ms);
});

test.each(['package.json', 'src/mine.ts', 'README.flotilla.md'])('refuses a repository with %s', async (path) => {
  for (const each of ['.git/HEAD', 'README.md', path]) write(`work/${each}`);
  const before = readdirSync(at('work'), { recursive: true });
  await expect(create('work')).rejects.toThrow(`it contains ${path.replace('/mine.ts', '')}.`);
  expect(readdirSync(at('work'), { recursive: true })).toEqual(before);
});

test('leaves nothing behind if the example cannot be hosted', async () => {
  await expect(create('work/a', { hosted: true })).rejects.toThrow('"board" has none');
  expect([...list('work'), ...list('temporary')]).toEqual([]);
});

test.each(['work', 'work/new/board'])('a failed write into %s removes only what it has created', (folder) => {
  const clashing = new Map(['src/a', 'b', 'b/c'].map((path) => [path, '']));
  expect(() => writeProject(at(folder), clashing)).toThrow('Could not create');
  expect(list('work')).toEqual([]);
});

test.each([
  ['full', 'is not empty: it contains .hidden'],
  ['.', 'is not empty'],
  ['full/.hidden', 'is a file'],
  ['', 'Name a folder'],
])('refuses the folder "%s"', (folder, message) => {
  write('work/full/.hidden', 'mine');
  expect(run(folder)).toMatchObject({ status: 2, stdout: '', stderr: expect.stringContaining(message) as string });
  expect(list('work/full')).toEqual(['.hidden']);
  expect(readFileSync(at('work/full/.hidden'), 'utf8')).toBe('mine');
});

test.each(['unknown', '../signaling-server', 'quiz/', 'loggers', 'serve', 'README.md', ''])(
  'refuses the example "%s", and lists the choices',
  (example) => {
    const { status, stderr } = run('project', '--example', example);
    expect(status).toBe(2);
    expect(stderr).toMatch(/Choose one of: auction, board, .*, quiz, /);
    expect(list('work')).toEqual([]);
  },
);

test.each([
  ['--template shared', '"shared" is not a template. Choose one of: react, vue, svelte.\n'],
  ['--template=', '"" is not a template.'],
  ['--template board', 'Or use --example board.'],
  ['--example react', 'Or use --template react.'],
  ['--template vue --example board', 'but not both'],
])('refuses %s', (options, message) => {
  const { status, stderr } = run('project', ...options.split(' '));
  expect(status).toBe(2);
  expect(stderr).toContain(message);
  expect(list('work')).toEqual([]);
});

test("a template has the shared files and its framework's, with one manifest and no leftovers", async () => {
  const shared = { type: 'module', scripts: { dev: 'vite', build: 'tsc' }, devDependencies: { vite: '1' } };
  const own = { scripts: { build: 'vue-tsc' }, devDependencies: { plugin: '2' } };
  write('library/templates/shared/package.json', JSON.stringify(shared));
  write('library/templates/vue/package.json', JSON.stringify(own));
  const paths = ['shared/src/a', 'shared/src/b', 'vue/src/b', 'react/src/c', 'vue/dist/d', 'shared/.dev.vars'];
  for (const path of paths) write(`library/templates/${path}`, path);
  await create('work', { source: { kind: 'template', name: 'vue' } });
  expect([list('work'), list('work/src')]).toEqual([projectFiles, ['a', 'b']]);
  expect(readFileSync(at('work/src/b'), 'utf8')).toBe('vue/src/b');
  expect(JSON.parse(readFileSync(at('work/package.json'), 'utf8'))).toMatchObject({
    type: 'module',
    scripts: { dev: 'vite', build: 'vue-tsc' },
    devDependencies: { plugin: '2', vite: '1' },
  });
});

test('leaves nothing behind if the package lacks the files of a template', fullTier, async () => {
  await expect(create('work/a', { source: { kind: 'template', name: 'vue' } })).rejects.toThrow('Install it again');
  expect(list('work')).toEqual([]);
});

test('creates the starter in the current folder, and prints the next commands', fullTier, () => {
  const { status, stdout } = run('.');
  expect(status).toBe(0);
  expect(stdout).toContain('run:\n\n  npm install\n  npm run dev\n  npm test\n  npm run deploy\n');
  expect(JSON.parse(readFileSync(at('work/wrangler.json'), 'utf8'))).toMatchObject({ name: 'work' });
  expect(existsSync(at('work/index.html'))).toBe(true);
  expect(stdout).toMatch(/^If your users are rarely online together, .* --hosted/m);
});

test.skipIf(isWindows).each(['plain', 'my board', "Ann's $HOME `id` *", '-p', '~', 'доска'])(
  'a shell follows the printed cd to %s',
  (folder) => {
    mkdirSync(at(`work/${folder}`));
    const script = `${changeDirectory(folder, 'linux')} && pwd`;
    expect(execFileSync('sh', ['-c', script], { cwd: at('work'), encoding: 'utf8' })).toBe(`${at('work')}/${folder}\n`);
  },
);

test('quotes a path for the shells of Windows', () => {
  expect(changeDirectory('..\\my board', 'win32')).toBe('cd "..\\my board"');
});
