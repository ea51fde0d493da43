/** Tests that different commands in one entry are a violation, and that two forms of one command never are. */
import { describe, expect, test } from 'vitest';
import type { CheckReport } from '../../../toolkit/trace/formats/check-trace.ts';
import { readTrace } from '../../../toolkit/trace/formats/read-trace.ts';
import { election, linesOf, reportOn } from './read-traces.ts';

/** Returns a run in which the leader a reports one state, and then its follower b reports others. */
function runOf(leader: object, ...follower: readonly object[]): object[] {
  return [
    ...election.map((event) => ({ ...event, log: [] })),
    { process: 'a', event: 'appends', clock: { a: 3, b: 1 }, ...leader },
    ...follower.map((state, i) => ({ process: 'b', event: 'appends', clock: { a: 3, b: 2 + i }, ...state })),
  ];
}

const logOf = (...commands: readonly unknown[]): object[] => commands.map((command) => ({ term: 1, command }));
const hashesOf = (...hashes: readonly string[]): object[] => hashes.map((hash) => ({ term: 1, hash }));
const ofEntries = (one: object, other: object): CheckReport =>
  reportOn([runOf({ log: [{ term: 1, ...one }] }, { log: [{ term: 1, ...other }] })]);
const rulesIn = ({ violations }: CheckReport): string[] => violations.map(({ rule }) => rule);
const base64 = (text: string): string => Buffer.from(text).toString('base64');
const bytes = (text: string): number[] => [...Buffer.from(text)];
const bothWays = (one: object, other: object): CheckReport[] => [ofEntries(one, other), ofEntries(other, one)];

function expectOnlyNote({ violations, notes }: CheckReport, reason: string): void {
  expect(violations).toEqual([]);
  expect(notes).toContainEqual(expect.stringContaining(reason));
}

describe('two commands at one index and term', () => {
  test.each<[unknown, unknown]>([
    ['x=1', 'y=2'],
    ['x=1', 'x=10'],
    ['x+1', 'x-1'],
    ['ab', 'ac'],
    ['set x 1', 'delete y'],
    ['pay a b', 'pay b a'],
    ['Put(x, 1)', 'Put(x, 2)'],
    [0, 1],
    [1, '2'],
    [true, false],
    [
      [1, 2],
      [2, 1],
    ],
    [
      ['put', 'x', 1],
      ['delete', 'x'],
    ],
    [{ x: 0 }, { x: 1 }],
    [{ x: 1 }, { y: 2 }],
    [
      { from: 'a', to: 'b' },
      { from: 'b', to: 'a' },
    ],
    [
      { op: 'put', key: 'x', value: 1 },
      { op: 'delete', key: 'x' },
    ],
    [{ x: 1 }, '{"x": 2}'],
    [base64('set x to 1'), base64('set x to 2')],
    [bytes('x=1'), bytes('x=2')],
  ])('%j and %j violate Log Matching', (one, other) => {
    for (const report of bothWays({ command: one }, { command: other }))
      expect(rulesIn(report)).toEqual(['log-matching']);
  });

  test.each<[unknown, unknown]>([
    [
      { a: 1, b: { c: 2, d: 3 } },
      { b: { d: 3, c: 2 }, a: 1 },
    ],
    ['{"a":1,"b":2}', '{ "b": 2.0, "a": 1 }'],
    [{ a: 1 }, '{"a": 1}'],
    ['x=1', '"x=1"'],
    [1, '1'],
    ['1', '1.0'],
    ['1e+06', '1000000'],
    [{ clientId: 7 }, { client_id: '7' }],
    [{ op: 'get', value: '' }, { Op: 'get' }],
    ['x=1', base64('x=1')],
    ['x=1', base64('"x=1"')],
    ['x=1', "b'x=1'"],
    ['x=1', '783d31'],
    ['[120 61 49]', base64('x=1')],
    [bytes('x=1'), base64('x=1')],
    [
      [200, 1],
      [-56, 1],
    ],
    [Buffer.from('x=1'), Uint8Array.from(bytes('x=1'))],
    [base64('{"a":1,"b":2}'), base64('{"b":2,"a":1}')],
    [bytes('{"a":1,"b":2}'), bytes('{"b":2,"a":1}')],
    ['x=1', null],
    ['x=1', undefined],
    ['x=1', '<nil>'],
    ['x=1', '[object Object]'],
    ['noop', {}],
  ])('%j and %j pass without a note', (one, other) => {
    for (const report of bothWays({ command: one }, { command: other })) {
      expect(report).toMatchObject({ result: 'ok', notes: [] });
    }
  });

  test.each<[unknown, unknown]>([
    ['kv.Put@1b6d3586', 'kv.Put@4554617c'],
    ['<Put object at 0x7f3a2c1b9d50>', '<Put object at 0x7f3a2c1b9e10>'],
    ['0xc000012345', '0xc000054321'],
    ['{x 1}', 'map[Key:x Value:1]'],
    ["Put(key='x')", "{'key': 'x', 'type': 0}"],
    ["('x', 1)", "['x', 1]"],
    ["{'a': 1, 'b': 2}", "{'b': 2, 'a': 1}"],
    ['a=1, b=2', 'b=2, a=1'],
    ['x = 1', 'x=1'],
    ['Op.PUT', 'PUT'],
    ['set x to som…', 'set x to something'],
    ['café', String.raw`caf\u00e9`],
    ['2020-01-01T01:00:00+01:00', '2020-01-01T00:00:00Z'],
    [0.1, Math.fround(0.1)],
    [{ key: 'x', value: 1 }, '{x 1}'],
    [{ key: 'x', value: 1 }, ['x', 1]],
    [
      { key: 'x', value: 1 },
      { k: 'x', v: 1 },
    ],
    [
      { key: 'x', value: 1 },
      { key: '', value: 0 },
    ],
    [{ op: 1 }, { op: 'PUT' }],
    [{ key: 'x' }, { key: 'x', receivedAt: 17 }],
    [
      { key: 'x', committed: true },
      { key: 'x', committed: false },
    ],
    ['x=1', 'no-op'],
    ['x=1', '9f86d081884c7d65'],
  ])('%j and %j give only a note', (one, other) => {
    for (const report of bothWays({ command: one }, { command: other }))
      expectOnlyNote(report, 'serialized in two ways');
  });

  test('are read under other spellings, and the other fields of an entry are ignored', () => {
    expect(rulesIn(ofEntries({ Command: 1 }, { cmd: 2 }))).toEqual(['log-matching']);
    expect(rulesIn(ofEntries({ Hash: 'a1' }, { command_hash: 'b2' }))).toEqual(['log-matching']);
    expectOnlyNote(ofEntries({ data: 1 }, { data: 2 }), '"data" may not mean "command"');
    const report = ofEntries({ command: 1, committed: true, responses: ['b'] }, { command: 1, committed: false });
    expect(report).toMatchObject({ result: 'ok', notes: [], hasComparedCommands: true });
  });

  test('can be nested deeply', () => {
    const nested = (leaf: number): string => `${'['.repeat(20_000)}${leaf}${']'.repeat(20_000)}`;
    expect(ofEntries({ command: nested(1) }, { command: nested(2) }).result).toBe('ok');
  });
});

describe('hashes', () => {
  const digest = '9f86d081884c7d659a2feaa0c55ad015';

  test.each([
    [{ hash: digest.toUpperCase() }],
    [{ hash: Buffer.from(digest, 'hex').toString('base64') }],
    [{ hash: digest.slice(0, 8) }],
    [{ hash: '5e2bf57d' }],
    [{ command: 'x=1' }],
  ])('a hash and %j prove nothing', (other) => {
    for (const report of bothWays({ hash: digest }, other)) expect(report.result).toBe('ok');
  });

  test('differ as commands do, unless two servers have none in common', () => {
    const reportFor = (...hashes: readonly string[]): CheckReport =>
      reportOn([runOf({ log: hashesOf('a1', 'a2', 'a3') }, { log: hashesOf(...hashes) })]);
    expect(rulesIn(reportFor('a1', 'a2', 'b3'))).toEqual(['log-matching']);
    expect(rulesIn(reportFor('a2', 'a3', 'a1'))).toContain('log-matching');
    expectOnlyNote(reportFor('b1', 'b2', 'b3'), 'no hash in common');
  });
});

describe('a run with commands', () => {
  test('violates State Machine Safety when the second command is committed, also in the visualizer', () => {
    const run = runOf({ log: logOf('x=1'), commit: 1 }, { log: logOf('y=2') }, { commit: 1 });
    expect(reportOn([run]).violations).toMatchObject([
      {
        rule: 'log-matching',
        line: 5,
        message: expect.stringContaining('a had the command "x=1" (0, line 4)') as string,
      },
      { rule: 'state-machine-safety', line: 6, process: 'b' },
    ]);
    expect(readTrace(linesOf(...run)).broken?.message).toContain('b has the command "y=2" in entry 1 of term 1');
  });

  test('compares a command with every earlier form of its entry', () => {
    const run = runOf({ log: hashesOf('a1') }, { log: logOf('x=1') }, { log: logOf('y=2') });
    expect(rulesIn(reportOn([run]))).toEqual(['log-matching']);
  });

  test('may replace an entry with one of another term', () => {
    const run = runOf({ log: logOf('x=1') }, { log: logOf('x=1') }, { term: 2, log: [{ term: 2, command: 'y=2' }] });
    expect(reportOn([run])).toMatchObject({ result: 'ok', notes: [] });
  });

  const leader = { log: logOf('p', 'q', 'r'), first: 1, commit: 2 };

  test.each([
    ['a dummy at index 0', [{ log: [{ term: 0, command: 0 }, ...logOf('p', 'q')], first: 0 }]],
    ['a snapshot', [{ log: logOf('r'), first: 3, commit: 2 }]],
    ['a compaction without its log', [{ log: logOf('p', 'q', 'r') }, { first: 2, commit: 2 }]],
    ['a dummy for a snapshot', [{ log: logOf(0, 'r'), first: 2, commit: 2 }]],
  ])('aligns the commands after %s', (_, states) => {
    const { result, notes } = reportOn([runOf(leader, ...states)]);
    expect(result).toBe('ok');
    expect(notes.join()).not.toMatch(/Possible (?:log|state)/);
  });

  test('finds a difference after a snapshot', () => {
    const run = runOf(leader, { log: logOf('s'), first: 3, commit: 2 });
    expect(rulesIn(reportOn([run]))).toEqual(['log-matching']);
  });

  test.each([
    ['may be a dummy', [{ log: logOf('snapshot', 'r'), first: 2, commit: 2 }]],
    ['is guessed', [{ log: logOf('p', 'q'), lastIncludedIndex: 1, commit: 2 }]],
    ['is guessed', [{ log: logOf('p', 'q'), commit: 1 }, { log: logOf('q', 'r') }]],
  ])('gives only a note where an entry or its index %s', (reason, states) => {
    expectOnlyNote(reportOn([runOf(leader, ...states)]), reason);
  });
});
