/** Tests on random runs that a correct trace passes however it is logged, and that a wrong quorum is found. */
import { describe, expect, test } from 'vitest';
import { coreRun } from './core-run.ts';
import type { Line } from './logged-run.ts';
import { paperRun } from './paper-run.ts';
import { brokenRulesIn, reportOn } from './read-traces.ts';

const seeds = Array.from({ length: 5 }, (_, i) => i + 1);
const names = ['a', 'b', 'c', 'd', 'e'];
const fields = ['term', 'role', 'votedFor', 'commit', 'log', 'first', 'voters'];

/** Changes the file of one server. `isChosen` is true for two of the five. */
type Variant = (lines: readonly Line[], isChosen: boolean) => readonly object[];

const onlyChanges: Variant = (lines) =>
  lines.map((line, i) => {
    const before = lines[i - 1];
    if (before === undefined || before.term !== line.term || before.first !== line.first || line.event === 'starts')
      return line;
    const same = fields.filter((field) => JSON.stringify(line[field]) === JSON.stringify(before[field]));
    return { ...line, ...Object.fromEntries(same.map((field) => [field, undefined])) };
  });

const each =
  (change: (line: Line, isChosen: boolean, position: number) => object | false): Variant =>
  (lines, isChosen) =>
    lines.map((line, i) => ({ ...line, ...change(line, isChosen, i) }));

const skewed = each(({ time }, isChosen) => isChosen && { time: 1.5 * time + 30_000 });

/** Compacts all but `kept` committed entries in every event, and does not say where the log starts. */
const compacting = (kept: number): Variant =>
  each(({ log, first, commit }) => ({
    first: undefined,
    log: (log as number[]).slice(Math.max(0, Number(commit) - Number(first) + 1 - kept)),
  }));

const variants: readonly (readonly [string, Variant])[] = [
  ['skewed clocks', skewed],
  ['no first index', each(() => ({ first: undefined }))],
  [
    'no first index, and commit indexes from -1',
    each(({ commit }) => ({ first: undefined, commit: Number(commit) - 1 })),
  ],
  ['no first index, and no committed entry', compacting(0)],
  ['no first index, and one committed entry', compacting(1)],
  ['no timestamps', each(() => ({ time: undefined }))],
  ['empty vector clocks', each(() => ({ clock: {} }))],
  ['missing files', (lines, isChosen) => (isChosen ? [] : lines)],
  ['files that end early', (lines, isChosen) => (isChosen ? lines.slice(0, lines.length / 2) : lines)],
  ['files that start late', (lines) => lines.slice(lines.length / 3)],
  ['unlogged events', (lines) => lines.filter(({ event }, i) => event === 'starts' || i % 3 === 0)],
  ['only the changed fields', onlyChanges],
  ['joint configurations as one list', each(({ voters }) => ({ voters: (voters as string[][]).flat() }))],
  ...fields.flatMap((field): [string, Variant][] => [
    [`no ${field} in some files`, each((_, isChosen) => isChosen && { [field]: undefined })],
    [`an unreadable ${field}`, each((_, isChosen, i) => isChosen && i % 3 === 1 && { [field]: true })],
  ]),
];

function filesOf(run: readonly Line[], variant: Variant, seed: number): (readonly object[])[] {
  return names.map((name, i) =>
    variant(
      run.filter(({ process }) => process === name),
      (i + seed) % 5 < 2,
    ),
  );
}

describe.each([
  ['on commit', coreRun],
  ['on append', paperRun],
])('correct runs whose configurations take effect %s', (_, runOf) => {
  const runs = seeds.map((seed) => ({ seed, run: runOf(seed) }));

  test('have restarts, elections, snapshots and joint configurations', () => {
    const lines = runs.flatMap(({ run }) => run);
    expect(lines.some(({ event, term }) => event === 'starts' && term !== 0)).toBe(true);
    expect(lines.some(({ role, term }) => role === 'leader' && Number(term) > 2)).toBe(true);
    expect(lines.some(({ first }) => Number(first) > 3)).toBe(true);
    expect(lines.some(({ voters }) => (voters as unknown[]).length === 2)).toBe(true);
  });

  test('pass with every majority confirmed, except where rule W1 commits on one of two voters', () => {
    for (const { seed, run } of runs) {
      const { violations, notes } = reportOn([run]);
      const hasPair = runOf === coreRun && run.some(({ voters }) => (voters as string[][]).flat().length === 2);
      const unexplained = notes.filter((note) => !(hasPair && /one of two voters|before it committed/.test(note)));
      expect([...violations, ...unexplained], `seed ${seed}`).toEqual([]);
    }
  });

  test.each(variants)('pass with %s', (_title, variant) => {
    for (const { seed, run } of runs) {
      const report = reportOn(filesOf(run, variant, seed));
      expect([...report.violations, ...brokenRulesIn(report)], `seed ${seed}`).toEqual([]);
    }
  });
});

test.each([
  ['wins with two votes', 'election-majority'],
  ['commits alone', 'commit-majority'],
  ['commits with two copies', 'commit-majority'],
] as const)('a leader that %s violates %s, also with skewed clocks', (fault, rule) => {
  const reports = seeds.map((seed) => reportOn(filesOf(paperRun(seed, fault), skewed, seed)));
  const missed = reports.filter(({ violations }) => !violations.some((violation) => violation.rule === rule));
  // In a lucky run, a majority agrees in time although the leader does not wait for it.
  expect(missed.length).toBeLessThanOrEqual(1);
  for (const { notes } of missed) expect(notes.join()).toContain('waited for a majority');
});
