/**
 * The real event loop and clock, for tests that have installed the fake timers of Vitest or Jest. Those replace the
 * global timers, `performance` and the functions of `node:timers`, possibly before this file is
 * imported. They leave `scheduler` and `node:perf_hooks` alone.
 */

// Not imported, because the acceptance suites also run in browsers.
const node = (globalThis as { readonly process?: Partial<NodeJS.Process> }).process;
const scheduler = node?.getBuiltinModule?.('node:timers/promises').scheduler;
const nextTick = node?.nextTick?.bind(node);
const clock = node?.getBuiltinModule?.('node:perf_hooks').performance ?? performance;

/** Returns a monotonic time in milliseconds. */
export const realNow = (): number => clock.now();

/** Resolves after about `milliseconds`. */
export const realPause = (milliseconds: number): Promise<void> =>
  scheduler?.wait(milliseconds) ?? new Promise((resolve) => setTimeout(resolve, milliseconds));

/** Resolves in the next task of the event loop, like `setImmediate`. */
export const nextTask = (): Promise<void> => scheduler?.yield() ?? realPause(0);

/**
 * Runs `callback` once the microtask queue is empty, which is when Node runs a tick that a microtask has queued. Never
 * runs it in a browser.
 */
export function afterMicrotasks(callback: () => void): void {
  void Promise.resolve().then(() => nextTick?.(callback));
}
