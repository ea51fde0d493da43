/** One timer that wakes the driver, because an idle member has too few events to notice that a time has passed. */
import type { Clock } from '../../clock.ts';

export class Alarm {
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  readonly #wake: () => void;
  #timer: { readonly at: number; readonly cancel: () => void } | null = null;
  #isStopped = false;

  constructor(clock: Pick<Clock, 'now' | 'after'>, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  /** Returns whether `at` has come on the monotonic clock. If not, there will be an event no later than then. */
  hasPassed(at: number): boolean {
    const delayMs = at - this.#clock.now();
    if (delayMs <= 0) return true;
    if (this.#isStopped || (this.#timer !== null && this.#timer.at <= at)) return false;
    this.#timer?.cancel();
    const cancel = this.#clock.after(Math.ceil(delayMs), () => {
      this.#timer = null;
      this.#wake();
    });
    this.#timer = { at, cancel };
    return false;
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
}
