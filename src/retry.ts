/** The delays between attempts, and the loop that repeats an action until it succeeds. */

/** Exponential backoff: each delay is twice the previous one, up to a limit. Iterating over it never ends. */
export class Backoff implements Iterable<number> {
  readonly #firstMs: number;
  readonly #longestMs: number;
  readonly #random: () => number;
  #nextMs: number;

  /**
   * @param random adds jitter: each delay is shortened by up to half, so that hosts that failed together do not retry
   *   together. By default the delays are exact.
   */
  constructor(firstMs: number, longestMs: number, random: () => number = () => 1) {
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

  *[Symbol.iterator](): Iterator<number> {
    for (;;) yield this.next();
  }
}

export interface RetryPolicy {
  /** The delay before each further attempt, in milliseconds: a list, or a `Backoff`. */
  readonly delaysMs: Iterable<number>;
  /** Waits for a delay. If it rejects, so does `retry`, without another attempt. */
  readonly wait: (milliseconds: number) => Promise<void>;
  /** Returns whether another attempt may succeed after this error. By default it may after any. */
  readonly isTransient?: (error: unknown) => boolean;
}

/** Runs `action` until it succeeds. Rejects with its error if that is not transient, or if no delay is left. */
export async function retry<Result>(policy: RetryPolicy, action: () => Promise<Result>): Promise<Result> {
  for (const delayMs of policy.delaysMs) {
    try {
      return await action();
    } catch (error) {
      if (policy.isTransient?.(error) === false) throw error;
    }
    await policy.wait(delayMs);
  }
  return action();
}
