import { describe, expect, test } from 'vitest';
import { findBreaks } from '../../scripts/api/breaks.ts';
import { type Declarations, programOf } from '../../scripts/api/declarations.ts';
import { listedNames } from '../../scripts/api/listed-names.ts';

const options = 'export interface Options { readonly timeoutMs?: number }';
const open = 'export declare function open(options: Options): void;';
const code = 'export declare class Failure extends Error { readonly code: Code }';
const symbols = 'export declare const yes: unique symbol, no: unique symbol, answer: (value: typeof yes) => void;';
const heirs = `export interface First extends Options {} export type Second = Partial<Options> & { id: string };
  export declare function open(first: First, second: Second): void;`;
const overloads = `export interface Status { a: 1; b: 1; c: 1 }
  export declare function use(): Status; export declare function use(): string;`;
const holders = `export type Reason = 'a' | 'b' | 'c' | 'd'; export interface Box { current: Reason }
  export declare function hold(): Box | { other: 1 };`;
const events = "export declare function next(): { kind: 'join'; id: string } | { kind: 'leave' };";

/** Columns: the change, the released declarations, the current declarations, and the expected breaking changes. */
const cases: readonly (readonly [change: string, before: string, now: string, missed: readonly string[]])[] = [
  ['a unique symbol is unchanged', symbols, symbols, []],
  [
    'a parameter takes another unique symbol',
    symbols,
    symbols.replace('typeof yes', 'typeof no'),
    ['flotilla: yes was typeof yes, and is typeof no'],
  ],
  ['an export is removed', `${options} ${open}`, options, ['flotilla: open is gone']],
  [
    'a class export becomes type-only',
    'export declare class Table { size: number }',
    'declare class Table { size: number } export type { Table };',
    ['flotilla: Table is gone'],
  ],
  [
    'an option is renamed',
    `${options} ${open}`,
    `${options.replace('timeoutMs', 'timeoutInMs')} ${open}`,
    ['flotilla: Options.timeoutMs is gone'],
  ],
  [
    'an option that other types inherit is removed',
    `${options} ${heirs}`,
    `export interface Options {} ${heirs}`,
    ['flotilla: Options.timeoutMs is gone'],
  ],
  [
    'the result of one overload loses two keys',
    overloads,
    overloads.replace('a: 1; b: 1;', ''),
    ['flotilla: Status was Status, and is string', 'flotilla: Status.a is gone', 'flotilla: Status.b is gone'],
  ],
  [
    'an option became required',
    `${options} ${open}`,
    `${options.replace('?', '')} ${open}`,
    ['flotilla: Options.timeoutMs is required now'],
  ],
  [
    'a new option is required',
    `${options} ${open}`,
    `${options.replace('}', '; readonly name: string }')} ${open}`,
    ['flotilla: Options.name is new and required'],
  ],
  [
    'an option no longer accepts a type',
    `${options} ${open}`,
    `${options.replace('number', "'short' | 'long'")} ${open}`,
    ['flotilla: Options.timeoutMs: number is gone'],
  ],
  ['an option accepts more types', `${options} ${open}`, `${options.replace('number', 'number | string')} ${open}`, []],
  ['an option is new', `${options} ${open}`, `${options.replace('}', '; readonly name?: string }')} ${open}`, []],
  [
    'a parameter is new and required',
    `${options} ${open}`,
    `${options} ${open.replace(')', ', name: string)')}`,
    ['flotilla: open() now requires name'],
  ],
  [
    'one member of a union loses two strings',
    holders,
    holders.replace(" | 'b' | 'c'", ''),
    ['flotilla: Box.current is gone', 'flotilla: Reason: "b" is gone', 'flotilla: Reason: "c" is gone'],
  ],
  [
    'an error code is removed',
    `export type Code = 'BUSY' | 'CLOSED'; ${code}`,
    `export type Code = 'CLOSED'; ${code}`,
    ['flotilla: Code: "BUSY" is gone'],
  ],
  ['an error code is new', `export type Code = 'BUSY'; ${code}`, `export type Code = 'BUSY' | 'CLOSED'; ${code}`, []],
  [
    'an event is removed',
    events,
    events.replace("| { kind: 'leave' }", ''),
    ['flotilla: next(): { kind: "leave"; } is gone'],
  ],
  [
    'a field becomes read-only',
    'export declare class Run { end: number }',
    'export declare class Run { get end(): number }',
    ['flotilla: Run.end is read-only now'],
  ],
  ['a result has a new key', events, events.replace('id: string', 'id: string; at: number'), []],
  ['an event is new', events, events.replace('| {', "| { kind: 'stay' } | {"), []],
  ['a field of an event is removed', events, events.replace('id: string', ''), ['flotilla: next().id is gone']],
  [
    'a result becomes nullable',
    'export declare function read(): string;',
    'export declare function read(): string | null;',
    ['flotilla: read() may now be null'],
  ],
  [
    'a listener loses a parameter',
    'export declare function on(listener: (id: string) => void): void;',
    'export declare function on(listener: () => void): void;',
    ['flotilla: on(listener)() lost its parameter id'],
  ],
  [
    'a class of the library has a new member',
    'export declare class Member { #private; id: string } export declare function remove(member: Member): void;',
    'export declare class Member { #private; id: string; age: number } export declare function remove(member: Member): void;',
    [],
  ],
  [
    'an abstract class has a new method, which subclasses inherit',
    'export declare abstract class Base { #private } export declare function use(base: Base): void;',
    'export declare abstract class Base { #private; run(): void } export declare function use(base: Base): void;',
    [],
  ],
  [
    'an abstract class has a new abstract method',
    'export declare abstract class Base { #private } export declare function use(base: Base): void;',
    'export declare abstract class Base { #private; abstract run(): void } export declare function use(base: Base): void;',
    ['flotilla: Base.run is new and required'],
  ],
  [
    'a class without private fields, which an object literal can replace, has a new method',
    'export declare class Base { id: string } export declare function use(base: Base): void;',
    'export declare class Base { id: string; run(): void } export declare function use(base: Base): void;',
    ['flotilla: Base.run is new and required'],
  ],
  [
    'an error class has a new field',
    'export declare class Failure extends Error { id: string } export declare function end(failure: Failure): void;',
    'export declare class Failure extends Error { id: string; age: number } export declare function end(failure: Failure): void;',
    [],
  ],
  [
    'type parameters are renamed',
    'export interface Store<State> { read(): State; next?: Store<State[]> }',
    'export interface Store<Value> { read(): Value; next?: Store<Value[]> }',
    [],
  ],
];

const declare = (name: string, text: string): Declarations => ({
  name,
  entries: { flotilla: 'index.d.ts' },
  files: { 'index.d.ts': text },
  commands: [],
});

const pairs = cases.map(([, before, now], at) => [declare(`${at}-before`, before), declare(`${at}-now`, now)] as const);
const program = programOf(pairs.flat());

test.each(cases.map(([change, , , missed], at) => ({ change, missed, at })))(
  'reports exactly the breaking changes, if any, when $change',
  ({ missed, at }) => {
    const [before, now] = pairs[at] ?? [];
    expect(before && now && findBreaks(program, before, now).map(({ text }) => text)).toEqual(missed);
  },
);

test('reports a removed command-line option as a breaking change', () => {
  const [both] = pairs[0] ?? [];
  const commands = ['flotilla inspect', 'flotilla inspect --json'];
  const missed = both && findBreaks(program, { ...both, commands }, { ...both, commands: commands.slice(0, 1) });
  expect(missed).toEqual([{ names: ['flotilla inspect --json'], text: 'flotilla inspect --json is gone' }]);
});

test('reports a removed entry point as one breaking change', () => {
  const [both] = pairs[0] ?? [];
  const missed = both && findBreaks(program, both, { ...both, entries: {} });
  expect(missed).toEqual([{ names: ['flotilla'], text: 'flotilla is gone' }]);
  expect(both && findBreaks(program, both, { ...both, entries: {} }, new Set(['flotilla']))).toEqual([]);
});

describe('the changelog', () => {
  const changelog = (newest: string, released = ''): string =>
    `# Changelog\n\n## 1.1.0 - Unreleased\n\n${newest}\n\n## 1.0.0 - 2027-01-01\n\nCommit \`abc12345f\`.\n\n${released}\n`;
  const listing = (...names: readonly string[]): string =>
    `### Breaking changes\n\n${names.map((name) => `- \`${name}\` has changed.\n`).join('')}`;

  function unlisted(change: string, text: string): readonly string[] {
    const [before, now] = pairs[cases.findIndex(([title]) => title === change)] ?? [];
    if (before === undefined || now === undefined) throw new Error(`No case is called "${change}"`);
    return findBreaks(program, before, now, listedNames(text, 'abc12345')).map((each) => each.text);
  }

  test.each([
    ['an export is removed', ['open']],
    ['an option is renamed', ['Options.timeoutMs']],
    ['a parameter is new and required', ['open']],
    ['a listener loses a parameter', ['on']],
    ['a field of an event is removed', ['next.id']],
    ['an error code is removed', ['Code', 'BUSY']],
  ])('must have each name when %s', (change, names) => {
    expect(unlisted(change, changelog(listing(...names)))).toEqual([]);
    for (const omitted of names)
      expect(unlisted(change, changelog(listing(...names.filter((name) => name !== omitted))))).toHaveLength(1);
  });

  test('accepts the listed breaks of an overload, although another overload has fewer', () => {
    expect(unlisted('the result of one overload loses two keys', changelog(listing('Status.a', 'Status.b')))).toEqual(
      [],
    );
  });

  test('accepts the listed breaks of a union member, although another member has fewer', () => {
    expect(unlisted('one member of a union loses two strings', changelog(listing('Reason', 'b', 'c')))).toEqual([]);
  });

  test.each([
    ['only the type', changelog(listing('Options'))],
    ['another member', changelog(listing('Options.timeout', 'Options.timeoutMsMax', 'Others.timeoutMs'))],
    ['it under another heading', changelog(`${listing('open')}\n### Fixed\n\n- \`Options.timeoutMs\` is honoured.`)],
    ['it for the previous release', changelog(listing('open'), listing('Options.timeoutMs'))],
  ])('does not list a break by naming %s', (_, text) => {
    expect(unlisted('an option is renamed', text)).toEqual(['flotilla: Options.timeoutMs is gone']);
  });

  test('must name the commit of the previous release, where the search ends', () => {
    expect(() => listedNames(changelog(''), 'def67890')).toThrow('def67890');
  });
});
