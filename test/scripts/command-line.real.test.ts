/** The option parser that all commands of `scripts` and `bench` share. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { CommanderError } from 'commander';
import { describe, expect, test } from 'vitest';
import {
  flagOption,
  maxSeed,
  nameArgument,
  readOptions,
  seed,
  textOption,
  wholeNumber,
  wordOption,
} from '../../scripts/shared/command-line.ts';

const options = {
  name: nameArgument(['commit', 'storage']),
  rounds: wholeNumber(5),
  members: wholeNumber(null, 1, 9),
  seed: seed(),
  out: textOption(null),
  only: wordOption(['one', 'other']),
  'at-once': flagOption,
};

const read = (...args: string[]) => readOptions(options, args);

describe('the options of a command', () => {
  test('have default values', () => {
    const { seed: drawn, ...values } = read();
    expect(values).toEqual({ name: null, rounds: 5, members: null, out: null, only: null, 'at-once': false });
    expect(Number.isSafeInteger(drawn) && drawn >= 0 && drawn <= maxSeed).toBe(true);
  });

  test('are parsed into typed values', () => {
    const given = [
      'storage',
      '--rounds',
      '7',
      '--members=9',
      '--seed=0',
      '--out',
      'a file',
      '--only=other',
      '--at-once',
    ];
    expect(read(...given)).toEqual({
      name: 'storage',
      rounds: 7,
      members: 9,
      seed: 0,
      out: 'a file',
      only: 'other',
      'at-once': true,
    });
  });

  test('may omit their value if they define a `bare` value', () => {
    const place = { host: { fallback: null, read: (text: string) => text, bare: 'found' }, https: flagOption };
    expect(readOptions(place, ['--host', '--https'])).toEqual({ host: 'found', https: true });
    expect(readOptions(place, ['--host', '127.0.0.2'])).toEqual({ host: '127.0.0.2', https: false });
  });

  test.each([
    [['--rounds', '0'], "option '--rounds <value>' argument '0' is invalid. It takes a whole number from 1."],
    [['--rounds', '1.5'], 'a whole number from 1'],
    [['--rounds', '1e3'], 'a whole number from 1'],
    [['--rounds', ''], 'a whole number from 1'],
    [['--rounds', '99999999999999999999'], 'a whole number from 1'],
    [['--members', '10'], 'a whole number from 1 to 9'],
    [['--seed', String(maxSeed + 1)], `a whole number from 0 to ${maxSeed}`],
    [['--only', 'both'], 'one of one, other'],
    [['--out', ''], 'a text'],
    [['--runds', '7'], "unknown option '--runds'"],
    [['--rounds'], 'argument missing'],
    [['--at-once=yes'], "unknown option '--at-once=yes'"],
    [['7'], 'one of commit, storage'],
    [['storage', 'commit'], 'too many arguments'],
  ])('%j are refused, with the reason', (given, why) => {
    expect(() => read(...given)).toThrow(CommanderError);
    expect(() => read(...given)).toThrow(why);
  });
});

test('a command prints its options with --help, and ends with status 2 on invalid ones', () => {
  const script = fileURLToPath(new URL('../../scripts/rules.ts', import.meta.url));
  const run = (...args: string[]) =>
    spawnSync(process.execPath, ['--import', 'tsx', script, ...args], { encoding: 'utf8' });
  const helped = run('--help');
  expect([helped.status, helped.stderr]).toEqual([0, '']);
  expect(helped.stdout).toContain('--check ');
  const refused = run('--chekc');
  expect([refused.status, refused.stdout]).toEqual([2, '']);
  expect(refused.stderr).toContain("unknown option '--chekc'");
  expect(refused.stderr).toContain('--help lists the options');
}, 60_000);
