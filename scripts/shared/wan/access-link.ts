/** Models one direction of a site's connection to the internet: loss, a bandwidth limit with a queue, and delay. */
import { Queue } from '../../../src/queue.ts';

export interface LinkConditions {
  /** The one-way delay. */
  readonly delayMs: number;
  /** The fraction of packets that are dropped at random. */
  readonly loss: number;
  /** The bandwidth in kbit/s; null for no limit. */
  readonly kbitPerSecond: number | null;
}

export interface LinkEnvironment {
  now(): number;
  after(milliseconds: number, run: () => void): void;
  /** Returns a number from 0 to 1, excluding 1. */
  random(): number;
}

export class AccessLink {
  conditions: LinkConditions = { delayMs: 0, loss: 0, kbitPerSecond: null };
  /** The bytes of all packets that entered the link, including the dropped ones. */
  bytes = 0;
  readonly #environment: LinkEnvironment;
  readonly #maxQueueMs: number;
  readonly #inFlight = new Queue<{ readonly due: number; readonly deliver: () => void }>();
  #busyUntil = 0;
  #isTimerSet = false;

  /** @param maxQueueMs a packet is dropped if it would wait longer than this for a limited link */
  constructor(environment: LinkEnvironment, maxQueueMs = 300) {
    this.#environment = environment;
    this.#maxQueueMs = maxQueueMs;
  }

  /** Calls `deliver` when a packet of this size has crossed the link, unless it is dropped. Preserves the order. */
  carry(bytes: number, deliver: () => void): void {
    const { delayMs, loss, kbitPerSecond } = this.conditions;
    const now = this.#environment.now();
    this.bytes += bytes;
    if (this.#environment.random() < loss || this.#busyUntil - now > this.#maxQueueMs) return;
    this.#busyUntil = Math.max(now, this.#busyUntil) + (kbitPerSecond === null ? 0 : (8 * bytes) / kbitPerSecond);
    this.#inFlight.push({ due: this.#busyUntil + delayMs, deliver });
    if (!this.#isTimerSet) this.#deliverDue();
  }

  #deliverDue(): void {
    this.#isTimerSet = false;
    for (let next = this.#inFlight.at(0); next !== undefined; next = this.#inFlight.at(0)) {
      const remainingMs = next.due - this.#environment.now();
      if (remainingMs > 0) {
        this.#isTimerSet = true;
        this.#environment.after(remainingMs, () => this.#deliverDue());
        return;
      }
      this.#inFlight.shift();
      next.deliver();
    }
  }
}
