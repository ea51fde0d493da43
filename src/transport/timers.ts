/**
 * The injected clock, timers and random numbers that links use. A tab runs its timers in a worker, and tests use a
 * virtual clock.
 */
export interface Timers {
  /** Returns monotonic time, in milliseconds since an arbitrary origin. */
  now(): number;
  /** Calls `callback` once after the given delay. Returns a function that cancels the timer. */
  after(milliseconds: number, callback: () => void): () => void;
  /** Calls `callback` repeatedly at roughly the given interval. Returns a function that cancels the timer. */
  every(milliseconds: number, callback: () => void): () => void;
  /** Returns a random number in [0, 1). Not cryptographically secure. */
  random(): number;
}

/** `Timers` based on the global `setTimeout` and `setInterval`, for environments that do not throttle them. */
export const plainTimers: Timers = {
  now: () => performance.now(),
  after: (milliseconds, callback) => {
    const timer = setTimeout(callback, milliseconds);
    return () => clearTimeout(timer);
  },
  every: (milliseconds, callback) => {
    const timer = setInterval(callback, milliseconds);
    return () => clearInterval(timer);
  },
  random: () => Math.random(),
};

/**
 * Exponential backoff with jitter. Each delay is randomly shortened by up to half, so that hosts that failed together
 * do not retry together.
 */
export class Backoff {
  readonly #firstMs: number;
  readonly #longestMs: number;
  readonly #random: () => number;
  #nextMs: number;

  constructor(firstMs: number, longestMs: number, random: () => number) {
    this.#firstMs = firstMs;
    this.#longestMs = longestMs;
    this.#random = random;
    this.#nextMs = firstMs;
  }

  next(): number {
    const pause = this.#nextMs * (0.5 + this.#random() / 2);
    this.#nextMs = Math.min(2 * this.#nextMs, this.#longestMs);
    return pause;
  }

  reset(): void {
    this.#nextMs = this.#firstMs;
  }
}
