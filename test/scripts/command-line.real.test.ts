/** What the commands of `scripts` and `bench` share. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { maxSeed, nonEmpty, parseSeed, wholeNumber } from '../../scripts/shared/command-line.ts';

test('a whole number may be at either limit', () => {
  expect(['1', '9'].map(wholeNumber(1, 9))).toEqual([1, 9]);
  expect(['0', String(maxSeed)].map(parseSeed)).toEqual([0, maxSeed]);
});

test.each([
  ['0', wholeNumber(), 'It takes a whole number from 1.'],
  ['1.5', wholeNumber(), 'a whole number from 1'],
  ['1e3', wholeNumber(), 'a whole number from 1'],
  ['', wholeNumber(0), 'a whole number from 0'],
  ['99999999999999999999', wholeNumber(), 'a whole number from 1'],
  ['10', wholeNumber(1, 9), 'a whole number from 1 to 9'],
  [String(maxSeed + 1), parseSeed, `a whole number from 0 to ${maxSeed}`],
  ['', nonEmpty, 'a text'],
])('the value %j is refused, with the reason', (text, parse, why) => {
  expect(() => parse(text)).toThrow(why);
});

const run = (script: string, ...args: string[]) =>
  spawnSync(process.execPath, [`scripts/${script}.ts`, ...args], { encoding: 'utf8' });

test('a command prints its options with --help', () => {
  const helped = run('rules', '--help');
  expect([helped.status, helped.stderr]).toEqual([0, '']);
  expect(helped.stdout).toContain('--check ');
}, 60_000);

test.each([
  ['rules', ['--chekc'], "unknown option '--chekc'"],
  ['rules', ['check'], 'too many arguments'],
  ['mutants', ['--only', 'no such file'], 'no test file'],
])(
  '%s ends with status 2 for %j',
  (script, args, why) => {
    const refused = run(script, ...args);
    expect([refused.status, refused.stdout]).toEqual([2, '']);
    expect(refused.stderr).toContain(why);
    expect(refused.stderr).toContain('--help lists the options');
  },
  60_000,
);
