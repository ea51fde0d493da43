import type { Clock } from '../clock.ts';

interface SharedTimer {
  readonly callbacks: Set<() => void>;
  readonly stop: () => void;
}

/**
 * A clock shared by all members on a host, which coalesces timers of the same interval into one. Messages that several
 * groups send to one peer in that task are batched, and a hidden tab wakes up only once.
 */
export class MemberClock implements Clock {
  readonly #clock: Clock;
  readonly #timers = new Map<number, SharedTimer>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    return this.#clock.now();
  }

  wallTime(): number {
    return this.#clock.wallTime();
  }

  random(): number {
    return this.#clock.random();
  }

  after(milliseconds: number, callback: () => void): () => void {
    return this.#clock.after(milliseconds, callback);
  }

  /** Adds `callback` to the shared timer for this interval. The first call may come early if that timer is running. */
  every(milliseconds: number, callback: () => void): () => void {
    const timer = this.#timers.get(milliseconds) ?? this.#start(milliseconds);
    // Wrap the callback, because two members may pass the same function and the set would merge them.
    const call = (): void => {
      callback();
    };
    timer.callbacks.add(call);
    return () => {
      if (!timer.callbacks.delete(call) || timer.callbacks.size > 0) return;
      this.#timers.delete(milliseconds);
      timer.stop();
    };
  }

  #start(milliseconds: number): SharedTimer {
    const callbacks = new Set<() => void>();
    const stop = this.#clock.every(milliseconds, () => {
      for (const call of callbacks) this.#isolated(call);
    });
    const timer = { callbacks, stop };
    this.#timers.set(milliseconds, timer);
    return timer;
  }

  /** Runs one timer callback and rethrows its error asynchronously, so that the other members still get their tick. */
  #isolated(call: () => void): void {
    try {
      call();
    } catch (error) {
      this.#clock.defer(() => {
        throw error;
      });
    }
  }

  defer(callback: () => void): void {
    this.#clock.defer(callback);
  }

  later(callback: () => void): void {
    this.#clock.later(callback);
  }
}
