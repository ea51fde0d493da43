/** Tests that messages and the visualizer's entries show what differs between two commands, with exact numbers. */
import { describe, expect, test } from 'vitest';
import { type CheckReport, checkTrace } from '../../../toolkit/trace/formats/check-trace.ts';
import { readTrace } from '../../../toolkit/trace/formats/read-trace.ts';
import { election } from './read-traces.ts';

/** Returns a trace in which a logs the first command, and b the others in turn. Commands are JSON text. */
function traceOf(commands: readonly string[], { field = 'command', commit = 0 } = {}): string {
  const start = election.map((event) => JSON.stringify({ ...event, log: [] }));
  const appends = commands.map((command, i) => {
    const event = { process: i === 0 ? 'a' : 'b', event: 'appends', clock: { a: 3, b: 1 + i }, commit };
    return `${JSON.stringify(event).slice(0, -1)},"log":[{"term":1,"${field}":${command}}]}`;
  });
  return [...start, ...appends].join('\n');
}

const check = (trace: string): CheckReport => checkTrace([{ name: '', chunks: () => [trace] }]);
const json = (value: unknown): string => JSON.stringify(value);
const base64 = (text: string): string => json(Buffer.from(text).toString('base64'));
const padding = 'lorem ipsum '.repeat(50);

function drawn(trace: string): (string | undefined)[] {
  const entries = readTrace(trace).records.flatMap((record) => (record.name === 'InitState' ? record.entries : []));
  return entries.map(({ text }) => text?.replaceAll(/[\u2068\u2069]/g, ''));
}

describe('a difference in long commands', () => {
  test.each<[string, (value: string) => string]>([
    ['the last field', (value) => json({ padding, value })],
    ['the middle of a text', (value) => json(`${padding}${value} ${padding}`)],
    ['a list', (value) => json({ items: [padding, { value }, padding] })],
    ['JSON text', (value) => json(json({ padding, value }))],
    ['base64', (value) => base64(json({ padding, value }))],
    ['fields in another order', (value) => json(value === 'tea' ? { padding, value } : { value, padding })],
    ['a field after a local one', (value) => json({ result: value.length, padding, value })],
    [
      'a text between addresses',
      (value) => json(`P@abc${value.length} ${padding}${value} ${padding}Q@abc${value.length}`),
    ],
  ])('is shown in %s', (_, commandOf) => {
    const trace = traceOf([commandOf('milk'), commandOf('tea')]);
    const message = check(trace).violations[0]?.message;
    expect(message).toMatch(/tea.*milk/);
    expect(message?.length).toBeLessThan(300);
    expect(drawn(trace)).toEqual([expect.stringMatching(/^.{0,24}milk/), expect.stringMatching(/^.{0,24}tea/)]);
  });

  test('is shown in the note on a mutated command', () => {
    const original = json({ padding, list: ['milk'] });
    const { notes } = check(traceOf([original, original, json({ padding, list: ['milk', 'tea'] })], { commit: 1 }));
    expect(notes.join()).toContain('from the command …list[1]: (missing) to the command …list[1]: "tea"');
  });
});

describe('long numbers', () => {
  test.each([
    '3916589616287113937',
    '-9223372036854775807',
    '0.12345678901234567890123',
    `1${'0'.repeat(30)}`,
    '1e400',
  ])('%s is printed as in the trace', (id) => {
    const commandOf = (key: number): string => `{"note":"\\\\\\":${id}","id":${id},"key":${key}}`;
    expect(check(traceOf([commandOf(1), commandOf(2)])).violations[0]?.message).toContain(commandOf(1));
    expect(drawn(traceOf([id]))).toEqual([id]);
  });

  test.each([
    ['1798794000000000001', '1798794000000000100'],
    ['9007199254740993', '9007199254740992'],
    ['1798794000000000001', '"1798794000000000100"'],
    ['3916589616287113937', '3.9165896162871137e+18'],
    ['0.1', '0.10000000000000001'],
    ['{"id":1798794000000000001}', json('{"id":1798794000000000100}')],
    [base64('{"id":1798794000000000001}'), base64('{"id":1798794000000000100}')],
  ])('%s and %s give only a note', (one, other) => {
    const { violations, notes } = check(traceOf([one, other]));
    expect(violations).toEqual([]);
    expect(notes).toEqual([expect.stringContaining('equal as doubles')]);
  });

  test('give only a note as hashes that are equal as doubles', () => {
    const { violations, notes } = check(traceOf(['1798794000000000001', '1798794000000000100'], { field: 'hash' }));
    expect(violations).toEqual([]);
    expect(notes.join()).toMatch(/1798794000000000100.*1798794000000000001.*equal as doubles/);
  });

  test.each([
    ['1798794000000000001', '"1798794000000000001"'],
    ['1798794000000000001', '1.798794000000000001E18'],
    ['1000000000000000000000', '1e21'],
    ['{"id":1798794000000000001}', base64('{"id": 1798794000000000001}')],
    ['{"x":1,"y":0.0000000000000000}', '{"x":1.0000000000000000}'],
  ])('%s and %s are equal', (one, other) => {
    expect(check(traceOf([one, other]))).toMatchObject({ result: 'ok', notes: [] });
  });

  test('are a violation if they also differ as doubles, but not beside a text', () => {
    expect(check(traceOf(['1798794000000000001', '2798794000000000001'])).result).toBe('violation');
    expect(check(traceOf(['1798794000000000001', '"put"'])).result).toBe('ok');
  });
});

test.each([
  ['1', '31'],
  ['100', '313030'],
  ['a', 'YQ'],
  ['AB', 'ab'],
])('the short texts %j and %j give only a note', (one, other) => {
  const { violations, notes } = check(traceOf([json({ key: one }), json({ key: other })]));
  expect(violations).toEqual([]);
  expect(notes).toEqual([expect.stringContaining('another encoding')]);
});
