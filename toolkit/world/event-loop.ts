/**
 * The event loop of a simulated process: runs one event after another, each followed by the work that it deferred. It
 * can be frozen, slow, or blocked between an event and its effects; events that happen meanwhile wait.
 */
import type { EventQueue } from './event-queue.ts';

export class EventLoop {
  /** Virtual time, which all processes share. */
  readonly queue: EventQueue;
  readonly #settled: () => void;
  readonly #cost: () => number;
  readonly #deferred: (() => void)[] = [];
  #isInEvent = false;
  #isOver = false;
  #isFrozen = false;
  /** The virtual time until which the process is busy, in milliseconds. */
  #busyUntil = 0;
  /** Events queued while the loop is frozen or busy. */
  #backlog: (() => void)[] = [];
  #isCatchingUp = false;
  /** Milliseconds for which the next event blocks between its input and its output. */
  nextBlock = 0;

  /**
   * @param settled called at the end of each event
   * @param cost milliseconds that an event takes
   */
  constructor(queue: EventQueue, settled: () => void = () => undefined, cost: () => number = () => 0) {
    this.queue = queue;
    this.#settled = settled;
    this.#cost = cost;
  }

  /**
   * Schedules `callback` for the end of the current event. Outside an event (after a promise), it runs before the next
   * one.
   */
  defer(callback: () => void): void {
    if (this.#deferred.push(callback) > 1 || this.#isInEvent) return;
    this.queue.soon(() => {
      this.run(() => undefined);
    });
  }

  /** Runs all deferred callbacks, including those that they defer. */
  settle(): void {
    for (let next = this.#deferred.shift(); next !== undefined; next = this.#deferred.shift()) next();
  }

  /** Runs an event: now, or as soon as the loop is awake. */
  run(action: () => void): void {
    if (this.#isOver) return;
    if (this.#isFrozen || this.#busyUntil > this.queue.now || this.#isCatchingUp) {
      this.#backlog.push(() => {
        this.#perform(action);
      });
      if (!this.#isFrozen) this.#wakeWhenFree();
      return;
    }
    this.#perform(action);
  }

  #perform(action: () => void): void {
    if (this.#isOver) return;
    this.#inEvent(action);
    if (this.nextBlock > 0) {
      // The effects of the event come after the block, and so do all other events.
      this.#busyUntil = this.queue.now + this.nextBlock;
      this.nextBlock = 0;
      this.#backlog.unshift(() => {
        this.#settleUnlessOver();
      });
      this.#wakeWhenFree();
      return;
    }
    this.#settleUnlessOver();
    const cost = this.#cost();
    if (cost > 0) this.#busyUntil = this.queue.now + cost;
  }

  #settleUnlessOver(): void {
    if (this.#isOver) return;
    this.#inEvent(() => {
      this.settle();
      this.#settled();
    });
  }

  #inEvent(work: () => void): void {
    this.#isInEvent = true;
    try {
      work();
    } finally {
      this.#isInEvent = false;
    }
  }

  #wakeWhenFree(): void {
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    this.queue.after(this.#busyUntil - this.queue.now, () => {
      if (this.#isOver) return;
      this.#isCatchingUp = false;
      this.#catchUp();
    });
  }

  #catchUp(): void {
    while (!this.#isFrozen && this.#busyUntil <= this.queue.now) {
      const next = this.#backlog.shift();
      if (next === undefined) return;
      next();
    }
    if (!this.#isFrozen && this.#backlog.length > 0) this.#wakeWhenFree();
  }

  get isFrozen(): boolean {
    return this.#isFrozen;
  }

  /** The milliseconds until a blocked or slow event ends; 0 if there is none. */
  get busyMs(): number {
    return this.#isOver ? 0 : Math.max(0, this.#busyUntil - this.queue.now);
  }

  /** Whether the loop is neither frozen nor ended. */
  get isAwake(): boolean {
    return !this.#isFrozen && !this.#isOver;
  }

  /** Suspends the loop: events are queued until `thaw`. */
  freeze(): void {
    this.#isFrozen = true;
  }

  thaw(): void {
    if (!this.#isFrozen) return;
    this.#isFrozen = false;
    this.#catchUp();
  }

  /** Drops all events from now on. */
  end(): void {
    this.#isOver = true;
    this.#backlog = [];
  }
}
