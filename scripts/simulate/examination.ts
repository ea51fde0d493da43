/** `npm run simulate -- --mutants`: reintroduces known bugs one at a time. The checkers must catch every one. */
import { progress } from '../shared/figures.ts';
import { mutantNamed, mutants } from '../../toolkit/simulation/mutants/all.ts';
import type { MutantJob, MutantResult } from './jobs.ts';
import { drawSeed } from '../shared/command-line.ts';
import { performAll } from './pool.ts';

export interface MutantExaminationOptions {
  /** Null for all mutants. */
  readonly name: string | null;
  readonly from: number | null;
  /** Null for one thread per core. */
  readonly workers: number | null;
  readonly asJson: boolean;
}

/** A mutant that is not caught within this many seeds has survived. */
const maxSeeds = 200;
/** Disjoint ranges of seeds; the median of their results is reported. */
const places = 3;

/** Returns whether all mutants were caught, in every range. */
export async function examineMutants({ name, from, workers, asJson }: MutantExaminationOptions): Promise<boolean> {
  const names = name === null ? mutants.map((mutant) => mutant.name) : [mutantNamed(name).name];
  const first = from ?? drawSeed();
  const starts = Array.from({ length: name === null ? places : 1 }, (_, i) => (first + i * maxSeeds) % 2 ** 32);
  const jobs = names.flatMap((one) =>
    starts.map((start): MutantJob => ({ kind: 'mutant', name: one, from: start, maxSeeds })),
  );
  if (!asJson) console.log(`${names.length} mutants, ${maxSeeds} seeds at most, from ${starts.join(', ')}\n`);
  const results: MutantResult[] = [];
  await performAll(jobs, workers, (result) => {
    if (result.kind !== 'mutant') return;
    results.push(result);
    progress(`${results.length} of ${jobs.length} hunts, last ${result.name}: ${result.seeds ?? 'survived'}`);
  });
  progress('');

  const width = Math.max(...names.map((one) => one.length));
  for (const one of names) {
    const hunts = results
      .filter((result) => result.name === one)
      .sort((a, b) => starts.indexOf(a.from) - starts.indexOf(b.from));
    const seeds = hunts.map((hunt) => hunt.seeds);
    const median = medianOf(seeds);
    const invariants = [...new Set(hunts.map(({ invariant }) => invariant))].filter((invariant) => invariant !== null);
    if (asJson) {
      const figure = { name: `simulate.mutant.${one}`, value: median, unit: 'seeds', n: hunts.length };
      console.log(
        JSON.stringify({ ...figure, from: starts, seeds, invariants, messages: hunts.map((hunt) => hunt.message) }),
      );
    } else {
      const each = seeds.map((count) => String(count ?? '-').padStart(4)).join('');
      const { bug } = mutantNamed(one);
      console.log(
        `${one.padEnd(width)} ${each}  median ${String(median ?? '-').padStart(4)}  ${invariants.join(' ').padEnd(12)} ${bug}`,
      );
    }
  }
  const survivors = results.filter(({ seeds }) => seeds === null);
  if (!asJson) {
    const list = [...new Set(survivors.map((survivor) => `${survivor.name} from ${survivor.from}`))].join(', ');
    console.log(survivors.length === 0 ? '\nall were caught' : `\nSURVIVED: ${list}`);
  }
  return survivors.length === 0;
}

/** Null when half of them survived. */
function medianOf(seeds: readonly (number | null)[]): number | null {
  const sorted = seeds.map((count) => count ?? Infinity).sort((a, b) => a - b);
  const middle = sorted[sorted.length >> 1] ?? Infinity;
  return Number.isFinite(middle) ? middle : null;
}
