/** What `fastStart()` makes of a build. `e2e/fast-start.spec.ts` runs the page. */
import { execFile } from 'node:child_process';
import { cpSync, readdirSync, symlinkSync } from 'node:fs';
import { SourceMap, type SourceMapPayload } from 'node:module';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { build, createLogger, type InlineConfig, type Plugin, type Rolldown } from 'vite';
import { expect, test } from 'vitest';
import { bundleLibrary } from '../../scripts/pack/library.ts';
import { fastStart } from '../../src/vite/index.ts';
import { ProjectFolder } from '../vite/releases/project-folder.ts';

const hint = '//# allFunctionsCalledOnLoad\n';
const outDir = 'test-results/site';
const assetsOf = (project: ProjectFolder): string[] => readdirSync(project.at(`${outDir}/assets`));

function assetOf(project: ProjectFolder, name: string, extension = '.js'): string {
  const file = assetsOf(project).find((each) => each.startsWith(`${name}-`) && each.endsWith(extension));
  return project.read(`${outDir}/assets/${file ?? expect.fail(`the build has no ${name}`)}`);
}

/** Returns the React template with the packed library, because the plugin knows that library's chunks by name. */
async function template(): Promise<ProjectFolder> {
  const project = new ProjectFolder();
  for (const part of ['shared', 'react']) cpSync(`templates/${part}`, project.root, { recursive: true });
  cpSync('templates/shared/package.json', project.at('package.json'));
  symlinkSync(resolve('node_modules'), project.at('../node_modules'), 'junction');
  await bundleLibrary(project.at('node_modules/flotilla/dist/lib'));
  cpSync('package.json', project.at('node_modules/flotilla/package.json'));
  project.write({ 'node_modules/flotilla/dist/lib/sync-status.css': '' });
  return project;
}

const run = ({ root }: ProjectFolder, ...args: string[]): Promise<unknown> =>
  promisify(execFile)(process.execPath, args, { cwd: root, env: { PATH: process.env.PATH } });

test('a change of the view renames only the application’s files, and the packages start with the compile hint', async () => {
  const project = await template();
  const command = [resolve('node_modules/vite/bin/vite.js'), 'build', '--mode', 'test'];
  await run(project, ...command);
  const before = assetsOf(project);
  project.edit('src/View.tsx', 'Friday', 'Saturday');
  project.edit('src/style.css', '38rem', '40rem');
  await run(project, ...command);

  const renamed = assetsOf(project).filter((name) => name.endsWith('.js') && !before.includes(name));
  expect(renamed).toEqual([expect.stringMatching(/^index-/), expect.stringMatching(/^render-/)]);
  expect(assetOf(project, 'index').length + assetOf(project, 'render').length).toBeLessThan(30_000);
  // The group opens without React and the sync status.
  expect(assetOf(project, 'lazy-1-packages')).toContain('react.transitional.element');
  expect(assetOf(project, 'lazy-1-flotilla-1')).toContain('All changes are saved');
  const lazy = ['lazy-1-packages', 'lazy-1-flotilla-1'];
  for (const name of ['packages', 'flotilla-1', 'flotilla-2', 'flotilla-3', 'page-links', ...lazy]) {
    expect(assetOf(project, name).slice(0, hint.length), name).toBe(hint);
  }
});

test('a release is the same without the plugin', { tags: ['full'] }, async () => {
  const project = await template();
  const release = async (): Promise<object> => {
    await run(project, 'node_modules/flotilla/dist/lib/src/node/cli.js', 'release');
    expect(project.ids()).toHaveLength(1);
    return project.snapshot('releases');
  };
  project.remove('tsconfig.json'); // this copy of the library has no types
  const withPlugin = await release();
  project.remove('releases');
  project.edit('vite.config.ts', /fastStart\(.*/, '');
  expect(await release()).toEqual(withPlugin);
});

const page = '<!doctype html><html><head></head><body><script type="module" src="/main.js"></script></body></html>';

async function built(config: InlineConfig): Promise<{ project: ProjectFolder; warnings: string[] }> {
  const main = "import { load } from 'package'; import './own.js'; load();";
  const project = new ProjectFolder({ 'index.html': page, 'a/b.html': page, 'main.js': main, 'own.js': 'alert(1)' });
  project.install('package', {}, "export function load() {\nconsole.log('mapped');\nreturn import('./lazy.js'); }");
  project.write({ 'node_modules/package/lazy.js': "import '/lazy.css'; alert(2);", 'lazy.css': 'p { color: red }' });
  const warnings: string[] = [];
  const customLogger = { ...createLogger('silent'), warnOnce: (message: string) => void warnings.push(message) };
  const plugins = fastStart({ url: '/signaling' });
  await build({
    root: project.root,
    configFile: false,
    logLevel: 'silent',
    customLogger,
    plugins,
    ...config,
    build: { outDir, ...config.build },
  });
  return { project, warnings };
}

const withOutput = (output: Rolldown.OutputOptions): InlineConfig => ({ build: { rolldownOptions: { output } } });

test.each([
  ['/app/', '/app/'],
  ['./', '../'],
  ['https://cdn.example/', 'https://cdn.example/'],
])('the early script follows the base %s', async (base, prefix) => {
  const { project, warnings } = await built({ base, build: { rolldownOptions: { input: 'a/b.html' } } });
  const file = assetsOf(project).find((name) => name.startsWith('early-start'));
  expect(project.read(`${outDir}/a/b.html`)).toContain(`src="${prefix}assets/${String(file)}" data-url="/signaling"`);
  expect(warnings).toEqual([]);
});

test("keeps the project's banner", async () => {
  const { project } = await built(withOutput({ postBanner: '/* ours */' }));
  expect(assetOf(project, 'packages')).toMatch(/^\/\/# allFunctionsCalledOnLoad\n.*\/\* ours \*\//s);
});

/** Takes the files' text where integrity plugins do: in a last hook, or as an extension of Vite's last edit. */
function integrity(place: string, texts: Map<string, string>): Plugin {
  function record(_: unknown, bundle: Rolldown.OutputBundle): void {
    for (const file of Object.values(bundle)) if (file.type === 'chunk') texts.set(file.fileName, file.code);
  }
  if (place === 'hook') return { name: 'integrity', generateBundle: { order: 'post', handler: record } };
  return {
    name: 'integrity',
    configResolved({ plugins }) {
      const plugin = plugins.find(({ name }) => name === 'vite:build-import-analysis');
      const step = plugin?.generateBundle;
      if (plugin === undefined || typeof step !== 'function') return expect.fail('Vite has no such step');
      plugin.generateBundle = async function (...args) {
        await step.apply(this, args);
        record(args[0], args[1]);
      };
    },
  };
}

test.each([
  ['hook', 'before'],
  ['hook', 'after'],
  ['extension', 'before'],
  ['extension', 'after'],
])('integrity hashes stay valid: a %s %s the plugin', async (place, position) => {
  const texts = new Map<string, string>();
  const plugins = [integrity(place, texts), fastStart()];
  const { project } = await built({ plugins: position === 'before' ? plugins : plugins.toReversed() });
  expect(assetOf(project, 'packages').startsWith(`${hint}const __vite__mapDeps`)).toBe(true);
  expect(texts.size).toBeGreaterThan(2);
  for (const [file, text] of texts) expect(project.read(`${outDir}/${file}`), file).toBe(text);
});

test('source maps stay correct', async () => {
  const { project } = await built({ build: { sourcemap: true } });
  const lines = assetOf(project, 'packages').split('\n');
  expect(lines[1]).toContain('const __vite__mapDeps');
  const line = lines.findIndex((text) => text.includes('mapped'));
  const map = new SourceMap(JSON.parse(assetOf(project, 'packages', '.map')) as SourceMapPayload);
  const entry = map.findEntry(line, lines[line]?.indexOf('console.log') ?? 0);
  expect(entry).toMatchObject({ generatedLine: line, originalLine: 1, originalColumn: 0 });
});

test.each<[string, InlineConfig]>([
  // oxlint-disable-next-line typescript/no-deprecated -- projects still have this option
  ['manualChunks', withOutput({ manualChunks: () => null })],
  ['sets `chunkImportMap`', { build: { chunkImportMap: true } }],
  ['`codeSplitting` is off', withOutput({ codeSplitting: false })],
  ['sets `codeSplitting`', withOutput({ codeSplitting: { groups: [{ name: 'own', test: /own\.js/ }] } })],
  ['several entries', { build: { rolldownOptions: { input: ['index.html', 'a/b.html'] } } }],
])('warns, and still connects early: %s', async (reason, config) => {
  const { project, warnings } = await built(config);
  expect(warnings).toContainEqual(expect.stringContaining(reason));
  expect(project.read(`${outDir}/index.html`)).toContain('early-start');
});

test.each([
  [undefined, false],
  ['7.10.0', false],
  ['8.3.9', false],
  ['8.4.0', true],
  ['8.10.0', true],
])('adds package files only in a supported version of Vite: %s', (viteVersion, isAdded) => {
  interface Hook {
    handler: (this: object, argument: object) => object;
  }
  const plugin = fastStart()[1] as unknown as { configResolved: Hook; options: Hook; outputOptions: Hook };
  const warnings: string[] = [];
  plugin.configResolved.handler({ plugins: [], logger: { warnOnce: (message: string) => warnings.push(message) } });
  plugin.options.handler({ input: 'index.html' });
  const output = plugin.outputOptions.handler.call({ meta: { rolldownVersion: '1.0.0', viteVersion } }, {});
  expect('codeSplitting' in output).toBe(isAdded);
  expect(warnings.join().includes('needs Vite 8.4')).toBe(!isAdded);
});

test('adds no script without `url`, and nothing to the build of a server', async () => {
  expect(assetsOf((await built({ plugins: fastStart() })).project).join()).not.toContain('early-start');
  const { project } = await built({ build: { ssr: 'own.js' } });
  expect(readdirSync(project.at(outDir))).toEqual([expect.stringMatching(/^own/)]);
});

test.each([{ url: 'signaling' }, { iceServers: '/ice-servers' }, { server: '/signaling' }])('refuses %j', (options) => {
  expect(() => fastStart(options)).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
});
