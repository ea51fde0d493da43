/**
 * The pauses between the operations of the soak's clients. They are long, so that a run of hours needs little processor
 * time, except when a fault strikes, so that it hits operations in flight.
 */
import type { Random } from '../../../src/core/random.ts';

const longestPauseMs = { calm: 8000, hurried: 100 };

export class Pace {
  readonly #resting = new Set<() => void>();
  #hurriedUntil = 0;

  /** Waits for a random time, or until `hurry` is called. */
  rest(random: Random): Promise<void> {
    const ms = random.below(longestPauseMs[performance.now() < this.#hurriedUntil ? 'hurried' : 'calm']);
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        this.#resting.delete(wake);
        resolve();
      };
      const timer = setTimeout(wake, ms);
      this.#resting.add(wake);
    });
  }

  /** Wakes all clients, and keeps their pauses short for `ms` milliseconds. */
  hurry(ms: number): void {
    this.#hurriedUntil = performance.now() + ms;
    for (const wake of this.#resting) wake();
  }
}
