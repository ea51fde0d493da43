/**
 * A token bucket that limits a sender to a sustained rate per second, with a burst allowance. It has no clock: callers
 * pass the current time.
 */
export class RateLimit {
  readonly #burst: number;
  readonly #perSecond: number;
  #tokens: number;
  #refilledAt: number;

  /** @param now the current time in milliseconds, from the same clock as in later calls to `take` */
  constructor(burst: number, perSecond: number, now: number) {
    this.#burst = burst;
    this.#perSecond = perSecond;
    this.#tokens = burst;
    this.#refilledAt = now;
  }

  /** Consumes one token and returns true, or returns false if the limit is exceeded. */
  take(now: number): boolean {
    const refilled = Math.min(this.#burst, this.#tokens + ((now - this.#refilledAt) * this.#perSecond) / 1000);
    this.#tokens = Math.max(this.#tokens, refilled);
    this.#refilledAt = now;
    if (this.#tokens < 1) return false;
    this.#tokens--;
    return true;
  }

  /** Adds one token beyond the rate, to allow for the response to a request that we sent. */
  add(): void {
    this.#tokens++;
  }
}
