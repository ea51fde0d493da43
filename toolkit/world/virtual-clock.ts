/**
 * A clock that a test advances manually, for a process that is always awake. Events run in time order, without real
 * delays.
 */
import { EventQueue } from './event-queue.ts';
import { ProcessClock } from './process-clock.ts';

export class VirtualClock extends ProcessClock {
  constructor(queue: EventQueue = new EventQueue()) {
    super(queue);
    this.setResolution(0);
  }

  /** Runs all deferred callbacks, including those of other processes that share the event queue. */
  override settle(): void {
    super.settle();
    this.queue.settle();
  }

  /** Runs the next event. Returns false if none is due by the time `limit`. */
  step(limit: number): boolean {
    this.queue.settle();
    return this.queue.nextAt <= limit && this.queue.step();
  }

  pass(milliseconds: number): void {
    const end = this.queue.now + milliseconds;
    while (this.step(end));
    this.queue.skipTo(end);
  }

  /** Advances time by up to `milliseconds`, and stops at the instant at which `isBusy` becomes true. */
  passUnless(isBusy: () => boolean, milliseconds: number): void {
    const { queue } = this;
    const end = queue.now + milliseconds;
    this.pass(0);
    while (queue.now < end && !isBusy()) {
      queue.skipTo(Math.min(queue.nextAt, end));
      this.pass(0);
    }
  }

  /** Advances time without running events, as if every computer were asleep. Events that became due run afterwards. */
  sleep(milliseconds: number): void {
    this.queue.skipTo(this.queue.now + milliseconds);
  }

  until(holds: () => boolean, what: string, limit = 60_000): void {
    const end = this.queue.now + limit;
    while (!holds()) if (!this.step(end)) throw new Error(`timed out after ${limit} ms waiting for: ${what}`);
  }
}
