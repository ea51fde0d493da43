/** `Queue`, a FIFO queue of items, and `SerialQueue`, which runs asynchronous actions one at a time. */

/** A `Queue` compacts its array once at least this many items have been removed and they make up half of it. */
const minRemovedToCompact = 64;

/**
 * A FIFO queue whose `shift` takes amortized constant time. `Array.shift` on 10,000 items takes longer than committing
 * a command.
 */
export class Queue<Item> implements Iterable<Item> {
  /** The backing array. Slots before `#head` are set to undefined, so that removed items can be garbage collected. */
  #items: (Item | undefined)[] = [];
  #head = 0;

  get length(): number {
    return this.#items.length - this.#head;
  }

  /**
   * Returns the item at position `i` from the front, or undefined past the end.
   * @param i must not be negative
   */
  at(i: number): Item | undefined {
    return this.#items[this.#head + i];
  }

  push(item: Item): void {
    this.#items.push(item);
  }

  shift(): Item | undefined {
    if (this.length === 0) return undefined;
    const first = this.#items[this.#head];
    this.#items[this.#head++] = undefined;
    if (this.length === 0 || (this.#head >= minRemovedToCompact && this.#head >= this.length)) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return first;
  }

  /** Removes and returns all items from position `from` to the end. */
  cut(from: number): Item[] {
    return this.#items.splice(this.#head + from) as Item[];
  }

  toArray(): Item[] {
    return this.#items.slice(this.#head) as Item[];
  }

  [Symbol.iterator](): Iterator<Item> {
    return this.toArray().values();
  }
}

const discard = (): void => undefined;

/** Runs asynchronous actions one at a time, in the order in which they were queued. */
export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve();

  /** Runs `action` once all earlier actions have settled, whether they succeeded or failed. */
  run<Result>(action: () => Promise<Result>): Promise<Result> {
    const result = this.#last.then(action);
    // Drop the result too: a store's queue lasts as long as its database, and would retain the last log that was read.
    this.#last = result.then(discard, discard);
    return result;
  }
}
