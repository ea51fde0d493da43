/** What `offline()` adds to a build, and which builds it refuses. `e2e/starter-offline.spec.ts` runs the worker. */
import { readdirSync } from 'node:fs';
import { build, type InlineConfig } from 'vite';
import { expect, test } from 'vitest';
import { offline } from '../../src/vite/index.ts';
import { ProjectFolder } from './releases/project-folder.ts';

async function built(config: InlineConfig, files: Record<string, string> = {}): Promise<ProjectFolder> {
  const project = new ProjectFolder();
  project.write({
    'index.html':
      '<!doctype html><html><head></head><body><script type="module" src="/main.js"></script></body></html>',
    'main.js': "import('./lazy.js'); new Worker(new URL('./thread.js', import.meta.url));",
    'lazy.js': "import './lazy.css'; console.log('lazy');",
    'lazy.css': 'p { color: red }',
    'thread.js': 'postMessage(1);',
    ...files,
  });
  await build({ root: project.root, configFile: false, logLevel: 'silent', plugins: [offline()], ...config });
  return project;
}

test("lists every asset but source maps, adds no inline script, and keeps the project's own manifest", async () => {
  const project = await built({ build: { manifest: true, sourcemap: true } });
  const names = readdirSync(project.at('dist/assets')).filter((name) => !name.endsWith('.map'));
  const manifest = JSON.parse(project.read('dist/build-manifest.json')) as {
    'index.html': { file: string; assets: string[] };
  };
  const { file, assets } = manifest['index.html'];
  expect(assets.toSorted()).toEqual(names.map((name) => `assets/${name}`));
  expect(assets.join()).toContain('thread');
  expect(project.read('dist/index.html').match(/<script.*/g)).toEqual([expect.stringContaining(`src="/${file}"`)]);
  expect(project.read(`dist/${file}`)).toContain('/service-worker.js');
  expect(project.read('dist/.vite/manifest.json')).toContain(file);
});

test('loads the styles of lazy chunks with the page, unless the project splits them', async () => {
  expect((await built({})).read('dist/index.html')).toContain('stylesheet');
  expect((await built({ build: { cssCodeSplit: true } })).read('dist/index.html')).not.toContain('stylesheet');
});

test('accepts `html.cspNonce`, and its preloads get the nonce', async () => {
  const html = (await built({ html: { cspNonce: 'abc' } })).read('dist/index.html');
  expect(html).toContain('modulepreload');
  expect(html.match(/<(script|link) (?![^>]*nonce="abc")[^>]*>/g)).toBeNull();
});

test('preloads lazy chunks that an import map names', async () => {
  const html = (await built({ build: { chunkImportMap: true } })).read('dist/index.html');
  expect(html).toMatch(/type="importmap"[^]*rel="modulepreload" href="\/assets\/lazy-/);
});

test('refuses a `skipUnused` that is no boolean', () => {
  expect(() => offline({ skipUnused: 'yes' as never })).toThrow('skipUnused must be');
});

test('adds nothing to the build of a server', async () => {
  const project = await built({ build: { ssr: 'thread.js' } });
  expect(readdirSync(project.at('dist'))).toEqual([expect.stringMatching(/^thread/)]);
});

test("refuses to replace the project's own service worker", async () => {
  await expect(built({}, { 'public/service-worker.js': '' })).rejects.toThrow('Delete that file');
});

test.each<[string, InlineConfig]>([
  ['`base`', { base: './' }],
  ['SvelteKit', { base: './' }],
  ['`base`', { base: 'https://cdn.example/' }],
  ['`build.assetsDir`', { build: { assetsDir: '' } }],
  ['[hash]', { build: { rolldownOptions: { output: { entryFileNames: 'assets/[name].js' } } } }],
  ['`chunkFileNames`', { build: { rolldownOptions: { output: { chunkFileNames: 'js/[hash].js' } } } }],
  ['index.html', { build: { lib: { entry: 'thread.js', formats: ['es'], fileName: 'thread' } } }],
])('names %s when it refuses %j', async (advice, config) => {
  await expect(built(config)).rejects.toThrow(advice);
});

test.each([['/api'], [['api']], [['/api/*']], [['/users/:id']], [['/?code']], [['//host/api']], [[/api/]]])(
  'refuses %o as `exclude`',
  (exclude) => {
    expect(() => offline({ exclude: exclude as string[] })).toThrow("an array of paths such as '/api'");
  },
);

test.each(['/', '/app', '/app/assets/'])('refuses to exclude %s, which holds the application', async (path) => {
  await expect(built({ base: '/app/', plugins: [offline({ exclude: [path] })] })).rejects.toThrow('cannot exclude');
});

test.each<[InlineConfig, string[]]>([
  [{}, ['/api/', '/auth/', '/oauth/', '/login/', '/logout/']],
  [{ base: '/auth/board/' }, ['/api/', '/oauth/', '/login/', '/logout/']],
  [{ plugins: [offline({ exclude: [] })] }, []],
])('leaves the usual paths of a backend to the network, unless they are its own: %#', async (config, paths) => {
  expect((await built(config)).read('dist/service-worker.js')).toContain(`excludedPaths = ${JSON.stringify(paths)}`);
});
