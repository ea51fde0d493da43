/** Shortens slow tests for local runs and the gate. `.ci/run full` sets `CASES=all`, and runs every tag. */
import type { TestOptions } from 'vitest';

const runsAll = process.env.CASES === 'all';

/** Returns how many random cases a test should run: a quarter of `all`, or all of them with `CASES=all`. */
export const cases = (all: number): number => (runsAll ? all : Math.ceil(all / 4));

/** Returns the rows of a slow table that a test should run: every fourth from the first, or all with `CASES=all`. */
export const someOf = <Row>(rows: readonly Row[]): Row[] => rows.filter((_, i) => runsAll || i % 4 === 0);

/** The options of a slow test that `npm test` and the gate leave to the full tier. */
export const fullTier: TestOptions = { tags: ['full'] };
