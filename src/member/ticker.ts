/**
 * Converts elapsed time into ticks. After a tab was frozen or a laptop slept, hours may have passed. Queued messages
 * are then processed first, and the pause counts as a bounded number of ticks (E20). Otherwise the member would start
 * an election before reading what its leader has sent.
 */
/** A timer that fires at least this many ticks late indicates a pause, during which messages may have queued up. */
export const pauseTicks = 2;

export class Ticker {
  readonly #tickMs: number;
  readonly #maxTicks: number;
  #last: number;
  /** The ticks of a pause, which the next `advance` returns, so that queued messages are processed first. */
  #deferredTicks = 0;

  /**
   * Aligns ticks to multiples of `tickMs`, so that all members on a host tick together and can batch their heartbeats.
   * @param maxTicks the maximum number of ticks that one pause counts for
   */
  constructor(tickMs: number, maxTicks: number, now: number) {
    this.#tickMs = tickMs;
    this.#maxTicks = maxTicks;
    this.#last = now - (now % tickMs);
  }

  /** Whether the ticks of a pause are waiting for the next `advance`. */
  get hasPaused(): boolean {
    return this.#deferredTicks > 0;
  }

  /** The number of the latest tick, counted from the clock's origin. It is the same for all members on a host. */
  get number(): number {
    return Math.round(this.#last / this.#tickMs);
  }

  /**
   * Advances to the time `now`, and returns the number of ticks to process.
   * @param expectedTicks the expected number of ticks between two calls
   */
  advance(now: number, expectedTicks = 1): number {
    const elapsed = Math.max(0, Math.floor((now - this.#last) / this.#tickMs));
    this.#last += elapsed * this.#tickMs;
    const isPause = elapsed >= expectedTicks + pauseTicks;
    const ticks = Math.min(this.#deferredTicks + (isPause ? 0 : elapsed), this.#maxTicks);
    this.#deferredTicks = isPause ? Math.min(elapsed, this.#maxTicks) : 0;
    return ticks;
  }
}
