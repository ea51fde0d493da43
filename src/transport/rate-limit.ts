/**
 * A token bucket that limits a sender to a sustained rate per second, with a burst allowance. It has no clock: callers
 * pass the current time.
 */
export class RateLimit {
  readonly #burst: number;
  readonly #perSecond: number;
  #left: number;
  #at: number;

  /** @param now the current time in milliseconds, from the same clock as in later calls to `take` */
  constructor(burst: number, perSecond: number, now: number) {
    this.#burst = burst;
    this.#perSecond = perSecond;
    this.#left = burst;
    this.#at = now;
  }

  /** Consumes one token and returns true, or returns false if the limit is exceeded. */
  take(now: number): boolean {
    const refilled = Math.min(this.#burst, this.#left + ((now - this.#at) * this.#perSecond) / 1000);
    this.#left = Math.max(this.#left, refilled);
    this.#at = now;
    if (this.#left < 1) return false;
    this.#left--;
    return true;
  }

  /** Adds one token beyond the rate, to allow for the response to a request that we sent. */
  add(): void {
    this.#left++;
  }
}
