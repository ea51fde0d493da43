/** Which releases let a page open without the portable `Math`. */
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { usesOnlyExactMath } from '../../../src/vite/releases/exact-math.ts';
import { readHistory } from '../../../src/vite/releases/history.ts';
import { FrozenProject } from './frozen-project.ts';

const rulesWith = (body: string, head = ''): string => `${head}\nexport const machine = (it) => { ${body} };`;

const isExact = async (project: FrozenProject): Promise<boolean> =>
  usesOnlyExactMath((await readHistory(project.at('releases'))).releases);

async function released(rules: string, helpers = ''): Promise<FrozenProject> {
  const project = new FrozenProject({ 'src/rules.ts': rules, 'src/helpers.ts': helpers });
  await project.freeze();
  return project;
}

test.each([
  'return Math.max(Math.floor(Math.random() * Math.PI), Math.sqrt(it ** 2));',
  'return it.map(({ id, top = 0 }, [self]) => ({ id, top, self, window: it.Math.sin }));',
  'const parent = new Map(Object.entries(it)); return JSON.stringify([parent, new Date()]);',
  'class Shape { constructor() { this.sides = 3; } } return new Shape();',
])('accepts %s', async (body) => {
  expect(await isExact(await released(rulesWith(body)))).toBe(true);
});

test.each([
  'return Math.sin(it);',
  'return Math?.pow(it, 2);',
  "return Math['log'](it);",
  'return Math[it](1);',
  'const { floor } = Math; return floor(it);',
  'const alias = Math; return alias.cos(it);',
  'return Math.valueOf().sin(it);',
  'Math.max = it; return Math.max(1);',
  'return [({ globalThis }) => globalThis, globalThis.Math];',
  'return ((first = Math.tan(1)) => first)();',
  'return eval(it);',
  'return new Function(it)();',
  'return (() => {}).constructor(it)();',
  'const { constructor: Make } = () => {}; return Make(it)();',
  'return Temporal.Duration.from(it).total("days");',
  'return navigator.helper(it);',
])('doubts %s', async (body) => {
  expect(await isExact(await released(rulesWith(body)))).toBe(false);
});

test('follows imports, but only to the code that the rules reach', async () => {
  const helpers = 'export const wave = (x) => Math.sin(x);\nexport const half = (x) => x / 2;';
  const using = (name: string): Promise<FrozenProject> =>
    released(rulesWith(`return ${name}(it);`, `import { ${name} } from './helpers.ts';`), helpers);
  expect(await isExact(await using('half'))).toBe(true);
  expect(await isExact(await using('wave'))).toBe(false);
});

test('counts an earlier release, whose commands the page may replay', async () => {
  const project = await released(rulesWith('return Math.exp(it);'));
  project.write({ 'src/rules.ts': rulesWith('return it;') });
  await project.freeze({ version: 1002, parents: project.ids() });
  expect(await isExact(project)).toBe(false);
});

test.each([
  ['(it) => it', true],
  ['(it) => Math.log2(it)', false],
  ['(it) => wave(it)', false],
])('counts the migration %s, also where it calls unused code of a release', async (migrate, expected) => {
  const project = await released(rulesWith('return it;', 'export const wave = (x) => Math.sin(x);'));
  const parents = project.ids();
  const conversions = 'releases/next/from.ts';
  project.write({
    [conversions]: `import { wave } from '../${parents.join()}/rules.ts';\nexport const migrate = ${migrate};`,
  });
  await project.freeze({ version: 1002, parents, conversions });
  expect(await isExact(project)).toBe(expected);
});

test('doubts a package that is not reviewed, even under the name and version of one that is', async () => {
  const project = new FrozenProject({ 'src/rules.ts': rulesWith('return z(it);', "import { z } from 'zod';") });
  project.install('zod', { version: '4.7.4' }, 'export const z = (x) => Math.sin(x);');
  await project.freeze();
  expect(await isExact(project)).toBe(false);
});

test("accepts the templates' rules, with their version of Zod", async () => {
  const read = (path: string): string => readFileSync(path, 'utf8');
  const { version } = JSON.parse(read('node_modules/zod/package.json')) as { readonly version: string };
  expect(JSON.parse(read('templates/shared/package.json'))).toMatchObject({ dependencies: { zod: version } });
  const project = new FrozenProject({ 'src/rules.ts': read('templates/shared/src/rules.ts') });
  mkdirSync(project.at('node_modules'));
  symlinkSync(resolve('node_modules/zod'), project.at('node_modules/zod'), 'junction');
  await project.freeze();
  expect(await isExact(project)).toBe(true);
});
