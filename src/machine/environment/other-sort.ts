/**
 * Sorts as another engine might. The standard fixes the result of a sort only for a consistent comparator, and leaves
 * the order of the comparisons to the engine.
 */
import { type Replacements, withReplacements } from './replacements.ts';

type Compare = (one: unknown, other: unknown) => number;
type List = Record<number, unknown> & { readonly length: number };
type Sort = (this: unknown, compare?: unknown) => List;

/** One of the ways in which a stable merge sort can compare. */
export interface SortStyle {
  /** Which of two items is the comparator's first argument. Firefox passes the earlier one, and Chromium the later. */
  readonly first: 'earlier' | 'later';
  /** The end at which two sorted halves are merged. */
  readonly from: 'start' | 'end';
}

/** Returns a style that differs from this engine's in the order of the comparator's arguments, and of its calls. */
export function foreignStyle(): SortStyle {
  let first: SortStyle['first'] = 'earlier';
  (['earlier', 'later'] as const).toSorted((_, second) => {
    first = second;
    return 0;
  });
  return { first, from: 'end' };
}

function mergeSort(items: readonly unknown[], compare: Compare, style: SortStyle): readonly unknown[] {
  if (items.length < 2) return items;
  const middle = items.length >> 1;
  const left = mergeSort(items.slice(0, middle), compare, style);
  const right = mergeSort(items.slice(middle), compare, style);
  // `Math.sign` converts the result to a number as a sort does, so it throws for a BigInt.
  const isSwapped = (earlier: unknown, later: unknown): boolean =>
    style.first === 'earlier' ? Math.sign(compare(earlier, later)) > 0 : Math.sign(compare(later, earlier)) < 0;
  const merged: unknown[] = [];
  if (style.from === 'start') {
    let l = 0;
    let r = 0;
    while (l < left.length && r < right.length) merged.push(isSwapped(left[l], right[r]) ? right[r++] : left[l++]);
    return [...merged, ...left.slice(l), ...right.slice(r)];
  }
  let l = left.length;
  let r = right.length;
  while (l > 0 && r > 0) merged.push(isSwapped(left[l - 1], right[r - 1]) ? left[--l] : right[--r]);
  return [...left.slice(0, l), ...right.slice(0, r), ...merged.reverse()];
}

function replacementOf(original: Sort, chooseStyle: () => SortStyle | null): Sort {
  return function (this: unknown, compare) {
    const style = typeof compare === 'function' ? chooseStyle() : null;
    if (style === null) return original.call(this, compare);
    // The engine refuses a frozen array, makes the copy for `toSorted`, and moves `undefined` and holes to the end.
    const list = original.call(this, () => 0);
    const items = Array.from(list).filter((item) => item !== undefined);
    if (items.length < 2) return list;
    for (const [i, item] of mergeSort(items, compare as Compare, style).entries()) list[i] = item;
    return list;
  };
}

/**
 * Runs a synchronous action in which `sort` and `toSorted` of arrays and typed arrays use another algorithm.
 * @param chooseStyle is called for each sort that has a comparator. With null, the engine sorts.
 * @throws RaftError MACHINE_EXHAUSTED if the globals are frozen; or whatever `action` throws
 */
export function withOtherSort<Value>(chooseStyle: () => SortStyle | null, action: () => Value): Value {
  let isActive = true;
  // A package can keep a replacement beyond the call.
  const styleNow = (): SortStyle | null => (isActive ? chooseStyle() : null);
  const install = (replacements: Replacements): void => {
    replacements.whenRestored(() => (isActive = false));
    for (const prototype of [Array.prototype, Object.getPrototypeOf(Uint8Array.prototype) as object]) {
      for (const name of ['sort', 'toSorted'])
        replacements.put(prototype, name, replacementOf(Reflect.get(prototype, name) as Sort, styleNow));
    }
  };
  return withReplacements(install, action);
}
