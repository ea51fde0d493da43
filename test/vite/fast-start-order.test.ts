/** Builds random pages with and without `fastStart()`, runs both, and compares what ran, and the stylesheets. */
import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { promisify } from 'node:util';
import { build, createLogger, type InlineConfig, type Plugin } from 'vite';
import { expect, test } from 'vitest';
import { fastStart } from '../../src/vite/index.ts';
import { ProjectFolder } from './releases/project-folder.ts';

type Files = Record<string, string>;

function randomOf(seed: number): (below: number) => number {
  let state = Math.imul(seed, 0x9e3779b1) >>> 0;
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

/** The first modules are the application's. A module imports later ones, except in a cycle. */
function randomPage(seed: number): Files {
  const random = randomOf(seed);
  const own = 3 + random(4);
  const count = own + 4 + random(6);
  const hasAwait = random(5) === 0;
  const hasCycles = random(4) === 0;
  const isCommonJs = Array.from({ length: count }, (_, index) => index >= own && random(3) === 0);
  const pathOf = (index: number): string =>
    index < own ? `m${index}.js` : `node_modules/p${index}/index.${isCommonJs[index] ? 'cjs' : 'js'}`;
  const files: Files = {};
  for (let index = 0; index < count; index++) {
    const root = index < own ? './' : '../../';
    const lines: string[] = [];
    const values: string[] = [];
    for (let edge = (index === 0 ? 4 : 0) + random(index < own ? 5 : 3); edge > 0; edge--) {
      const isCycle = hasCycles && random(5) === 0;
      const first = isCycle ? (index < own ? 1 : own) : index + 1;
      const target = first + random(count - first);
      if (target >= count || target === index) continue;
      const path = `'${root}${pathOf(target)}'`;
      const form = random(6);
      if (isCommonJs[index]) {
        if (isCommonJs[target] || (!hasAwait && form === 0)) {
          lines.push(form < 4 ? `require(${path});` : `exports.later = () => require(${path});`);
        }
      } else if (form === 0) {
        // Most lazy modules are lazy only, and share the others with the entry.
        const file = `lazy${index}-${edge}`;
        const where = index < own ? '' : `node_modules/p${index}/`;
        files[`${where}${file}.js`] = `import { f } from ${path}; import './${file}.css'; log('${file}'); f();`;
        files[`${where}${file}.css`] = `b { order: ${100 * edge + index} }`;
        lines.push(`lazy.set('${file}', () => import(${random(6) === 0 ? path : `'./${file}.js'`}));`);
      } else if (form < 3) {
        lines.push(`import ${path};`);
      } else {
        lines.push(`import { f as f${edge} } from ${path};`);
        if (form < 5) values.push(`() => f${edge}()`);
      }
    }
    if (!isCommonJs[index] && random(3) === 0) {
      const kind = random(8);
      const file = `s${index}${kind === 0 ? '.module' : ''}.css`;
      files[index < own ? file : `node_modules/p${index}/${file}`] = `b { order: ${index} } .s${index} { top: 0 }`;
      const address = `'./${file}${kind > 5 ? '?vue&type=style&index=0&lang.css' : ''}'`;
      lines.splice(
        random(lines.length + 1),
        0,
        kind === 0 ? `import s from ${address}; log(typeof s);` : `import ${address};`,
      );
    }
    lines.push(`log(${index}); uses.push(${values.join()});`);
    if (hasAwait && !isCommonJs[index] && random(4) === 0) lines.push(`await 0; log('after ${index}');`);
    lines.push(isCommonJs[index] ? `exports.f = () => log('f${index}');` : `export function f() { log('f${index}'); }`);
    files[pathOf(index)] = lines.join('\n');
    if (index >= own) files[`node_modules/p${index}/package.json`] = JSON.stringify({ sideEffects: random(4) > 0 });
  }
  return files;
}

/** Runs the entry, and then each lazy import in turn. Vite's preloading finds every link already in the page. */
const runner = `
  const ran = [];
  const document = { createElement: () => ({ relList: { supports: () => true }, removeEventListener() {},
    addEventListener: (name, call) => name === 'load' && setImmediate(call, {}) }),
    getElementsByTagName: () => [], querySelector: () => null, head: { appendChild() {} } };
  Object.assign(globalThis, { document, window: globalThis, dispatchEvent() {}, lazy: new Map(), uses: [], log: (entry) => ran.push(entry) });
  try {
    await import(process.argv[2]);
    for (const [name, load] of lazy) { ran.push('lazy ' + name); await load(); }
    for (const use of uses) use();
  } catch (error) { ran.push(error.name); }
  console.log(ran.join());`;

const page = '<!doctype html><html><head></head><body><script type="module" src="/m0.js"></script></body></html>';

async function observe(project: ProjectFolder, config: InlineConfig): Promise<{ seen: object; notes: string }> {
  const warnings: string[] = [];
  const customLogger = { ...createLogger('silent'), warnOnce: (message: string) => void warnings.push(message) };
  await build({ root: project.root, configFile: false, logLevel: 'silent', customLogger, ...config });
  const html = project.read('dist/index.html');
  const styles = [...html.matchAll(/href="([^"]+\.css)"/g)].map(([, file]) => project.read(`dist${file}`));
  const entry = `./dist${/<script type="module"[^>]* src="([^"]+)"/.exec(html)?.[1]}`;
  const { stdout } = await promisify(execFile)(process.execPath, ['run.mjs', entry], { cwd: project.root });
  return {
    seen: { ran: stdout, styles },
    notes: [html, ...readdirSync(project.at('dist/assets')), ...warnings].join('\n'),
  };
}

/** Expects the same page with and without the plugin. Returns the HTML, files and warnings of the build with it. */
async function compare(files: Files, options: InlineConfig['build'] = {}): Promise<string> {
  const project = new ProjectFolder({ 'index.html': page, 'run.mjs': runner });
  project.write({ 'public/package.json': '{"type":"module"}', ...files });
  const without = await observe(project, { build: options });
  const { seen, notes } = await observe(project, { build: options, plugins: fastStart() });
  expect(seen, JSON.stringify(files, null, 1)).toEqual(without.seen);
  return notes;
}

const seeds = (first: number, length: number): number[] => Array.from({ length }, (_, index) => first + index);

const logging = (name: string): string => `log('${name}');`;
const exporting = (name: string): string => `export const ${name} = () => log('${name} called');`;

test('packages get files of their own, and still run between the modules of the application', async () => {
  const notes = await compare({
    'm0.js': "import './first.js'; import 'old'; import './own.css'; import 'new'; log('main');",
    'first.js': logging('first'),
    'own.css': 'b { order: 1 }',
    'node_modules/old/index.js': `module.exports = 1; ${logging('old')}`,
    'node_modules/new/index.js': `import './new.css'; ${logging('new')} export {};`,
    'node_modules/new/new.css': 'b { order: 2 }',
  });
  expect(notes).toMatch(/assets\/app-.*assets\/packages-2-/s);
  expect(notes).not.toContain('fastStart()');
});

test.each<[string, Files]>([
  ['top-level `await`', { 'own.js': "await 0; log('own');" }],
  ['both statically and with `import()`', { 'own.js': "lazy.set('new', () => import('new'));" }],
  ['both imported and required', { 'own.js': "module.exports = () => require('new');" }],
])('says why packages stay with the entry: %s', async (reason, files) => {
  const notes = await compare({
    'm0.js': "import './own.js'; import 'new';",
    'node_modules/new/index.js': `${logging('new')} export {};`,
    ...files,
  });
  expect(notes).toContain(reason);
});

test('a module that Vite runs early, because lazy code shares it, runs as early with package files', async () => {
  const notes = await compare({
    'm0.js': `import './first.js'; import { base } from 'base'; import { outer } from 'outer'; base(); outer();
      lazy.set('a', () => import('./a.js')); lazy.set('b', () => import('./b.js'));`,
    'first.js': `import './first.css'; ${logging('first')}`,
    'first.css': 'b { order: 1 }',
    'a.js': "import { inner } from 'inner'; inner();",
    'b.js': "import { outer } from 'outer'; outer();",
    'node_modules/outer/index.js': "import { inner } from 'inner'; export const outer = () => inner();",
    'node_modules/inner/index.js': `import 'base'; import './inner.css'; ${logging('inner')} ${exporting('inner')}`,
    'node_modules/inner/inner.css': 'b { order: 2 }',
    'node_modules/base/package.json': '{"sideEffects":false}',
    'node_modules/base/index.js': exporting('base'),
  });
  expect(notes).toContain('assets/packages-2-');
  expect(notes).not.toContain('fastStart()');
});

/** Only lazy code uses `shared`. The entry still imports its file, where Rolldown puts the helper that `old` needs. */
const withUnusedImport = (lazyImport: string): Files => ({
  'm0.js': `import 'shared'; import old from 'old'; log(old);
    lazy.set('a', () => import('./a.js')); lazy.set('b', () => import('./b.js'));`,
  'a.js': `${lazyImport} import { shared } from 'shared'; shared();`,
  'b.js': `${lazyImport} import { shared } from 'shared'; shared();`,
  'node_modules/old/index.js': `module.exports = 1; ${logging('old')}`,
  'node_modules/shared/package.json': '{"sideEffects":false}',
  'node_modules/shared/index.js': `import value from './value.cjs'; log(value); ${exporting('shared')}`,
  'node_modules/shared/lazy.js': `${logging('lazy only')} ${exporting('more')}`,
  'node_modules/shared/value.cjs': 'module.exports = 2;',
});

test('an unused import that Vite loads at once is also loaded at once with package files', async () => {
  expect(await compare(withUnusedImport(''))).not.toContain('fastStart()');
});

test('lazy code beside an unused import runs when it does without the plugin', async () => {
  await compare(withUnusedImport("import { more } from 'shared/lazy.js'; more();"));
});

test('a CommonJS package in its own file runs at its turn, although tree shaking drops an import of it', async () => {
  const notes = await compare({
    'm0.js': "import old from 'old'; import './unused.js'; import 'new'; import './own.js'; log(old);",
    'unused.js': `import 'old'; ${logging('unused')}`,
    'own.js': logging('own'),
    'node_modules/old/package.json': '{"sideEffects":false}',
    'node_modules/old/index.js': `module.exports = 1; ${logging('old')}`,
    'node_modules/new/index.js': `${logging('new')} export {};`,
  });
  expect(notes).toContain('assets/packages-');
});

test('a CommonJS package that Vite runs after a later module, as React with React Router, gets a file', async () => {
  const notes = await compare({
    'm0.js': "import old from 'old'; import { plain, bound } from 'router'; log(old); plain(); bound();",
    'node_modules/old/index.js': `module.exports = 1; ${logging('old')}`,
    'node_modules/router/package.json': '{"sideEffects":false}',
    'node_modules/router/index.js': "export { plain } from './plain.js'; export { bound } from './bound.js';",
    'node_modules/router/plain.js': `${logging('plain')} ${exporting('plain')}`,
    'node_modules/router/bound.js': `import old from 'old'; log(old); ${exporting('bound')}`,
  });
  expect(notes).toContain('assets/packages-');
  expect(notes).not.toContain('fastStart()');
});

test('a page with an asset, and with a package that lazy code shares, gets package files', async () => {
  const notes = await compare(
    {
      'm0.js': "import 'new'; import icon from './icon.svg'; log(icon); lazy.set('a', () => import('./a.js'));",
      'a.js': `import 'new'; ${logging('a')}`,
      'icon.svg': '<svg/>',
      'node_modules/new/index.js': `${logging('new')} export {};`,
    },
    { assetsInlineLimit: 0 },
  );
  expect(notes).toContain('assets/packages-');
  expect(notes).not.toContain('fastStart()');
});

test('packages stay with the entry if a plugin cannot resolve an import twice', async () => {
  let count = 0;
  const numbering = {
    name: 'numbering',
    resolveId: (id: string) => (id === 'numbered' ? `\0numbered-${count++}` : null),
    load: (id: string) => (id.startsWith('\0numbered') ? logging('numbered') : null),
  };
  const files = { 'm0.js': "import 'numbered'; import 'new';", 'node_modules/new/index.js': logging('new') };
  expect(await compare(files, { rolldownOptions: { plugins: [numbering] } })).toContain('a trial build has failed');
});

test.each(['strict', 'exports-only'] as const)('a build that keeps its exports gets no parts: %s', async (value) => {
  const rolldownOptions = { preserveEntrySignatures: value };
  expect(await compare(randomPage(1), { rolldownOptions })).toContain('`preserveEntrySignatures`');
});

test("the project's groups keep their order", async () => {
  const output = { codeSplitting: { groups: [{ name: 'own', test: /m[12]\.js/ }] } };
  expect(await compare(randomPage(1), { rolldownOptions: { output } })).toContain('sets `codeSplitting`');
});

test.each(seeds(1, 8))('a random page runs as it does without the plugin: seed %i', async (seed) => {
  await compare(randomPage(seed), { cssCodeSplit: seed % 2 === 0 });
});

test.each([...seeds(9, 150), 168, 169, 197, 205, 284, 318, 948, 1129, 3286])(
  'more random pages: seed %i',
  { tags: ['full'] },
  async (seed) => {
    await compare(randomPage(seed), { cssCodeSplit: seed % 2 === 0 });
  },
);

/** A view with lazy imports of its own is seldom cut. */
const withoutLazyImports = (files: Files): Files =>
  Object.fromEntries(Object.entries(files).map(([name, code]) => [name, code.replaceAll(/^lazy\.set.*$/gm, '')]));

/** Makes a page the lazy view of another one, which imports it at once. */
function asLazyView(files: Files): Files {
  const main = "import 'first'; log('main'); const view = import('./m0.js'); lazy.set('view', () => view);";
  const first = { 'node_modules/first/index.js': `${logging('first')} export {};` };
  return { ...files, ...first, 'index.html': page.replace('m0', 'main'), 'main.js': main };
}

test('the packages of a view that the page imports at once get files of their own, and run at their turn', async () => {
  const view = {
    'm0.js': "import 'old'; import './own.js'; import 'new'; log('view');",
    'own.js': logging('own'),
    'node_modules/old/index.js': `module.exports = 1; ${logging('old')}`,
    'node_modules/new/index.js': `${logging('new')} export {};`,
  };
  const notes = await compare(asLazyView(view));
  expect(notes).toMatch(/lazy-1-app-.*lazy-1-packages-2-/s);
  expect(notes).not.toContain('fastStart()');
});

async function compareViews(seed: number): Promise<void> {
  const files = randomPage(seed);
  for (const view of [files, withoutLazyImports(files)])
    await compare(asLazyView(view), { cssCodeSplit: seed % 2 === 0 });
}

test.each([1, 2, 21, 62, 392, 581, 1179])(
  'a random lazy view runs as it does without the plugin: seed %i',
  compareViews,
);

test.each(seeds(63, 60))('more random lazy views: seed %i', { tags: ['full'] }, compareViews);

const requiresEsModule = (seed: number): boolean =>
  Object.values(randomPage(seed)).some((code) => /^require\('.*\.js'\)/m.test(code));

test.each(seeds(400, 1000).filter(requiresEsModule))(
  'a random lazy view that requires an ES module: seed %i',
  { tags: ['full'] },
  async (seed) => {
    await compare(asLazyView(randomPage(seed)), { cssCodeSplit: seed % 2 === 0 });
  },
);

test('a build with two pages runs as it does without the plugin', async () => {
  const second = { 'second.html': page.replace('m0', 'second'), 'second.js': logging('second') };
  const rolldownOptions = { input: ['index.html', 'second.html'] };
  expect(await compare({ ...randomPage(21), ...second }, { rolldownOptions })).toContain('several entries');
});

const addingEntry: Plugin = {
  name: 'adding an entry',
  buildStart() {
    this.emitFile({ type: 'chunk', id: '/second.js' });
  },
};

test.each([logging('second'), "import './m2.js'; import './m1.js';"])(
  'a page runs as it does without the plugin if another plugin adds the entry %s',
  async (second) => {
    const files = { ...randomPage(21), 'second.js': second };
    expect(await compare(files, { rolldownOptions: { plugins: [addingEntry] } })).toContain('a plugin adds the entry');
  },
);

test('a build whose only entry comes from another plugin runs as it does without the plugin', async () => {
  const addingPage: Plugin = {
    name: 'adding the page',
    options: (options) => ({ ...options, input: [] }),
    buildStart() {
      this.emitFile({ type: 'chunk', id: '/index.html' });
    },
  };
  expect(await compare(randomPage(21), { rolldownOptions: { plugins: [addingPage] } })).toContain(
    'no entry of its own',
  );
});
