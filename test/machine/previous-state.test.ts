/** `canonical` uses the previous state to skip elements. Sizes and depths decide rejections, and must not change. */
import { expect, test } from 'vitest';
import { type Random, seededRandom } from '../../src/core/random.ts';
import { Table } from '../../src/encoding/immutable-sorted-map.ts';
import { canonical, NotPlain, sizeOf } from '../../src/machine/data/plain-data.ts';

const nested = (levels: number, inner: unknown): unknown => (levels === 0 ? inner : [nested(levels - 1, inner)]);

/** Returns how many more arrays a canonical value can be wrapped in. */
function spareDepth(value: unknown): number {
  let wrapped = value;
  for (let levels = 0; ; levels++) {
    try {
      wrapped = canonical([wrapped]);
    } catch {
      return levels;
    }
  }
}

function elementOf(random: Random): unknown {
  const text = 'x'.repeat(random.below(3));
  if (random.below(40) === 0) return nested(random.below(20), text);
  const wide = (): object => Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`k${i}`, text]));
  const objects = [() => ({ text }), () => new Date(1), () => new Uint8Array(3), () => new Table([[1, text]]), wide];
  return objects[random.below(10)]?.() ?? [text, 0, -0, Number.NaN, null, undefined][random.below(6)];
}

const kinds = { 'mixed elements': elementOf, 'equal elements': () => 'same', 'undefined elements': () => undefined };

test.each(Object.entries(kinds))('an edit of %s has the same value, size and depth as without the hint', (_, make) => {
  for (let seed = 0; seed < 10; seed++) {
    const random = seededRandom(seed);
    const elements = (length: number): unknown[] => Array.from({ length }, () => make(random));
    let state = canonical({ lists: [elements(100)] });
    for (let turn = 0; turn < 40; turn++) {
      const [list = []] = state.lists;
      const most = random.below(3) === 0 ? 50 : 3;
      const edited = list.toSpliced(random.below(list.length + 1), random.below(most), ...elements(random.below(most)));
      const expected = canonical({ lists: [edited] });
      state = canonical({ lists: [edited] }, state);
      expect([sizeOf(state), spareDepth(state)], `seed ${seed}`).toEqual([sizeOf(expected), spareDepth(expected)]);
      expect(state).toEqual(expected);
      expect(state.lists[0]?.every((element) => Object.is(canonical(element), element))).toBe(true);
    }
  }
});

test.each([0, 50, 100])('a value that is not plain data is refused at position %i of a long array', (position) => {
  const previous = canonical(Array.from({ length: 100 }, (_, id): unknown => ({ id })));
  const edited = previous.toSpliced(position, 0, new Set());
  expect(() => canonical(edited, previous)).toThrow(NotPlain);
  expect(() => canonical(edited, Object.freeze([...edited]))).toThrow(NotPlain);
});

test.each([0, 50, 99])('removing the deepest element at position %i makes an array shallow again', (position) => {
  const previous = canonical(Array.from({ length: 100 }, (_, id) => nested(id === position ? 20 : 1, id)));
  expect(spareDepth(canonical(previous.toSpliced(position, 1), previous))).toBe(spareDepth(previous) + 19);
});
