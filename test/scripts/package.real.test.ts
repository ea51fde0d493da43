/** The structure of the packed package. `e2e/packages.spec.ts` runs it in browsers and in blank projects. */
import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { build, type BuildOptions } from 'esbuild';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { packagesOf } from '../../scripts/pack/licences.ts';
import { installPackedPackage } from '../../scripts/shared/packed-package.ts';

const project = mkdtempSync(join(tmpdir(), 'flotilla-package-'));
const library = join(project, 'node_modules/flotilla/dist/lib');

beforeAll(() => installPackedPackage(project, ['playwright', 'react', 'svelte', 'vite', 'vue']));
afterAll(() => rmSync(project, { recursive: true, force: true }));

/** Returns the code of the entries and chunks by path. `dist` holds scripts that the Playwright kit injects. */
function modules(): ReadonlyMap<string, string> {
  const names = readdirSync(library, { recursive: true, encoding: 'utf8' });
  const files = names.filter((name) => name.endsWith('.js') && !name.startsWith('dist'));
  return new Map(files.map((name) => [join(library, name), readFileSync(join(library, name), 'utf8')]));
}

/** Returns the source files in bundled code, which the bundler names in comments. */
function sourcesIn(code: string): string[] {
  return [...code.matchAll(/^\/\/ ?(?:#region )?((?:src|toolkit|signaling-server)\/\S+\.ts)$/gm)].map(
    ([, source = '']) => source,
  );
}

/** Bundles a module of an application. Returns the code, the files that were read for it, and their sources. */
async function bundle(contents: string, options: BuildOptions = {}) {
  const { outputFiles, metafile } = await build({
    ...options,
    stdin: { contents, resolveDir: project },
    absWorkingDir: project,
    bundle: true,
    format: 'esm',
    logLevel: 'silent',
    metafile: true,
    write: false,
  });
  const all = modules();
  const inputs = Object.keys(metafile.inputs).map((path) => join(project, path));
  const sources = inputs.flatMap((path) => sourcesIn(all.get(path) ?? ''));
  const imports = Object.values(metafile.inputs).flatMap((input) => input.imports);
  return { code: outputFiles[0]?.text ?? '', inputs, sources, externals: imports.filter(({ external }) => external) };
}

test.each(['src/node/cli.js', 'signaling-server/cli.js'])(
  'the build makes %s executable, for npx in a clone',
  (path) => {
    expect(execFileSync(resolve('dist/lib', path), ['--help'], { encoding: 'utf8' })).toContain('Usage: flotilla');
  },
);

test('every source file is in one file of the package, so its classes and state exist once', () => {
  const sources = [...modules().values()].flatMap((code) => [...new Set(sourcesIn(code))]);
  const shared = ['src/errors.ts', 'src/encoding/immutable-sorted-map.ts', 'src/group/group.ts'];
  expect(sources).toEqual(expect.arrayContaining(shared));
  expect(sources.filter((source, index) => sources.indexOf(source) !== index)).toEqual([]);
});

test('all entries load in Node, and those that export RaftError export the same class', () => {
  const script = `
    const { exports } = JSON.parse(fs.readFileSync('node_modules/flotilla/package.json'));
    // The single file is a copy for pages that load nothing else.
    const entries = Object.keys(exports).filter((entry) => entry !== './browser' && !entry.endsWith('.css'));
    const loaded = await Promise.all(entries.map((entry) => import('flotilla' + entry.slice(1))));
    const classes = loaded.flatMap(({ RaftError }) => RaftError ?? []);
    console.log(classes.length > 1, [...new Set(classes)].map(({ name }) => name).join());`;
  const options = ['--input-type', 'module', '--eval', `import fs from 'node:fs'; ${script}`];
  expect(execFileSync(process.execPath, options, { cwd: project, encoding: 'utf8' })).toBe('true RaftError\n');
});

test.each(['machines', 'react', 'svelte', 'vue', 'core', 'linearizability'])(
  'flotilla/%s alone does not import the base',
  async (entry) => {
    const { sources } = await bundle(`export * from 'flotilla/${entry}';`, { external: ['react', 'vue', 'svelte'] });
    expect(sources).not.toEqual([]);
    for (const source of ['src/group/group.ts', 'src/member/member.ts', 'src/host/host.ts']) {
      expect(sources).not.toContain(source);
    }
    expect(sources.includes('src/core/raft.ts')).toBe(entry === 'core');
  },
);

test("flotilla/edge imports neither a file system, nor ws, nor a page's code", async () => {
  const { sources, externals } = await bundle("export * from 'flotilla/edge';", { external: ['node:*', 'ws'] });
  expect(externals.map(({ path }) => path).filter((path) => /^(?:node:(?:fs|module|http)|ws$)/.test(path))).toEqual([]);
  expect(sources.filter((source) => source.startsWith('src/browser/'))).toEqual([]);
});

test.each([
  ['developmentMode', 'function developmentMode('],
  ['definePersistentMachine', 'CheckpointedStore'],
])('a bundler drops %s from a page that does not import it', async (name, text) => {
  expect((await bundle(`export { createGroup, ${name} } from 'flotilla';`)).code).toContain(text);
  expect((await bundle("export { createGroup } from 'flotilla';")).code).not.toContain(text);
});

test('paths that are relative to import.meta.url lead to files of the package', () => {
  const paths = [...modules()].flatMap(([file, code]) =>
    [...code.matchAll(/new URL\("(\.[^"]+)(?<!\.ts)", import\.meta\.url\)/g)].map(([, path = '']) =>
      resolve(dirname(file), path),
    ),
  );
  expect(paths).not.toEqual([]);
  expect(paths.filter((path) => !existsSync(path))).toEqual([]);
});

test('the package has the licences of the packages that it contains', () => {
  const licences = readFileSync(join(library, 'THIRD-PARTY-LICENSES.txt'), 'utf8');
  for (const name of ['@msgpack/msgpack', '@noble/ed25519', '@noble/hashes', 'idb', 'send', 'simple-peer']) {
    expect(licences).toMatch(new RegExp(`^${name} \\d`, 'm'));
  }
});

// Licence tools, such as Vite's `build.license`, see only this file of a package.
test('LICENSE has the notice of every package that a page or a Worker can contain', async () => {
  const root = join(project, 'node_modules/flotilla');
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { readonly exports: object };
  const entries = Object.keys(exports).filter((entry) => !/\/(node|server|vite|testing|playwright|.*css)$/.test(entry));
  const source = entries.map((entry, i) => `export * as entry${i} from 'flotilla${entry.slice(1)}';`).join('');
  const { inputs } = await bundle(source, { external: ['node:*', 'ws', 'react', 'vue', 'svelte'] });

  const all = modules();
  const notices = inputs.flatMap((path) => /^\/\*! Contains (.*)\. See /m.exec(all.get(path) ?? '')?.[1] ?? []);
  const bundled = notices.flatMap((notice) => notice.split(', ')).map((title) => title.replace(/ .*/, ''));
  const installed = inputs.filter((path) => !path.startsWith(root));
  const folders = bundled.flatMap((name) => globSync(resolve('node_modules', name === '@stdlib' ? '@stdlib/*' : name)));
  const packages = packagesOf([...folders, ...installed]);
  expect(packages.map(({ title }) => title).join()).toMatch(/@noble\/ciphers.*idb.*simple-peer.*@stdlib/);

  const ours = readFileSync(join(root, 'LICENSE'), 'utf8').replaceAll('\r\n', '\n');
  const expected = packages.map(({ title, licence }) => `${title.replace(/ \S+/, '')}\n\n${licence}`);
  expect(expected.filter((notice) => !ours.includes(notice.replaceAll('\r\n', '\n')))).toEqual([]);
});

test('the package contains the targets of the links in its README and its manual', () => {
  const root = join(project, 'node_modules/flotilla');
  const manual = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' }).map((name) => `docs/${name}`);
  const pages = ['README.md', ...manual.filter((name) => name.endsWith('.md'))];
  const targets = pages.flatMap((page) => {
    const prose = readFileSync(join(root, page), 'utf8').replaceAll(/```[\s\S]*?```/g, '');
    return [...prose.matchAll(/\]\((?!\w+:)([^)#]+)/g)].map(([, href = '']) => join(dirname(page), href));
  });
  expect(targets).toContain('docs/guides/getting-started.md');
  // The tests are only in the repository.
  expect(targets.filter((path) => !existsSync(join(root, path)) && !path.startsWith('test/'))).toEqual([]);
});
