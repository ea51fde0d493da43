/** Code that the rules never reach is neither refused nor a reason for a release, and all other code is both. */
import { describe, expect, test } from 'vitest';
import { checkUnpinnedInput } from '../../../src/vite/releases/unpinned-input.ts';
import { FrozenProject } from './frozen-project.ts';

const shared = 'src/shared.tsx';

function projectWith(code: string, machine = '(state) => [state, limits]'): FrozenProject {
  const project = new FrozenProject({
    'src/rules.ts': `import { limits } from './index.ts'; import * as all from './index.ts';
      export const machine = ${machine};`,
    'src/index.ts': "export * from './shared.tsx'; export * from './index.ts';",
    [shared]: `export const limits = { most: 3 };\n${code}`,
    'src/view.tsx': "import './view.css'; import logo from './logo.svg'; export default () => <img src={logo} />;",
  });
  for (const name of ['uuid', 'zod', '@reduxjs/toolkit', 'react', 'plugin'].filter((it) => code.includes(it))) {
    project.install(name, { version: '1.0.0', sideEffects: name === 'react' || name === 'plugin' }, '');
  }
  return project;
}

test.each([
  'interface Seat { row: number }\nexport default Seat;',
  'export const url = import.meta.env.URL, api = `${url}/api`;',
  'export const state = () => window.innerWidth;',
  "const most = JSON.parse(window.localStorage.getItem('most')); export { most };",
  'export default class { static most = limits.most; width = window.innerWidth }',
  'export enum Tab { First } export const tabs = new Set([Tab.First]);',
  "import { v4 } from 'uuid'; export const newId = () => v4();",
  "import { z } from 'zod'; export const form = z.object({ name: z.string().min(1) });",
  "import { createAsyncThunk } from '@reduxjs/toolkit'; export const load = createAsyncThunk('a', () => window.a);",
  "import React from 'react'; const C = React.createContext(limits); export function App() { return <C />; }",
  "export { default as View } from './view.tsx'; export const open = () => import('./view.tsx');",
])('needs no release for %s, and can release it', async (code) => {
  const project = projectWith(code, '(state) => [state, all.limits.most]');
  const added = project.read(shared);
  project.edit(shared, code, '');
  const first = await project.freeze();
  project.write({ [shared]: added });
  expect(await project.check()).toBe(first);
  project.edit(shared, '3', '4');
  await expect(project.check()).rejects.toThrow('have changed');
  const second = await project.freeze({ version: 1002, parents: [first] });
  expect(await project.check()).toBe(second);
  expect(project.read(`releases/${second}/shared.tsx`)).not.toMatch(/import[.(]|<C|localStorage/);
});

test.each([
  ['limits.most = 7;', undefined],
  ['export function configure() { limits.most = 7; }', undefined],
  ['const unused = Object.assign(limits, { most: 7 });', undefined],
  ['class Unused { static { Object.assign(limits, { most: 7 }); } }', undefined],
  ['const mark = () => 7; class Unused { method(@mark a) {} }', undefined],
  ['const a = { get b() { Object.assign(limits, { most: 7 }); } }; const { b } = a;', undefined],
  ['const String = () => 7; const unused = String();', undefined],
  ['export const ids = [1].values(); const unused = [...ids, 7];', 'all.ids'],
  ['export const a = 7;', '(name) => all[name]'],
  ['export const a = 7; export function b() { return this.a; }', '() => all.b()'],
  ["const a = 7; export const b = () => eval('a');", 'all.b'],
  ['const a = 7; export function b(c = a) { var a; }', 'all.b'],
  ['const a = 7; export function b() { { const a = 1; } return a; }', 'all.b'],
  ['export var a = 1; var a = 7;', 'all.a'],
])('counts %s as reached', async (code, machine) => {
  const project = projectWith(code, machine);
  await project.freeze();
  project.edit(shared, '7', '8');
  await expect(project.check()).rejects.toThrow('have changed');
  project.edit(shared, '8', 'window.most');
  await expect(project.check()).rejects.toThrow('uses `window`');
});

test('accepts a default export of a type in a namespace, and refuses a reached asset', async () => {
  const project = projectWith("export * as seat from './seat.ts';", 'all');
  project.write({ 'src/seat.ts': 'type Seat = number; export default Seat;' });
  expect(await project.freeze()).toBe(await project.check());
  project.write({ 'src/seat.ts': "export { default } from './seat.svg';" });
  await expect(project.check()).rejects.toThrow('imports ./seat.svg, which is no installed package');
});

test('needs a release when TypeScript drops an import with side effects', async () => {
  const project = projectWith("import { a } from 'plugin'; export const unused = () => a;");
  await project.freeze();
  project.edit(shared, '=> a', '=> 0');
  await expect(project.check()).rejects.toThrow('have changed');
});

test.each([
  ['uuid', 'limits', /^1001-/],
  ['uuid', 'all.use', /needs uuid@1.0.0/],
  ['plugin', 'limits', /needs plugin@1.0.0/],
])('after an update of %s, rules that use %s give %s', async (name, machine, expected) => {
  const project = projectWith(`import { a } from '${name}'; export const use = () => a;`, machine);
  await project.freeze();
  project.install(name, { version: '2.0.0', sideEffects: name === 'plugin' }, '');
  expect(await project.check().catch(String)).toMatch(expected);
});

describe('a migration that imports unused code of a release', () => {
  async function migrateWith(code: string): Promise<FrozenProject> {
    const project = projectWith(code);
    const id = await project.freeze();
    project.write({ 'from.ts': `export { old as migrate } from './releases/${id}/index.ts';` });
    await project.freeze({ version: 1002, parents: [id], conversions: 'from.ts' });
    return project;
  }

  test('is refused if that code has outside input', async () => {
    await expect(migrateWith('export const old = () => window.a;')).rejects.toThrow('uses `window`');
    await expect(migrateWith('export const old = window.a;')).rejects.toThrow('uses code of the page');
  });

  test('keeps the packages of that code', async () => {
    const project = await migrateWith("import { v5 } from 'uuid'; export const old = () => v5();");
    project.install('uuid', { version: '2.0.0', sideEffects: false }, '');
    await expect(project.check()).rejects.toThrow('needs uuid@1.0.0');
  });
});

describe('a new release', () => {
  const verdictOf = (project: FrozenProject, isPinned: boolean, drafts: string[] = []): Promise<string> =>
    checkUnpinnedInput(project.working(), drafts, { pinned: isPinned, region: 'group' }).then(() => 'accepted', String);

  test.each([
    ['() => Date.now()', 'Remove `pinned: false`', 'accepted'],
    ['() => new Date()', 'Remove `pinned: false`', 'accepted'],
    ['(random = Math.random) => random()', 'Remove `pinned: false`', 'accepted'],
    ['() => performance.now()', 'Remove `pinned: false`', 'accepted'],
    ['{ initial: Date.now() }', 'while it loads', 'while it loads'],
    ['() => crypto.randomUUID()', 'does not cover', 'does not cover'],
    ['(performance) => new Date(performance.now)', 'accepted', 'accepted'],
    ['limits.default(() => crypto.randomUUID())', 'accepted', 'accepted'],
  ])('judges %s without and with `pinned`', async (machine, unpinned, pinned) => {
    const project = projectWith('export const newId = () => crypto.randomUUID();', machine);
    expect(await verdictOf(project, false)).toContain(unpinned);
    expect(await verdictOf(project, true)).toContain(pinned);
  });

  test.each([
    ['migrate', 'uses `crypto.randomUUID`'],
    ['migrateCommand', 'accepted'],
  ])('judges randomness in %s', async (name, verdict) => {
    const project = projectWith('');
    project.write({ 'from.ts': `export const ${name} = () => crypto.randomUUID();` });
    expect(await verdictOf(project, true, [project.at('from.ts')])).toContain(verdict);
  });
});
