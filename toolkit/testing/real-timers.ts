/**
 * The real event loop and clock, for tests that have installed the fake timers of Vitest or Jest. Those replace the
 * global timers, `performance` and the functions of `node:timers`, possibly before this file is
 * imported. They leave `scheduler` and `node:perf_hooks` alone.
 */

// Not imported, because the acceptance suites also run in browsers.
const node = (globalThis as { readonly process?: Partial<NodeJS.Process> }).process;
const scheduler = node?.getBuiltinModule?.('node:timers/promises').scheduler;
const clock = node?.getBuiltinModule?.('node:perf_hooks').performance ?? performance;

/** Returns a monotonic time in milliseconds. */
export const realNow = (): number => clock.now();

/** Resolves after about `milliseconds`. */
export const realPause = (milliseconds: number): Promise<void> =>
  scheduler?.wait(milliseconds) ?? new Promise((resolve) => setTimeout(resolve, milliseconds));

/** Resolves in the next turn of the event loop, like `setImmediate`. */
export const nextTurn = (): Promise<void> => scheduler?.yield() ?? realPause(0);
