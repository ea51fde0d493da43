/**
 * Lists the differences between two states as text, with bounded work. A reducer shares the unchanged parts of a state
 * with its predecessor, including the pages of a `Table`, so those parts are skipped by identity.
 */
import type { TablePage } from '../../src/encoding/immutable-sorted-map.ts';
import { isIdentifier, isList, pagesOf, shorten, textOf } from './value-text.ts';

/** One difference. `before` is null for an addition, and `after` for a removal. */
export interface Change {
  readonly path: string;
  readonly before: string | null;
  readonly after: string | null;
}

export interface StateDiff {
  readonly changes: readonly Change[];
  /** False if the comparison has stopped at a limit, so that there may be further changes. */
  readonly isComplete: boolean;
}

const maxChanges = 20;
/** The number of values that one comparison may visit. */
const maxSteps = 50_000;
/** Comparing two list items by identity is this many times cheaper than visiting a value. */
const itemsInStep = 64;
const maxDepth = 64;
const maxPathLength = 120;
/** The number of equal characters that are shown before the first difference of two long strings. */
const contextLength = 16;

/** Stands for the value of a key or position that one side lacks. */
const absent = Symbol('absent');

type Pages = readonly TablePage<unknown, unknown>[];
type Fields = Readonly<Record<string, unknown>>;

export function diffStates(before: unknown, after: unknown): StateDiff {
  const comparison = new Comparison();
  comparison.compare(before, after);
  return { changes: comparison.changes, isComplete: !comparison.isCut };
}

class Comparison {
  readonly changes: Change[] = [];
  isCut = false;
  #steps = 0;
  /** The keys that lead to the current value. Each is formatted only if a change is found. */
  readonly #path: (() => string)[] = [];

  compare(before: unknown, after: unknown): void {
    if (Object.is(before, after)) return;
    if (++this.#steps > maxSteps || this.#path.length > maxDepth) this.isCut = true;
    else if (typeof before === 'string' && typeof after === 'string') this.#compareStrings(before, after);
    else if (!isObject(before) || !isObject(after)) this.#report(before, after);
    else this.#compareObjects(before, after);
  }

  #compareAt(key: () => string, before: unknown, after: unknown): void {
    this.#path.push(key);
    this.compare(before, after);
    this.#path.pop();
  }

  #compareObjects(before: object, after: object): void {
    const pagesBefore = pagesOf(before);
    const pagesAfter = pagesOf(after);
    if (pagesBefore !== null && pagesAfter !== null) this.#compareTables(pagesBefore, pagesAfter);
    else if (before instanceof Uint8Array && after instanceof Uint8Array) this.#compareBytes(before, after);
    else if (Object.getPrototypeOf(before) !== Object.getPrototypeOf(after)) this.#report(before, after);
    else if (isList(before) && isList(after)) this.#compareLists(before, after);
    else if (before instanceof Date) this.compare(textOf(before), textOf(after));
    else if (before instanceof Map && after instanceof Map) this.#compareMaps(before, after);
    else if (before instanceof Set && after instanceof Set) this.#compareLists([...before], [...after]);
    else this.#compareFields(before as Fields, after as Fields);
  }

  /** Returns the number of equal items at the start, and at the end of the rest. */
  #equalEnds(before: ArrayLike<unknown>, after: ArrayLike<unknown>): readonly [start: number, end: number] {
    const shorter = Math.min(before.length, after.length);
    const limit = Math.min(shorter, (maxSteps - this.#steps) * itemsInStep);
    let start = 0;
    let end = 0;
    while (start < limit && Object.is(before[start], after[start])) start++;
    while (start + end < limit && Object.is(before[before.length - 1 - end], after[after.length - 1 - end])) end++;
    this.#steps += (start + end) / itemsInStep;
    if (start + end >= limit && limit < shorter) this.isCut = true;
    return [start, end];
  }

  #compareLists(before: ArrayLike<unknown>, after: ArrayLike<unknown>): void {
    const [start, end] = this.#equalEnds(before, after);
    const itemOf = (list: ArrayLike<unknown>, i: number): unknown => (i < list.length - end ? list[i] : absent);
    for (let i = start; i < Math.max(before.length, after.length) - end && !this.isCut; i++) {
      if (Object.is(before[i], after[i])) this.#steps += 1 / itemsInStep;
      if (this.#steps > maxSteps) this.isCut = true;
      this.#compareAt(() => `[${i}]`, itemOf(before, i), itemOf(after, i));
    }
  }

  /** Reports the range between the first and the last byte that differ. */
  #compareBytes(before: Uint8Array, after: Uint8Array): void {
    const [start, end] = this.#equalEnds(before, after);
    if (this.isCut || (start === before.length && start === after.length)) return;
    this.#path.push(() => `.subarray(${start})`);
    this.#report(before.subarray(start, before.length - end), after.subarray(start, after.length - end));
    this.#path.pop();
  }

  #compareStrings(before: string, after: string): void {
    const [start] = this.#equalEnds(before, after);
    if (start <= 2 * contextLength) this.#report(before, after);
    else this.#report(`…${before.slice(start - contextLength)}`, `…${after.slice(start - contextLength)}`);
  }

  #compareFields(before: Fields, after: Fields): void {
    const valueOf = (fields: Fields, key: string): unknown => (Object.hasOwn(fields, key) ? fields[key] : absent);
    const keys = [...Object.keys(before), ...Object.keys(after).filter((key) => !Object.hasOwn(before, key))];
    for (const key of keys) {
      if (this.isCut) return;
      const name = (): string => (isIdentifier(key) ? `.${key}` : `[${textOf(key, 40)}]`);
      this.#compareAt(name, valueOf(before, key), valueOf(after, key));
    }
  }

  #compareMaps(before: ReadonlyMap<unknown, unknown>, after: ReadonlyMap<unknown, unknown>): void {
    const valueOf = (map: typeof before, key: unknown): unknown => (map.has(key) ? map.get(key) : absent);
    for (const key of new Set([...before.keys(), ...after.keys()])) {
      if (this.isCut) return;
      this.#compareEntry(key, valueOf(before, key), valueOf(after, key));
    }
  }

  /** Merges the sorted entries of the pages that the tables do not share. */
  #compareTables(before: Pages, after: Pages): void {
    const [start, end] = this.#equalEnds(before, after);
    const own = before.slice(start, before.length - end);
    const other = after.slice(start, after.length - end);
    const old = entriesOf(own, new Set(other));
    const added = entriesOf(other, new Set(own));
    let left = old.next().value;
    let right = added.next().value;
    while ((left !== undefined || right !== undefined) && !this.isCut) {
      if (++this.#steps > maxSteps) this.isCut = true;
      const isLeft = left !== undefined && (right === undefined || !((right.key as string) < (left.key as string)));
      const isRight = !isLeft || right?.key === left?.key;
      this.#compareEntry((isLeft ? left : right)?.key, isLeft ? left?.value : absent, isRight ? right?.value : absent);
      if (isLeft) left = old.next().value;
      if (isRight) right = added.next().value;
    }
  }

  #compareEntry(key: unknown, before: unknown, after: unknown): void {
    this.#compareAt(() => `.get(${textOf(key, 40)})`, before, after);
  }

  #report(before: unknown, after: unknown): void {
    if (this.changes.length === maxChanges) {
      this.isCut = true;
      return;
    }
    const path = shorten(`state${this.#path.map((key) => key()).join('')}`, maxPathLength);
    const describe = (value: unknown): string | null => (value === absent ? null : textOf(value));
    this.changes.push({ path, before: describe(before), after: describe(after) });
  }
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

function* entriesOf(
  pages: Pages,
  shared: ReadonlySet<unknown>,
): Generator<{ readonly key: unknown; readonly value: unknown }, undefined> {
  for (const page of pages) {
    if (!shared.has(page)) for (const [i, key] of page.keys.entries()) yield { key, value: page.values[i] };
  }
  return undefined;
}
