/** Which edits of the rules change their fingerprint, and which rules a release cannot keep. */
import { format } from 'oxfmt';
import { describe, expect, test } from 'vitest';
import { FrozenProject } from './frozen-project.ts';
import type { Files } from './project-folder.ts';

const idOf = (files: Files): Promise<string> => new FrozenProject(files).firstId();
const rules = (code: string): Files => ({ 'src/rules.ts': `${code}\nexport const machine = 0;` });

/** Uses most kinds of syntax. */
const sample = String.raw`
import { defineMachine, type Applied } from 'flotilla';
import limits, * as all from './limits.ts';
import words from './words.json' with { type: 'json' };
import type { Card } from './card.ts';
export { most as limit } from './limits.ts';
enum Colour { White = 'white', Red = 0XFF }
class Box<T> { static #count = 1_0n; constructor(private readonly item?: T) {} get size() { return Box.#count; } }
function* each({ a = 1.50, 'b': [b, , ...rest] }: any) {
  outer: for (const x of rest) while (x) if (a && (b && x)) continue outer; else yield x?.y?.[0] ?? /a\/b/ig;
  try { switch (typeof a) { case "number": break; default: throw new Error; } } catch { delete b.c; } finally { a **= 2; }
}
const text = async (card: Card) => ${'`a\n${await (card as Card)!.text}`'};
export const machine = defineMachine({ name: 'sample', initial: [], apply: (s, c): Applied<any, any> => ({
  state: [...s, c], result: [limits, all, words, Colour, Box, each, text, null, true, false, -1, ''] }) });
`;
const sampleFiles = {
  'src/rules.ts': sample,
  'src/limits.ts': 'export const most = 3;\nexport default most;\n',
  'src/words.json': '{ "b": 1, "a": [2] }\n',
  'src/card.ts': 'export interface Card { text: string }\n',
};

test('the fingerprint of a source never changes, because folders and groups store it', async () => {
  const project = new FrozenProject({ ...sampleFiles, 'src/limits.ts': "export { most, default } from 'limits';" });
  project.install('limits', { version: '1.0.0' }, sampleFiles['src/limits.ts']);
  project.write({ 'from.ts': 'export const migrate = (state: unknown) => [state];' });
  const first = await project.freeze();
  const second = await project.freeze({ version: 1002, parents: [first], conversions: 'from.ts' });
  expect([first, second]).toEqual(['1001-28d1845bea', '1002-711f5f7f69']);
});

test('the fingerprint of files that are not UTF-8 never changes either', async () => {
  const project = new FrozenProject();
  project.install('limits', { version: '1.0.0' }, 'export default 3;');
  project.write({
    'src/rules.ts': Buffer.from("'\0'; import most from 'limits'; export const machine = [most, 'é'];", 'latin1'),
    'node_modules/limits/most.wasm': Buffer.from('\0asm\x01\0\0\0\xe9\r\n', 'latin1'),
    'node_modules/limits/names.json': Buffer.from('\uFEFF["é"]', 'utf16le'),
  });
  expect(await project.freeze()).toBe('1001-edf966b3b4');
});

describe('keeps the fingerprint', () => {
  test.each([
    ['with other line endings and a byte order mark', (text: string) => `\uFEFF${text.replaceAll('\n', '\r\n')}`],
    ['with the line endings of old Macs', (text: string) => text.replaceAll('\n', '\r')],
  ])('%s', async (_, save) => {
    const saved = Object.fromEntries(Object.entries(sampleFiles).map(([name, text]) => [name, save(text)]));
    expect(await idOf(saved)).toBe(await idOf(sampleFiles));
  });

  test.each([
    {},
    { printWidth: 30, semi: false, useTabs: true, arrowParens: 'avoid', quoteProps: 'consistent', sortImports: {} },
  ] as const)('after a formatter with %j', async (options) => {
    const formatted: Record<string, string> = {};
    for (const [name, text] of Object.entries(sampleFiles)) formatted[name] = (await format(name, text, options)).code;
    expect(formatted['src/rules.ts']).not.toBe(sample);
    expect(await idOf(formatted)).toBe(await idOf(sampleFiles));
  });

  test.each([
    ['comments', 'let a = 1;', '/** A. */ let a = /* one */ 1; // a'],
    ['types', 'let a = (b) => b;', 'type T = 1; declare const c: T; let a = <U,>(b?: U): U => b! satisfies U as U;'],
    ['braces', 'if (1) void 2;', 'if (1) { void 2; };'],
    [
      'the order of imports',
      "import { a, b } from 'flotilla';",
      "import { b } from 'flotilla'; import { a } from 'flotilla'",
    ],
    ['developmentMode', 'let a = 1;', "import { developmentMode as d } from 'flotilla'; let a = d(1, { hosts: [] });"],
    [
      'a wrapper in a namespace',
      "import * as f from 'flotilla'; 2 * (1 + 1);",
      "import * as f from 'flotilla'; 2 * f.developmentMode(1 + 1);",
    ],
  ])('despite %s', async (_, before, after) => {
    expect(await idOf(rules(after))).toBe(await idOf(rules(before)));
  });

  test('when files are renamed or moved, or only their types change', async () => {
    const moved = new FrozenProject({
      'app/Main.ts': sample.replaceAll('./limits', '../../shared/most').replace('./card', './types'),
      '../shared/most.ts': sampleFiles['src/limits.ts'],
      'app/words.json': '{"b":1,"a":[2]}',
    });
    moved.file = 'app/Main.ts';
    expect(await moved.firstId()).toBe(await idOf(sampleFiles));
  });
});

describe('changes the fingerprint', () => {
  test.each([
    ['let a = 3;', 'let a = 4;'],
    ['let a = 1e999;', 'let a = null;'],
    ['let a = false;', 'let a = true;'],
    ["let a = 'x y';", "let a = 'x  y';"],
    ["let a = '// x';", "let a = '// y';"],
    ['let a = `x\n`;', 'let a = `x\n `;'],
    ['let a = /x/i;', 'let a = /x/;'],
    ['let a = [1, , 2];', 'let a = [1, 2];'],
    ['let a = { x: 1, y: 2 };', 'let a = { y: 2, x: 1 };'],
    ['let a = { a: 1 };', 'let a = { [a]: 1 };'],
    ['let a = a?.b.c;', 'let a = a?.b?.c;'],
    ['let a = a?.b.c;', 'let a = (a?.b).c;'],
    ['let a = (a || a) && a;', 'let a = a || (a && a);'],
    ['let a = 1 - (2 - 3);', 'let a = 1 - 2 - 3;'],
    ['let a = () => a;', 'let a = () => { a };'],
    ['function a() { return 1 }', 'function a() { return\n1 }'],
    ['if (1) { if (2) 3; } else 4;', 'if (1) if (2) 3; else 4;'],
    ['enum A { B, C }', 'enum A { C, B }'],
    ['class A { constructor(b) {} }', 'class A { constructor(public b) {} }'],
    ["import { a as b } from 'flotilla';", "import { b } from 'flotilla';"],
  ])('from %j to %j', async (before, after) => {
    expect(await idOf(rules(after))).not.toBe(await idOf(rules(before)));
  });

  test.each([
    ['src/limits.ts', 'export const most = 4;\nexport default most;\n'],
    ['src/words.json', '{ "a": [2], "b": 1 }'],
  ])('with an edit of %s', async (name, text) => {
    expect(await idOf({ ...sampleFiles, [name]: text })).not.toBe(await idOf(sampleFiles));
  });

  test('when two imports swap their files, also in a cycle', async () => {
    const files = { 'src/a.ts': "import './rules.ts'; export default 1;", 'src/b.ts': 'export default 2;' };
    const straight = await idOf({ ...files, ...rules("import x from './a.ts'; import y from './b.ts';") });
    expect(await idOf({ ...files, ...rules("import x from './b.ts'; import y from './a.ts';") })).not.toBe(straight);
  });

  test('with the order of the parents, and with a conversion', async () => {
    const project = new FrozenProject({ ...rules(''), 'from.ts': 'export const migrate = () => 1;' });
    const left = await project.freeze();
    project.write(rules('1;'));
    const right = await project.freeze();
    const ids = [
      await project.freeze({ version: 1002, parents: [left, right] }),
      await project.freeze({ version: 1002, parents: [right, left] }),
      await project.freeze({ version: 1002, parents: [right, left], conversions: 'from.ts' }),
    ];
    expect(new Set(ids).size).toBe(3);
  });
});

test.each([
  ['`import.meta`', 'const limit = import.meta.env.VITE_LIMIT;'],
  ['`process`', 'const { LIMIT } = process.env;'],
  ['`globalThis`', 'const limit = globalThis.limit;'],
  ['`__LIMIT__`', 'declare const __LIMIT__: number; const limits = { __LIMIT__ };'],
  ['`clamp`', 'const limit = (a: { clamp: 1 }) => clamp(a.clamp);'],
  ['`require`', "const limit = require('./limit.cjs');"],
  ['`import()`', "const limit = await import('./limit.ts');"],
  ['JSX', 'const card = <p />;'],
])('refuses rules that use %s, and names the file', async (input, code) => {
  const files = {
    'src/rules.ts': "import * as other from './other.tsx'; export const machine = other;",
    'src/other.tsx': code.replace(/(?<!declare )const/, 'export const'),
  };
  await expect(idOf(files)).rejects.toThrow(`src/other.tsx is part of the rules and uses ${input}`);
});

test('a file that supplies only types may use anything', async () => {
  const files = {
    ...rules("import type { A } from './page.tsx';"),
    'src/page.tsx': "import './a.css'; <p>{document}</p>;",
  };
  const project = new FrozenProject(files);
  expect(project.has(`releases/${await project.freeze()}/page.tsx`)).toBe(true);
});

test.each([
  ["import './style.css';", 'imports ./style.css, which is no installed package, ES module or JSON file'],
  ["import 'absent';", 'imports absent, which is no installed package'],
  ["import '../node_modules/limits/index.js';", 'Import that package by its own name'],
  ["import '../releases/index.ts';", 'which is generated from the rules'],
  ['<<<<<<< HEAD', 'src/rules.ts has a syntax error'],
])('refuses %s', async (code, message) => {
  const project = new FrozenProject({ ...rules(code), 'src/style.css': '', 'releases/index.ts': '' });
  project.install('limits', { version: '1.0.0' }, '');
  await expect(project.firstId()).rejects.toThrow(message);
});
