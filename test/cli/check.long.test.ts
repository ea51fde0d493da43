/** Tests `flotilla check` as a grader's script runs it. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import type { CheckReport } from '../../toolkit/trace/formats/check-trace.ts';
import { maxTraceMegabytes } from '../../toolkit/trace/formats/trace-files.ts';
import { fullTier } from '../cases.ts';
import { compileCommand } from '../compiled-command.ts';
import { election, linesOf } from '../toolkit/trace/read-traces.ts';

const cli = resolve(await compileCommand('toolkit/bin/cli.ts'));
const folder = mkdtempSync(join(tmpdir(), 'flotilla-check-'));
afterAll(() => {
  rmSync(folder, { recursive: true });
});

function saved(name: string, content: string | Uint8Array): string {
  writeFileSync(join(folder, name), content);
  return name;
}

const check = (...args: readonly string[]) =>
  spawnSync(process.execPath, [cli, 'check', ...args], { cwd: folder, encoding: 'utf8' });

function checkAsJson(...files: readonly string[]): CheckReport & { readonly status: number | null } {
  const { status, stdout } = check('--json', ...files);
  return { status, ...(JSON.parse(stdout) as CheckReport) };
}

const leads = (process: string, term = 1): object => ({ process, event: 'leads', clock: {}, term, role: 'leader' });

test('exits with 0 for a correct run, also if a file is named twice', () => {
  const file = saved('correct.jsonl', linesOf(...election, { ...leads('a', 2), role: 'candidate', clock: { a: 3 } }));
  expect(check(file, `./${file}`)).toMatchObject({
    status: 0,
    stdout:
      'No violation in 4 events of 2 processes.\n' +
      'Commands were not compared: that needs a "command" or "hash" in the log entries of two servers.\n',
  });
  expect(checkAsJson(file).notes).toEqual([]);
});

test('compares the commands of a trace that has them, and states the rule without quoting', () => {
  const run = (command: string): string =>
    linesOf(
      ...election,
      { process: 'a', event: 'appends', clock: { a: 3, b: 1 }, log: [1, { term: 1, command: 'x=1' }] },
      { process: 'b', event: 'appends', clock: { a: 3, b: 2 }, log: [1, { term: 1, command }] },
    );
  const same = saved('same.jsonl', run('x=1'));
  expect(check(same)).toMatchObject({ status: 0, stdout: 'No violation in 5 events of 2 processes.\n' });
  expect(Object.keys(checkAsJson(same))).toEqual(['status', 'result', 'events', 'processes', 'violations', 'notes']);
  const { status, stdout } = check(saved('other.jsonl', run('y=2')));
  expect(status).toBe(1);
  expect(stdout).toMatch(/^other.jsonl:5: log-matching: b has the command "y=2" .*\n {2}Rule: An index [^"]*\n/);
});

test('exits with 1 for the sample, and prints the rule at the line where the stale leader wins', () => {
  const sample = readFileSync('examples/loggers/buggy-raft.jsonl', 'utf8');
  const line = sample.split('\n').findIndex((text) => text.includes('"term": 4, "role": "leader"')) + 1;
  const { status, stdout } = check(saved('sample.jsonl', sample));
  expect(status).toBe(1);
  expect(stdout).toMatch(new RegExp(`^sample.jsonl:${line}: leader-completeness: a leads term 4 without entry 2`));
});

test('--json locates a violation among several files, and says what was skipped or not checked', () => {
  const files = [saved('n1.jsonl', linesOf(leads('n1'))), saved('n2.jsonl', `starting\n\n${linesOf(leads('n2'))}`)];
  expect(checkAsJson(...files)).toEqual({
    status: 1,
    result: 'violation',
    events: 2,
    processes: ['n1', 'n2'],
    violations: [
      {
        rule: 'election-safety',
        file: 'n2.jsonl',
        line: 3,
        process: 'n2',
        message: 'n1 and n2 both lead term 1, which violates Election Safety (section 5.2)',
        quote: 'No two servers win the election of the same term (section 5.2)',
      },
    ],
    notes: [
      'Some rules are not checked: no event has "votedFor" or "log" or "commit".',
      'Skipped lines that are not complete events: n2.jsonl, line 1.',
      'The trace does not show that a leader waited for a majority before it took office: n1.jsonl, line 1.',
    ],
  });
});

test('lists ten violations as text, and all of them as JSON', () => {
  const file = saved('many.jsonl', linesOf(...Array.from({ length: 13 }, (_, i) => leads(`s${i}`))));
  const { stdout } = check(file);
  expect(stdout.match(/election-safety/g)).toHaveLength(10);
  expect(stdout).toContain('12 violations in 13 events');
  expect(checkAsJson(file).violations).toHaveLength(12);
});

test('--voters turns a missed majority from a note into a violation', () => {
  const file = saved('minority.jsonl', linesOf(...election, { ...leads('a', 2), clock: { a: 3 } }));
  expect(checkAsJson(file)).toMatchObject({ status: 0, notes: [expect.stringContaining('--voters')] });
  expect(checkAsJson('--voters', 'a,b', file)).toMatchObject({
    status: 1,
    violations: [{ rule: 'election-majority' }],
  });
  expect(check('--voters', 'a,,b', file).status).toBe(2);
});

test.each(['utf8', 'utf16le', 'latin1'] as const)('reads accented names that follow 100 kB of %s', (encoding) => {
  const text = `${' \n'.repeat(50_000)}${linesOf(leads('é'), leads('è', 2))}`;
  expect(checkAsJson(saved('encoded.jsonl', Buffer.from(text, encoding))).processes).toEqual(['é', 'è']);
});

test('expands patterns, but not in a name that exists', () => {
  mkdirSync(join(folder, 'run [1]/deep'), { recursive: true });
  for (const name of ['a', 'b', 'c', '.d', 'deep/e']) saved(`run [1]/${name}.log`, linesOf(leads(name)));
  expect(checkAsJson('run [1]/*.log').processes).toEqual(['a', 'b', 'c']);
  expect(checkAsJson('r?n*/**/[!ab].log').processes).toEqual(['c', 'deep/e']);
});

test('takes parentheses and braces literally, and the brackets of a folder that exists', () => {
  for (const [name, run] of Object.entries({ a: 'Ann (late) {1,2}', b: 'Ann late 1', c: 'try [1]', d: 'try 1' })) {
    mkdirSync(join(folder, run));
    saved(`${run}/n.log`, linesOf(leads(name)));
  }
  expect(checkAsJson('A* (late) {1,2}/*.log').processes).toEqual(['a']);
  expect(checkAsJson(join(folder, 'try [1]/*.log')).processes).toEqual(['c']);
});

function checkInSmallHeap(content: string): object {
  const args = ['--max-old-space-size=32', cli, 'check', '--json', saved('heap.jsonl', content)];
  const { status, stdout } = spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8' });
  return { status, ...(JSON.parse(stdout) as CheckReport) };
}

test('checks 30,000 events in a heap of 32 MB', () => {
  const events = Array.from({ length: 30_000 }, (_, i) => ({ ...leads('a'), clock: { a: i + 1 }, log: [1, 1] }));
  expect(checkInSmallHeap(linesOf(...events))).toMatchObject({ status: 0, events: 30_000 });
});

test('compares 200,000 distinct commands in a heap of 32 MB', fullTier, () => {
  const events = Array.from({ length: 2000 }, (_, i) => {
    const log = Array.from({ length: 100 }, (__, j) => ({ term: 1, command: `set x ${100 * i + j}` }));
    return { process: 'a', event: 'appends', clock: { a: i + 1 }, term: 1, first: 100 * i + 1, log };
  });
  const late = { ...events[0], process: 'b', clock: { a: 2000, b: 1 }, log: [{ term: 1, command: 'set x 1' }] };
  expect(checkInSmallHeap(linesOf(...events, late))).toMatchObject({ violations: [{ rule: 'log-matching' }] });
});

test('exits with 2 and prints a report if memory runs out', fullTier, () => {
  const event = `{"process":"a","event":"x","clock":{},"data":[${'{},'.repeat(1_500_000)}{}]}`;
  expect(checkInSmallHeap(event)).toMatchObject({
    status: 2,
    result: 'unreadable',
    notes: [expect.stringContaining('out of memory')],
  });
});

mkdirSync(join(folder, 'folder'));
truncateSync(join(folder, saved('large.jsonl', '')), maxTraceMegabytes * 1e6 + 1);

test.each([
  ['missing.jsonl', 'missing.jsonl does not exist'],
  ['folder', 'folder is not a file'],
  [saved('empty.jsonl', ''), 'it is empty'],
  [saved('invalid.jsonl', linesOf({ ...leads('a'), clock: 'x' })), 'invalid.jsonl, line 1, "clock"'],
  ['none-*.jsonl', 'No file matches none-*.jsonl'],
  ['large.jsonl', `the limit is ${maxTraceMegabytes} MB`],
])('exits with 2 for %s', (file, reason) => {
  expect(checkAsJson(file)).toMatchObject({
    status: 2,
    result: 'unreadable',
    notes: [expect.stringContaining(reason)],
  });
});

test.each([
  ['events without terms', linesOf({ process: 'a', event: 'starts', clock: { a: 1 } })],
  ['a ShiViz log', 'a {"a":1}\nInitialization Complete\n'],
  ['a Flotilla recording', linesOf({ at: 0, name: 'Note', text: 'No rule is broken.', nodes: [], isRemark: true })],
])('exits with 3 for %s, in which nothing can be checked', (_, content) => {
  const { status, stdout, stderr } = check(saved('unchecked.jsonl', content));
  expect({ status, stdout }).toEqual({ status: 3, stdout: '' });
  expect(stderr).toMatch(/^Nothing was checked/);
});

test('escapes control characters in the names of processes and files', () => {
  const name = 'b\u001b[2J\u009b\u202e\nNo violation';
  const file = saved('names.jsonl', linesOf(leads('a'), leads(name)));
  const outputs = [check(file).stdout, check(file, '--json').stdout, check(name).stderr];
  for (const output of outputs) expect(output).toContain(String.raw`b\u001b[2J\u009b\u202e\nNo violation`);
  expect(outputs.join('').replaceAll('\n', '')).toMatch(/^[ -~]*$/);
});
