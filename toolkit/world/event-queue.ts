/**
 * Virtual time: a queue of events, ordered by time, and by creation where times are equal. The clock jumps from event
 * to event, so no run ever waits.
 */

interface Event {
  readonly at: number;
  readonly made: number;
  readonly run: () => void;
}

export class EventQueue {
  /** A binary heap: no event comes before its parent. */
  readonly #heap: Event[] = [];
  readonly #soon: (() => void)[] = [];
  #made = 0;
  #now = 0;

  /** The current virtual time, in milliseconds. */
  get now(): number {
    return this.#now;
  }

  get size(): number {
    return this.#heap.length;
  }

  /** When the next event is due; Infinity when there is none. */
  get nextAt(): number {
    return this.#heap[0]?.at ?? Number.POSITIVE_INFINITY;
  }

  /** Advances the clock to `time` without running events. Events that became due run at the next `step`. */
  skipTo(time: number): void {
    this.#now = Math.max(this.#now, time);
  }

  /** Schedules an event after `milliseconds`. A negative delay counts as 0. */
  after(milliseconds: number, run: () => void): void {
    const event: Event = { at: this.#now + Math.max(0, milliseconds), made: this.#made++, run };
    const heap = this.#heap;
    let place = heap.length;
    heap.push(event);
    while (place > 0) {
      const parent = (place - 1) >> 1;
      const above = heap[parent];
      if (above === undefined || !isBefore(event, above)) break;
      heap[place] = above;
      place = parent;
    }
    heap[place] = event;
  }

  /** Schedules `run` before the next event, without advancing time, like a microtask. */
  soon(run: () => void): void {
    this.#soon.push(run);
  }

  settle(): void {
    for (let run = this.#soon.shift(); run !== undefined; run = this.#soon.shift()) run();
  }

  /** Runs the next event; false when there is none. */
  step(): boolean {
    this.settle();
    const next = this.#heap[0];
    const last = this.#heap.pop();
    if (next === undefined || last === undefined) return false;
    if (next !== last) this.#sink(last);
    this.skipTo(next.at);
    next.run();
    return true;
  }

  /** Replaces the first event, and moves the new one down to its position. */
  #sink(event: Event): void {
    const heap = this.#heap;
    let place = 0;
    for (;;) {
      const left = 2 * place + 1;
      let child = heap[left];
      if (child === undefined) break;
      let at = left;
      const right = heap[left + 1];
      if (right !== undefined && isBefore(right, child)) {
        child = right;
        at = left + 1;
      }
      if (!isBefore(child, event)) break;
      heap[place] = child;
      place = at;
    }
    heap[place] = event;
  }
}

function isBefore(one: Event, other: Event): boolean {
  return one.at < other.at || (one.at === other.at && one.made < other.made);
}
