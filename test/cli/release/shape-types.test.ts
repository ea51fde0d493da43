/** Which changes of a state's or a command's type need a migration, and how their fields are named. */
import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { shapeTypes } from '../../../toolkit/bin/release/shape-types.ts';
import { ProjectFolder } from '../../vite/releases/project-folder.ts';

const prelude = `
import type { Table } from 'flotilla';
import type { Dropped, Plain, Unfit, Untyped } from './shapes.ts';
type Json = string | number | null | Json[] | { [key: string]: Json };
type Json2 = string | number | null | Json2[] | { [key: string]: Json2 };
interface Tree { text: string; children: Tree[] }
interface Tree2 { text: string; isOpen: boolean; children: Tree2[] }
declare const brand: unique symbol;
declare const brand2: unique symbol;
enum Colour { Red = 'red' }
enum Colour2 { Red = 'red', Blue = 'blue' }
`;

/** The old type, the new type, and the findings. */
const cases: readonly (readonly [string, string, ...string[]])[] = [
  ['{ a: string }', '{ a: string }'],
  ['{ a: string }', '{ a: string | null; b?: number }'],
  ['{ readonly a: readonly Date[] }', '{ a: Date[] }'],
  ['{ a: string & { [brand]: 1 }; b: Colour }', '{ a: string & { [brand2]: 1 }; b: Colour2 }'],
  ['{ a: Json }', '{ a: Json2 }'],
  ["{ op: 'a'; x: 1 }", "{ op: 'a'; x: 1 } | { op: 'b' }"],
  ['{ a: { x: 1[] } }', '{ a: Record<string, 1[]> }'],
  ['number', '{ points: number }', 'unfit state'],
  ['{ a: string }', '{ a: number }', 'unfit state.a'],
  ['{ a?: string }', '{ a: string }', 'unfit state.a'],
  ['{ a: { id: 1 }[] }', '{ a: { id: 1; colour: string }[] }', 'unfit state.a[].colour'],
  ['{ a: { id: 1 } | null }', '{ a: { id: 1; b: 1 } | null }', 'unfit state.a.b'],
  ["{ a: Record<'x', 1[]> }", "{ a: Record<'x' | 'y', 1[]> }", 'unfit state.a.y'],
  ["{ a: Record<'x' | 'y', 1[]> }", "{ a: Record<'x', 1[]> }", 'dropped state.a.y'],
  ['Record<string, { id: 1; colour?: 1 }>', 'Record<string, { id: 1 }>', 'dropped state[].colour'],
  ["{ to: 'x' | 'y' }[]", "{ to: 'x' }[]", "unfit state[].to = 'y'"],
  ["{ op: 'a' } | { op: 'b'; x: 1 }", "{ op: 'a' } | { op: 'c' }", "unfit state.op = 'b'"],
  ["{ op: 'a'; x: 1 } | { op: 'b'; x: 1 }", "{ op: 'a'; x: 1 } | { op: 'b' }", 'dropped state.x'],
  ['{ text: string }', '{ title: string }', 'dropped state.text', 'unfit state.title'],
  [
    '{ a: Table<string, { id: 1 }> }',
    '{ a: Table<number, { b: 1 }> }',
    'dropped state.a[].id',
    'unfit state.a[].b',
    'unfit state.a[key]',
  ],
  ['{ a: [1, 2] }', '{ a: [2, 1] }', 'unfit state'],
  ['Tree', 'Tree2', 'unfit state.isOpen'],
  ['Tree2', 'Tree', 'dropped state.isOpen'],
  ['{ a: any[]; b: unknown }', '{ a: any[]; b: unknown }', 'untyped state.a[]', 'untyped state.b'],
  ['{ a: object }', '{ a: object }', 'untyped state.a'],
];

test('names each field in which two types differ', () => {
  const probes = cases.map(([old, next], i) => {
    const both = `Plain<${old}>, Plain<${next}>, 'state'`;
    const findings = `\`unfit \${Unfit<${both}>}\` | \`dropped \${Dropped<${both}>}\` | \`untyped \${Untyped<Plain<${old}>, 'state'>}\``;
    return `export const p${i}: 0 = '' as \`<<${i} \${'' | ${findings}}>>\`;`;
  });
  const compilerOptions = { strict: true, noEmit: true, noErrorTruncation: true, allowImportingTsExtensions: true };
  const project = new ProjectFolder({
    'node_modules/flotilla/index.d.ts': 'export class Table<K, V> { #private; get(key: K): V; keys(): K[] }',
    'tsconfig.json': JSON.stringify({ compilerOptions }),
    'shapes.ts': shapeTypes,
    'probe.ts': prelude + probes.join('\n'),
  });
  const args = [resolve('node_modules/typescript7/bin/tsc'), '--pretty', 'false'];
  const { stdout } = spawnSync(process.execPath, args, { cwd: project.root, encoding: 'utf8' });

  expect(stdout.match(/error TS\d+/g)).toEqual(cases.map(() => 'error TS2322'));
  const found = cases.map(([old, next], i) => {
    const findings = new Set(stdout.match(new RegExp(`(?<=<<${i} )[^>]+(?=>>)`, 'g')));
    return [old, next, ...[...findings].sort()];
  });
  expect(found).toEqual(cases);
});
