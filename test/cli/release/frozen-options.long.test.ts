/** A release compiles as its working files did. */
import { mkdirSync, symlinkSync } from 'node:fs';
import { expect, test } from 'vitest';
import type * as Vite from 'vite';
import { at } from '../../../scripts/shared/pages.ts';
import { checkClassOptions, importVite } from '../../../src/vite/releases/compiler-options.ts';
import { readRelease } from '../../../src/vite/releases/release.ts';
import { FrozenProject } from '../../vite/releases/frozen-project.ts';
import type { Files } from '../../vite/releases/project-folder.ts';

const rules = 'class Item { note?: string; }\nexport const machine = Object.keys(new Item());';
const tsconfig = (compilerOptions: object, rest: object = {}): string => JSON.stringify({ compilerOptions, ...rest });
const fields = (useDefineForClassFields: boolean, rest?: object): string => tsconfig({ useDefineForClassFields }, rest);

const layouts: Readonly<Record<string, Files>> = {
  'no tsconfig.json': {},
  'an old target': { 'tsconfig.json': tsconfig({ target: 'ES2020' }, { include: ['src'] }) },
  'a new target': { 'tsconfig.json': tsconfig({ target: 'ES2022' }) },
  '`extends`': { 'tsconfig.json': '{ /* shared */ "extends": "./base.json", }', 'base.json': fields(false) },
  '`references`': {
    'tsconfig.json': '{ "files": [], "references": [{ "path": "./node.json" }, { "path": "./app.json" }] }',
    'node.json': fields(true, { include: ['vite.config.ts'] }),
    'app.json': fields(false, { include: ['src'] }),
  },
  'files with different options': {
    'tsconfig.json': fields(true),
    'shared/tsconfig.json': fields(false),
    'shared/item.ts': rules,
    'src/rules.ts': `import { machine as shared } from '../shared/item.ts';\n${rules}\nmachine.push(...shared);`,
  },
  'experimental decorators': {
    'tsconfig.json': tsconfig({ experimentalDecorators: true }),
    'src/rules.ts': `export const machine = [];
      const mark = (_, key) => { machine.push(key); };
      export class Item { @mark method() {} }`,
  },
  'an unused import with an effect': {
    'tsconfig.json': tsconfig({ verbatimModuleSyntax: true }),
    'src/list.ts': 'export const list = [];',
    'src/fill.ts': "import { list } from './list.ts'; export const size = list.push(1);",
    'src/rules.ts': "import { size } from './fill.ts'; import { list } from './list.ts'; export const machine = list;",
  },
};

async function run(project: FrozenProject, file: string): Promise<unknown> {
  const vite = (await importVite(project.root)) as typeof Vite;
  const build = { ssr: file, rolldownOptions: { output: { entryFileNames: 'out.mjs' } } };
  await vite.build({ root: project.root, configFile: false, logLevel: 'silent', build });
  const url = `data:text/javascript;base64,${btoa(project.read('dist/out.mjs'))}`;
  return ((await import(url)) as { machine: unknown }).machine;
}

// Vite caches configurations by their paths, so each state of a project gets a new folder.
function projectOf(files: Files, vite = 'vite'): FrozenProject {
  const project = new FrozenProject({ 'src/rules.ts': rules, ...files });
  mkdirSync(project.at('node_modules'));
  symlinkSync(at(`node_modules/${vite}`), project.at('node_modules/vite'), 'junction');
  return project;
}

test.each(Object.entries(layouts))('keeps the behaviour of a project with %s', async (_, files) => {
  const project = projectOf(files);
  const expected = await run(project, 'src/rules.ts');
  const id = await project.freeze();
  for (const value of [true, false]) {
    const later = projectOf({ ...files, ...project.snapshot('releases'), 'tsconfig.json': fields(value) });
    expect(await run(later, `releases/${id}/rules.ts`)).toEqual(expected);
    expect(await later.check()).toBe(id);
  }
});

test.each([
  { jsx: 'react-jsx', jsxImportSource: 'preact' },
  { jsx: 'react', jsxFactory: 'h', jsxFragmentFactory: 'Fragment' },
])('copies the options of JSX for $jsx', async (compilerOptions) => {
  const project = projectOf({ 'tsconfig.json': tsconfig(compilerOptions), 'src/rules.tsx': rules });
  project.file = 'src/rules.tsx';
  const id = await project.freeze();
  expect(JSON.parse(project.read(`releases/${id}/tsconfig.json`))).toMatchObject({ compilerOptions });
});

test("refuses a build in which the release's options are overridden or deleted", async () => {
  const project = projectOf({ 'tsconfig.json': fields(false) });
  const id = await project.freeze();
  const later = projectOf({ ...project.snapshot('releases'), 'tsconfig.json': fields(true) });
  const refusal = 'was released with "useDefineForClassFields": false';

  const { folder, classOptions } = await readRelease(project.at(`releases/${id}`));
  const config = { root: project.root, tsconfig: later.at('tsconfig.json') };
  await expect(checkClassOptions(config, folder, classOptions)).rejects.toThrow(refusal);
  later.remove(`releases/${id}/tsconfig.json`);
  await expect(later.check()).rejects.toThrow(refusal);
});

test('refuses a version of Vite whose options it cannot measure', async () => {
  const project = projectOf({}, 'vitepress/node_modules/vite');
  await expect(project.freeze()).rejects.toThrow(/Releases need Vite 8.4 or newer, but 5\.\S+ is installed/);
});
