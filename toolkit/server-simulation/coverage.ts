/** Checks that a batch of runs has exercised what it claims to. */
import type { RunResult } from './report.ts';
import { steps } from './steps/all.ts';

/** A batch of this size takes every kind of step, and has each outcome below. */
export const seedsForCoverage = 150;

/** Outcomes that every run without a violation has. */
const inEveryRun = ['write acknowledged', 'read', 'reunion'];

const inEveryBatch = [
  ...steps.map(({ name }) => name),
  'newcomer served by the server alone',
  'write not-done',
  'second tab',
  'upgrade',
  'removal',
  'role changed',
  'revocation',
  'page stopped with REMOVED',
  'page stopped with INVITE_ENDED',
  'page stopped with UPGRADE_REQUIRED',
  'cause named by a page',
  'full disk reported',
  'group unloaded',
  'group expired',
  'group restored',
  'group recovered',
  'server restored',
  'page stopped with RECOVERED',
  'dropped write',
  'server restored offline',
  'writes rescued from a tab',
  'write near the size limit',
  'reopened after a clean close',
  'outbox delivered',
  'page reported MIGRATION_FAILED',
  'page reported DIVERGED',
];

export function totalCounts(results: readonly RunResult[]): ReadonlyMap<string, number> {
  const totals = new Map<string, number>();
  for (const [name, count] of results.flatMap(({ counts }) => Object.entries(counts))) {
    totals.set(name, (totals.get(name) ?? 0) + count);
  }
  return totals;
}

/** What should have happened and did not, as sentences. */
export function coverageGaps(results: readonly RunResult[]): readonly string[] {
  const totals = totalCounts(results);
  const passed = results.filter(({ violation }) => violation === null);
  return [
    ...passed.flatMap(({ seed, counts }) =>
      inEveryRun.filter((name) => !(name in counts)).map((name) => `seed ${seed} has no "${name}"`),
    ),
    ...inEveryBatch
      .filter((name) => passed.length >= seedsForCoverage && !totals.has(name))
      .map((name) => `no run has "${name}"`),
  ];
}
