/** A map from log indexes to values, for the safety checks. Consecutive indexes with equal values share one range. */
import type { Index } from '../../src/core/types.ts';
import { countWhile } from './recording.ts';

interface Range<Value> {
  readonly first: Index;
  last: Index;
  readonly value: Value;
}

export class RangeMap<Value> {
  /** Disjoint, and in ascending order. */
  readonly #ranges: Range<Value>[] = [];
  readonly #equals: (one: Value, other: Value) => boolean;

  constructor(equals: (one: Value, other: Value) => boolean = Object.is) {
    this.#equals = equals;
  }

  get(index: Index): Value | undefined {
    const range = this.#ranges[this.#countBefore(index)];
    return range !== undefined && range.first <= index ? range.value : undefined;
  }

  set(index: Index, value: Value): void {
    let place = this.#countBefore(index);
    const old = this.#ranges[place];
    if (old !== undefined && old.first <= index) {
      if (this.#equals(old.value, value)) return;
      const head = old.first < index ? [{ ...old, last: index - 1 }] : [];
      const tail = index < old.last ? [{ ...old, first: index + 1 }] : [];
      this.#ranges.splice(place, 1, ...head, ...tail);
      place += head.length;
    }
    const previous = this.#ranges[place - 1];
    if (previous?.last === index - 1 && this.#equals(previous.value, value)) previous.last = index;
    else this.#ranges.splice(place, 0, { first: index, last: index, value });
  }

  /** Yields the ranges between two indexes, inclusive, clipped to them. */
  *between(first: Index, last: Index): Generator<Range<Value>> {
    for (let place = this.#countBefore(first); ; place++) {
      const range = this.#ranges[place];
      if (range === undefined || range.first > last) return;
      yield { first: Math.max(first, range.first), last: Math.min(last, range.last), value: range.value };
    }
  }

  #countBefore(index: Index): number {
    return countWhile(this.#ranges, ({ last }) => last < index);
  }
}
