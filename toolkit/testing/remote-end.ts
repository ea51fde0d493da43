/**
 * Simulates the latency and the bandwidth limit that the `FaultyLink` at the other end of a link would apply. A server
 * has no such layer, so the page's layer does both halves.
 */
import type { Clock } from '../../src/clock.ts';
import type { Lane } from '../../src/transport/link.ts';

interface Delayed {
  readonly due: number;
  readonly run: () => void;
}

export class RemoteEnd {
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  /** The incoming events, in their order of arrival. A server's link is one TCP stream, so none overtakes another. */
  readonly #delayed: Delayed[] = [];
  /** When each lane will have transmitted all earlier outgoing frames. */
  readonly #idleAt: Record<Lane, number> = { control: 0, bulk: 0 };

  constructor(clock: Pick<Clock, 'now' | 'after'>) {
    this.#clock = clock;
  }

  /** Handles an incoming event after `milliseconds`, and after all earlier ones. */
  delay(milliseconds: number, run: () => void): void {
    if (this.#delayed.push({ due: this.#clock.now() + milliseconds, run }) === 1) this.#runDue();
  }

  #runDue(): void {
    for (let [next] = this.#delayed; next !== undefined; [next] = this.#delayed) {
      const early = next.due - this.#clock.now();
      if (early > 0) {
        this.#clock.after(early, () => this.#runDue());
        return;
      }
      next.run();
      this.#delayed.shift();
    }
  }

  /** Returns how long the bandwidth limit delays an outgoing frame, in milliseconds. */
  transmissionMs(bytes: number, lane: Lane, bytesPerSecond: number): number {
    const now = this.#clock.now();
    const start = bytesPerSecond === Infinity ? now : Math.max(now, this.#idleAt[lane]);
    this.#idleAt[lane] = start + (1000 * bytes) / bytesPerSecond;
    return this.#idleAt[lane] - now;
  }
}
