/** The clock, timers and jitter of a host or a server. Browsers, Node and tests each provide one. */
export interface Clock {
  /** Returns monotonic time, in milliseconds from an arbitrary origin. */
  now(): number;
  /** Returns the wall-clock time in milliseconds since the Unix epoch. It may be wrong or run backwards. */
  wallTime(): number;
  /** Calls `callback` once after about `milliseconds`, like `setTimeout`. Returns a function that cancels the timer. */
  after(milliseconds: number, callback: () => void): () => void;
  /** Calls `callback` about every `milliseconds`, like `setInterval`. Returns a function that cancels the timer. */
  every(milliseconds: number, callback: () => void): () => void;
  /** Calls `callback` after the current task and before the next one, like `queueMicrotask`. */
  defer(callback: () => void): void;
  /** Calls `callback` in a new task, after those already queued. It may never be called once the clock is closed. */
  later(callback: () => void): void;
  /** Returns a random number in [0, 1), for jitter. It is not cryptographically secure. */
  random(): number;
}

/** Resolves after about `milliseconds`, or never if the clock is closed first. */
export const pause = (
  clock: { after(milliseconds: number, callback: () => void): unknown },
  milliseconds: number,
): Promise<void> => new Promise((resolve) => void clock.after(milliseconds, resolve));

export interface ScopedClock extends Clock {
  /** Cancels all timers that were started on this clock, and ignores further ones. */
  close(): void;
}

/** Returns a view of a clock whose timers end together, for example with their host. */
export function scoped(clock: Clock): ScopedClock {
  const running = new Set<() => void>();
  let isClosed = false;

  function track(start: () => () => void): () => void {
    if (isClosed) return () => undefined;
    const stop = start();
    running.add(stop);
    return () => {
      if (running.delete(stop)) stop();
    };
  }

  return {
    now: () => clock.now(),
    wallTime: () => clock.wallTime(),
    after(milliseconds, callback) {
      const fire = (): void => {
        cancel();
        callback();
      };
      const cancel = track(() => clock.after(milliseconds, fire));
      return cancel;
    },
    every: (milliseconds, callback) => track(() => clock.every(milliseconds, callback)),
    defer: (callback) => clock.defer(callback),
    later: (callback) => clock.later(callback),
    random: () => clock.random(),
    close() {
      isClosed = true;
      for (const stop of running) stop();
      running.clear();
    },
  };
}
