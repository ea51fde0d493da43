/**
 * The timer of a `TickPacer`. It either fires at a fixed interval, or sleeps. A sleeping timer stands for one that
 * fires on every tick: it skips the calls before a deadline, and `takeSkipped` returns the instants that they would
 * have had. Consecutive sleeps of one length use one repeating timer, which the members of a host share. Such a timer
 * may fire early the first time.
 */
import type { Clock } from '../clock.ts';
import { pauseTicks } from './ticker.ts';

interface Sleep {
  readonly since: number;
  /** The length of the sleep. The timer fires for its last tick, and skips the others. */
  ticks: number;
  /** The number of skipped ticks that `takeSkipped` has returned. */
  taken: number;
}

export class TickTimer {
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #fire: () => void;
  #cancel: () => void = () => undefined;
  /** The interval of the repeating timer in ticks; null if there is none. */
  #interval: number | null = null;
  #sleep: Sleep | null = null;
  #isStopped = false;

  constructor(clock: Clock, tickMs: number, fire: () => void) {
    this.#clock = clock;
    this.#tickMs = tickMs;
    this.#fire = fire;
  }

  get isSleeping(): boolean {
    return this.#sleep !== null;
  }

  /** The number of ticks that one call stands for. Skipped ticks are delivered separately. */
  get ticksPerCall(): number {
    return this.#sleep === null ? (this.#interval ?? 1) : 1;
  }

  /** Fires once in `ticks` ticks from now on. */
  repeat(ticks: number): void {
    this.#sleep = null;
    if (ticks === this.#interval || this.#isStopped) return;
    this.#cancel();
    this.#interval = ticks;
    this.#cancel = this.#clock.every(ticks * this.#tickMs, this.#fire);
  }

  /** Sleeps for `ticks` ticks. Call it only when the timer has just fired. */
  sleep(ticks: number): void {
    this.repeat(ticks);
    if (!this.#isStopped) this.#sleep = { since: this.#clock.now(), ticks, taken: 0 };
  }

  /** Shortens a sleep, so that the timer fires on the next tick. That call must set the timer again. */
  interrupt(): void {
    const sleep = this.#sleep;
    if (sleep === null) return;
    const sleptMs = this.#clock.now() - sleep.since;
    const next = Math.floor(sleptMs / this.#tickMs) + 1;
    if (next >= sleep.ticks) return;
    sleep.ticks = next;
    this.#cancel();
    this.#interval = null;
    this.#cancel = this.#clock.after(next * this.#tickMs - sleptMs, this.#fire);
  }

  /**
   * Returns the instant of the next skipped tick that has passed; null if there is none. If the timer is overdue, the
   * process may have been paused for the whole sleep, so the remaining ticks count as part of that pause (E20).
   */
  takeSkipped(): number | null {
    const sleep = this.#sleep;
    if (sleep === null) return null;
    const slept = (this.#clock.now() - sleep.since) / this.#tickMs;
    const next = sleep.taken + 1;
    if (next > slept || next >= sleep.ticks || slept >= sleep.ticks + pauseTicks) return null;
    sleep.taken = next;
    return sleep.since + next * this.#tickMs;
  }

  /** Stops the timer permanently. */
  stop(): void {
    this.#isStopped = true;
    this.#sleep = null;
    this.#cancel();
  }
}
