/** Checks the project that `flotilla create` makes of each template and example, and the names that it gives them. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { tmpdir } from 'node:os';
import { join, posix } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { shellComments } from '../../scripts/shared/shell-comments.ts';
import { findLibrary, listExamples, packLibrary } from '../../toolkit/bin/create/library.ts';
import { projectFrom, projectFromTemplate, projectName } from '../../toolkit/bin/create/project-files.ts';
import { writeProject } from '../../toolkit/bin/create/project-folder.ts';
import { templateNames } from '../../toolkit/bin/create/templates.ts';

interface Manifest {
  readonly name: string;
  readonly scripts: object;
  readonly dependencies: object;
  readonly devDependencies?: object;
  readonly allowScripts?: object;
}

const packed = await packLibrary(findLibrary());
const hostable = ['board', 'seats', 'signaling-worker'];
const matches = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, part = '']) => part);

test.each([false, true])('the starter tells coding assistants where the manual is (hosted: %s)', (hosted) => {
  const { files } = projectFrom(packed, 'board', 'app', { hosted });
  expect(files.get('AGENTS.md')?.toString()).toContain('](node_modules/flotilla/README.md#documentation)');
});

describe.each(templateNames)('the template %s', (template) => {
  const { files } = projectFromTemplate(packed, template, 'app');
  const texts = [...files]
    .filter(([path]) => !path.endsWith('.tgz'))
    .map(([path, content]) => ({ path, text: content.toString() }));
  const isSample = (path: string): boolean => /^(src\/(rules(\.test)?\.ts|View\.\w+)|e2e\/view\.spec\.ts)$/.test(path);

  test("names the sample's state and commands only in the rules, the view and their tests", () => {
    const operations = matches(String(files.get('src/rules.ts')), /z\.literal\('(\w+)'\)/g);
    expect(operations).not.toEqual([]);
    const sample = new RegExp(`dinner|guest|seat|\\bop\\b|['"](${operations.join('|')})['"]`, 'i');
    const naming = texts.filter(({ text }) => sample.test(text)).map(({ path }) => path);
    expect(naming.filter((path) => !isSample(path))).toEqual([]);
    expect(naming).toHaveLength(4);
  });

  test('imports only the machine from the rules elsewhere', () => {
    const others = texts.filter(({ path }) => !isSample(path));
    const imported = others.flatMap(({ text }) => matches(text, /import ([^;]+) from '[^']*\/rules(?:\.ts)?'/g));
    expect(new Set(imported)).toEqual(new Set(['{ machine }']));
  });
});

const sources = [
  ...listExamples(findLibrary()).map((name) => ({ kind: 'example', name, origin: `examples/${name}` })),
  ...templateNames.map((name) => ({ kind: 'template', name, origin: 'templates/shared' })),
];

describe.each(sources)('a project from the $kind $name', ({ kind, name, origin }) => {
  const assemble = kind === 'template' ? projectFromTemplate : projectFrom;
  const canBeHosted = kind === 'template' || hostable.includes(name);
  const { files, commands, advice } = assemble(packed, name, 'My Project');
  const textOf = (path: string): string => files.get(path)?.toString() ?? '';
  const paths = [...files.keys()];
  const manifest = JSON.parse(textOf('package.json')) as Manifest;

  test('is named after its folder, and so is its Worker', () => {
    expect(manifest.name).toBe('my-project');
    if (!files.has('wrangler.json')) return;
    const original = JSON.parse(readFileSync(`${origin}/wrangler.json`, 'utf8')) as object;
    expect(JSON.parse(textOf('wrangler.json'))).toEqual({ ...original, name: 'my-project' });
  });

  test('imports only its own files and its dependencies', () => {
    const packages = Object.keys({ ...manifest.dependencies, ...manifest.devDependencies });
    const withoutExtension = (path: string): string => path.replace(/\.[jt]sx?$/, '');
    const isAvailable = (id: string, importer: string): boolean => {
      // SvelteKit generates these.
      if (/^(\.\/)?\$|^\.\/(build|\.cloudflare|\.svelte-kit)\//.test(id)) return true;
      // `flotilla release` generates this file, so the README must say to run that.
      if (id === './releases/index.ts') return textOf('README.md').includes('npx flotilla release');
      // A build script copies this file, and `@/` is the root of a Next.js project.
      if (id === '/flotilla.js') return true;
      if (id.startsWith('@/')) return isAvailable(`.${id.slice(1)}`, 'package.json');
      if (!id.startsWith('.')) return isBuiltin(id) || packages.some((name) => `${id}/`.startsWith(`${name}/`));
      return paths.map(withoutExtension).includes(withoutExtension(posix.join(posix.dirname(importer), id)));
    };
    const sources = paths.filter((path) => /\.([jt]sx?|svelte|vue|html|json)$/.test(path));
    const missing = sources.flatMap((path) =>
      matches(textOf(path), /(?:\bfrom |\bimport[ (]|"extends": )['"]([^'"\s]+)['"]/g).filter(
        (id) => !isAvailable(id, path),
      ),
    );
    expect(missing).toEqual([]);
  });

  test('allows pnpm the same install scripts as npm', () => {
    const allowed = matches(textOf('pnpm-workspace.yaml'), /^ {2}'(.+)': true$/gm);
    expect(allowed).toEqual(Object.keys(manifest.allowScripts ?? {}));
  });

  test.runIf(!canBeHosted)('is refused with --hosted, and does not suggest it', () => {
    expect(() => assemble(packed, name, 'app', { hosted: true })).toThrow(`one of: ${hostable.join(', ')}.`);
    expect(advice).toEqual([]);
  });

  test.runIf(canBeHosted)('differs in three lines and its README with --hosted', () => {
    const hosted = assemble(packed, name, 'My Project', { hosted: true });
    const hostedText = (path: string): string => hosted.files.get(path)?.toString() ?? '';
    const sources = paths.filter((path) => !/\.(md|tgz)$/.test(path));
    const changed = sources.flatMap((path) => {
      const lines = textOf(path).split('\n');
      return hostedText(path)
        .split('\n')
        .filter((line, i) => line !== lines[i]);
    });
    expect(changed.map((line) => line.trim()).sort()).toEqual([
      'const signaling = hostingWorker();',
      "import { hostingWorker } from 'flotilla/edge';",
      "server: '/signaling',",
    ]);

    const headings = (readme: string): string[] => matches(readme, /^## (.*)/gm);
    const renamed = textOf('README.md').replace('## Let the Worker host ', '## The Worker hosts ');
    expect(headings(hostedText('README.md'))).toEqual(headings(renamed));
    expect(hostedText('README.md')).toContain('](node_modules/flotilla/docs/server/hosting-worker.md) covers');
    expect(hostedText('README.md')).not.toMatch(/signalingWorker|--hosted|the hosted the/);
    expect([advice, hosted.advice]).toEqual([[expect.stringContaining('--hosted')], []]);
  });

  test('has a script for each command that is printed or in its README', () => {
    expect(commands.slice(0, 2)).toEqual(['npm install', expect.stringMatching(/^npm (start|run dev)$/)]);
    const named = matches([...commands, textOf('README.md')].join('\n'), /npm (?:run |(?=start|test))([\w:-]+)/g);
    expect(Object.keys(manifest.scripts)).toEqual(expect.arrayContaining(named));
  });

  // These two have no site: one is a server, and the other a Node process.
  test.skipIf(['edge', 'sqlite'].includes(name))('builds its site with the licence notices', () => {
    const configurations = paths.filter((path) => path.startsWith('vite.config.'));
    if (configurations.length === 0)
      expect(JSON.stringify(manifest.scripts)).toContain("LICENSE', 'public/licenses.txt'");
    else expect(configurations.map(textOf)).toEqual([expect.stringContaining("license: { fileName: 'licenses.txt' }")]);
  });

  test('has no comment in a shell block', () => {
    const pages = paths.filter((path) => path.endsWith('.md'));
    expect(pages.flatMap((path) => shellComments(textOf(path)))).toEqual([]);
  });

  test('either has releases, or warns of editing a deployed reducer', () => {
    const configs = paths.filter((path) => path.includes('.config.'));
    const hasPlugin = configs.some((path) => /\breleases\b.* from 'flotilla\/vite'/.test(textOf(path)));
    const warning = /^## Before you publish\n.*changes stored results.*#set-up-releases.*#versioning-by-hand/ms;
    expect(warning.test(textOf('README.md'))).toBe(!hasPlugin);
  });

  test('has a README that works outside this repository', () => {
    const readme = textOf('README.md');
    expect(readme).toContain('npm install');
    expect(readme).not.toMatch(/~\/flotilla|this repository|`examples\//);
    const isPresent = (link: string): boolean => {
      const [, published] = /^node_modules\/flotilla\/((?:docs\/|examples\/|[A-Z]+\.md).*)/.exec(link) ?? [];
      return published === undefined
        ? paths.some((path) => `${path}/`.startsWith(posix.join(link, '/')))
        : existsSync(published);
    };
    const links = matches(readme + textOf('AGENTS.md'), /\]\((?!\w+:)([^)#]+)/g);
    expect(links.filter((link) => !isPresent(link))).toEqual([]);
  });

  test('lets Git track all of its files, and ignore what the example ignores', () => {
    const folder = mkdtempSync(join(tmpdir(), 'flotilla-example-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const own = `${origin}/.gitignore`;
    const patterns = existsSync(own) ? matches(readFileSync(own, 'utf8'), /^\/?([^#!\s]\S*?)\/?$/gm) : [];
    const ignored = ['node_modules', ...patterns].map((pattern) => `${pattern.replaceAll('*', 'x')}/file`);
    const empty = [...paths, ...new Set(ignored)].map((path) => [path, ''] as const);
    writeProject(folder, new Map([...empty, ['.gitignore', textOf('.gitignore')]]));
    const git = (...args: readonly string[]): string => execFileSync('git', args, { cwd: folder, encoding: 'utf8' });
    git('init', '--quiet');
    // Like a user's global rule, this pattern file ranks below the project's.
    writeProject(join(folder, '.git/user'), new Map([['ignore', '*.tgz\nvendor/\n']]));
    const listed = git('-c', 'core.excludesFile=.git/user/ignore', 'ls-files', '--others', '--exclude-standard');
    expect(listed.trim().split('\n').sort()).toEqual(paths.toSorted());
  });
});

test.each([
  ['My Board', 'my-board'],
  ['.hidden_board.', 'hidden-board'],
  ['Café Zürich', 'cafe-zurich'],
  ['node_modules', 'node-modules'],
  ['Flotilla', 'flotilla-app'],
  ['http', 'http-app'],
])('the folder %s gives the name %s', (folder, name) => {
  expect(projectName(folder, ['flotilla'])).toBe(name);
});

test('folders whose names are not Latin or too long do not share a Worker', () => {
  const folders = ['доска', '看板', 'доска 2', '看板 2', `${'a'.repeat(60)}1`, `${'a'.repeat(60)}2`];
  expect(new Set(folders.map((folder) => projectName(folder, []))).size).toBe(folders.length);
});

test('every folder gives a name that npm and Cloudflare accept', async () => {
  const folders = fc.oneof(fc.string({ unit: 'binary' }), fc.string({ maxLength: 200, size: 'max' }));
  await fc.assert(
    fc.property(folders, (folder) => {
      expect(projectName(folder, [])).toMatch(/^[a-z\d]([a-z\d-]{0,52}[a-z\d])?$/);
    }),
  );
});
