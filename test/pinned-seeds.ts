/**
 * The seeds at which a test file's randomized scenario detects each mutant, stored beside the test in
 * `NAME.seeds.json`. A test runs exactly its pinned seed. Under `npm run mutants`, it instead replaces a seed that is
 * missing or no longer detects the mutant. That command selects the tests that have the options `mutantTest`.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import type { TestOptions } from 'vitest';

const isRefreshing = process.env.MUTANT_SEEDS === 'refresh';

/** The options of a test that uses a pinned seed. A search has no time limit. */
export const mutantTest: TestOptions = { tags: ['mutant'], timeout: isRefreshing ? 0 : 120_000 };

export interface MutantRuns {
  /** Runs a seed with the mutant, and returns whether the expected check failed. */
  readonly detects: (seed: number) => boolean | Promise<boolean>;
  /** Runs a seed without the mutant, and returns whether it passed. A search skips seeds that fail in both ways. */
  readonly passes: (seed: number) => boolean | Promise<boolean>;
  /** The seeds that a search tries, in order. */
  readonly candidates: readonly number[];
}

export const firstSeeds = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1);

/** Returns the error that `run` throws as text, or an empty string if it succeeds. */
export async function failureOf(run: () => unknown): Promise<string> {
  try {
    await run();
    return '';
  } catch (error) {
    return String(error);
  }
}

export class PinnedSeeds {
  readonly #file: URL;
  readonly #seeds: Record<string, number>;

  /** @param testFile the URL of the test file */
  constructor(testFile: string | URL) {
    this.#file = new URL(String(testFile).replace(/\.test\.ts$/, '.seeds.json'));
    this.#seeds = JSON.parse(readFileSync(this.#file, 'utf8')) as Record<string, number>;
  }

  /** The mutants that have a seed. */
  get names(): readonly string[] {
    return Object.keys(this.#seeds);
  }

  /** The pinned seeds, each once. */
  get values(): readonly number[] {
    return [...new Set(Object.values(this.#seeds))];
  }

  /** @throws Error if the pinned seed does not detect the mutant or, in a refresh, if no candidate does */
  async expectDetected(name: string, runs: MutantRuns): Promise<void> {
    const pinned = this.#seeds[name];
    if (pinned !== undefined && (await runs.detects(pinned))) return;
    if (isRefreshing) return this.#replace(name, runs);
    const problem = pinned === undefined ? 'has no seed' : `is not detected at its seed, ${pinned}`;
    throw new Error(`the mutant "${name}" ${problem}. Run \`npm run mutants\` to find and pin a new one.`);
  }

  async #replace(name: string, { detects, passes, candidates }: MutantRuns): Promise<void> {
    for (const seed of candidates) {
      if (seed === this.#seeds[name] || !(await detects(seed))) continue;
      if (!(await passes(seed))) {
        process.stderr.write(`seed ${seed} also fails without the mutant "${name}": it may have found a real bug\n`);
        continue;
      }
      this.#seeds[name] = seed;
      writeFileSync(this.#file, `${JSON.stringify(this.#seeds, null, 2)}\n`);
      return;
    }
    throw new Error(`the mutant "${name}" survives ${candidates.length} seeds, so the checks no longer detect it`);
  }
}
