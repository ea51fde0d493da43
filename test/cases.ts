/**
 * Returns how many random cases a test should run: a quarter of `all` by default, to keep local runs fast, or all of
 * them with `CASES=all`, which `.ci/run full` sets.
 */
export const cases = (all: number): number => (process.env.CASES === 'all' ? all : Math.ceil(all / 4));
