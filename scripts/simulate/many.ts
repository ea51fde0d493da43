/** Runs a batch of consecutive seeds, and reports their totals. */
import { writeFileSync } from 'node:fs';
import { progress } from '../shared/figures.ts';
import { drawSeed } from '../shared/command-line.ts';
import { type PoolOptions, runSeeds } from '../simulate-server/pool.ts';
import type { RunJob } from './jobs.ts';
import { performAll } from './pool.ts';
import { Totals } from './totals.ts';

export interface ManyOptions {
  readonly seeds: number;
  readonly from: number | null;
  readonly members: number | null;
  readonly hours: number | null;
  readonly slowLinks: boolean;
  readonly mixedTiming: boolean;
  readonly withoutOffers: boolean;
  /** Null for one thread per core. */
  readonly workers: number | null;
  readonly asJson: boolean;
  /** A file for the JSON object, in addition to the printed output. */
  readonly out: string | null;
}

/** One in this many seeds also runs some weeks of real hosts, which take as long as a dozen ordinary runs. */
const seedsForWeeks = 25;
const weeks = 3;

/** Returns whether all runs were correct. */
export async function runMany(options: ManyOptions): Promise<boolean> {
  const { seeds, from, members, hours, slowLinks, mixedTiming, withoutOffers, workers, asJson, out } = options;
  const first = from ?? drawSeed();
  const runs = Array.from({ length: seeds }, (_, i): RunJob => ({
    kind: 'run',
    seed: (first + i) % 2 ** 32,
    members,
    hours,
    slowLinks,
    mixedTiming,
    withoutOffers,
  }));
  const isOfAll = members === null && hours === null && !slowLinks && !mixedTiming;
  const withHosts = runs.filter((_, i) => isOfAll && i % seedsForWeeks === seedsForWeeks - 1).map(({ seed }) => seed);
  const jobs = withHosts.length + runs.length;
  if (!asJson) console.log(`seeds ${first} to ${first + seeds - 1}`);
  const totals = new Totals();
  const announce = (failure: string): void => {
    progress('');
    // With --json, standard output is reserved for the result.
    (asJson ? process.stderr : process.stdout).write(`${failure}\n`);
  };
  const record = (add: () => void): void => {
    const violations = totals.violations.length;
    const vacuous = totals.vacuous.length;
    add();
    for (const { seed, invariant, message, again } of totals.violations.slice(violations)) {
      announce(`seed ${seed} violates ${invariant}: ${message.split('\n', 1).join('')}\n  ${again}`);
    }
    for (const seed of totals.vacuous.slice(vacuous)) announce(`seed ${seed} is vacuous: too little happened`);
    progress(totals.progress(jobs));
  };
  const done: PoolOptions['done'] = (result) => {
    record(() => totals.addWeeks(result, weeks));
    return 'continue';
  };
  if (withHosts.length > 0) await runSeeds(withHosts, { weeks, workers, done });
  await performAll(runs, workers, (result) => {
    if (result.kind === 'run') record(() => totals.add(result));
  });
  progress('');
  const failures = totals.violations.length + totals.vacuous.length + totals.unfired.length;
  const figure = { name: 'simulate', value: failures, unit: 'failures', n: jobs };
  const text = JSON.stringify({
    ...figure,
    from: first,
    members,
    hours,
    ...totals.toJSON(),
  });
  if (out !== null) writeFileSync(out, `${text}\n`);
  if (asJson) {
    console.log(text);
  } else {
    totals.print();
  }
  return totals.isClean;
}
