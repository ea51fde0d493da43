/**
 * Lets asynchronous code wait for a condition without polling. The owner calls `notify` after each change of anything
 * that a condition reads, and `close` to end all waits.
 */
import type { Clock } from '../../clock.ts';

export class ChangeSignal {
  readonly #clock: Pick<Clock, 'after'>;
  /** Wakes each pending wait. */
  readonly #waits = new Set<() => void>();
  #version = 0;
  #isClosed = false;

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock;
  }

  /** The number of notifications so far. Read it before an asynchronous check, to detect a change during that check. */
  get version(): number {
    return this.#version;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The number of pending waits. */
  get waiting(): number {
    return this.#waits.size;
  }

  /** Makes every pending wait evaluate its condition again, after the caller has returned. */
  notify(): void {
    this.#version++;
    for (const wake of this.#waits) wake();
  }

  /**
   * Waits until `holds` returns true. The condition is evaluated now and after each notification.
   * @param timeoutMs the longest wait; unlimited if omitted
   * @returns false if the wait has timed out, or this signal was closed, while the condition was false
   */
  async until(holds: () => boolean, timeoutMs?: number): Promise<boolean> {
    if (holds()) return true;
    const wait = { isTimedOut: false, resume: (): void => undefined };
    const wake = (): void => wait.resume();
    const timeOut = (): void => {
      wait.isTimedOut = true;
      wake();
    };
    const cancel = timeoutMs === undefined ? null : this.#clock.after(timeoutMs, timeOut);
    this.#waits.add(wake);
    try {
      while (!this.#isClosed && !wait.isTimedOut) {
        await new Promise<void>((resolve) => (wait.resume = resolve));
        if (holds()) return true;
      }
      return false;
    } finally {
      this.#waits.delete(wake);
      cancel?.();
    }
  }

  /** Waits for a retry delay. Ends early if this signal is closed. */
  async pause(milliseconds: number): Promise<void> {
    await this.until(() => false, milliseconds);
  }

  /** Ends all pending and future waits, and cancels their timers. */
  close(): void {
    this.#isClosed = true;
    this.notify();
  }
}
