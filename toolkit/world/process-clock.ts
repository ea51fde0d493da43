/**
 * Time as one process sees it: the clock may run fast or slow, stand still, jump, or have coarse steps, and timers may
 * be limited to one per second or minute, as in hidden tabs.
 */
import type { Clock } from '../../src/clock.ts';
import { EventLoop } from './event-loop.ts';

export class ProcessClock extends EventLoop implements Clock {
  #rate = 1;
  /** A reference point: the value (`shown`) that this clock had at the virtual time `virtual`. */
  #base = { virtual: this.queue.now, shown: this.queue.now };
  #resolution = 1e-3;
  /** The offset from the monotonic clock to the wall clock, in milliseconds. */
  wallOffset = 1_700_000_000_000;
  #timerClamp = 0;
  readonly #timers: Set<() => void> = new Set();

  #exact(): number {
    const { virtual, shown } = this.#base;
    return shown + (this.queue.now - virtual) * this.#rate;
  }

  now(): number {
    const exact = this.#exact();
    const step = this.#resolution;
    return step === 0 ? exact : Math.floor(exact / step) * step;
  }

  wallTime(): number {
    return this.now() + this.wallOffset;
  }

  /** Sets the clock's speed relative to virtual time: 1 is accurate, and 0 stops it. */
  setRate(rate: number): void {
    this.#base = { virtual: this.queue.now, shown: this.#exact() };
    this.#rate = rate;
  }

  /** Throttles timers to fire at most once per `milliseconds`, as in a hidden tab. 0 removes the throttle. */
  clampTimers(milliseconds: number): void {
    this.#timerClamp = milliseconds;
    for (const arm of this.#timers) arm();
  }

  /** Whether timers are throttled, as in a hidden page. */
  get isClamped(): boolean {
    return this.#timerClamp > 0;
  }

  /** Moves the clock forward, as after a sleep. */
  jump(milliseconds: number): void {
    this.#base = { virtual: this.queue.now, shown: this.#exact() + milliseconds };
  }

  /** Sets the clock's resolution in milliseconds; 0 means exact. */
  setResolution(milliseconds: number): void {
    this.#resolution = milliseconds;
  }

  after(milliseconds: number, callback: () => void): () => void {
    return this.#startTimer('once', milliseconds, callback);
  }

  every(milliseconds: number, callback: () => void): () => void {
    return this.#startTimer('repeating', milliseconds, callback);
  }

  #startTimer(kind: 'once' | 'repeating', milliseconds: number, callback: () => void): () => void {
    let armed = 0;
    const arm = (): void => {
      const own = ++armed;
      const wait = Math.max(milliseconds / (this.#rate > 0 ? this.#rate : 1), this.#timerClamp);
      this.queue.after(wait, () => {
        if (own !== armed) return;
        this.run(() => {
          if (own !== armed) return;
          if (kind === 'repeating') arm();
          else this.#timers.delete(arm);
          callback();
        });
      });
    };
    this.#timers.add(arm);
    arm();
    return () => {
      armed = -1;
      this.#timers.delete(arm);
    };
  }

  random(): number {
    return 0.5;
  }

  later(callback: () => void): void {
    this.queue.after(0, () => this.run(callback));
  }
}
