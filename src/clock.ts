/** The clock and timers of a host. Browsers, Node and tests each provide one. */
export interface Clock {
  /** Returns monotonic time, in milliseconds from an arbitrary origin. */
  now(): number;
  /** Returns the wall-clock time in milliseconds since the Unix epoch. It may be wrong or run backwards. */
  wallTime(): number;
  /** Calls `callback` about every `milliseconds`, like `setInterval`. Returns a function that cancels the timer. */
  every(milliseconds: number, callback: () => void): () => void;
  /** Calls `callback` after the current task and before the next one, like `queueMicrotask`. */
  defer(callback: () => void): void;
  /** Calls `callback` in a new task, after those already queued. It may never be called once the clock is closed. */
  later(callback: () => void): void;
}

/** Calls `callback` once after about `milliseconds`, like `setTimeout`. Returns a function that cancels the timer. */
export function after(clock: Pick<Clock, 'every'>, milliseconds: number, callback: () => void): () => void {
  const stop = clock.every(milliseconds, () => {
    stop();
    callback();
  });
  return stop;
}

export const pause = (clock: Pick<Clock, 'every'>, milliseconds: number): Promise<void> =>
  new Promise((resolve) => void after(clock, milliseconds, resolve));
