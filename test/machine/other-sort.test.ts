import { expect, test } from 'vitest';
import { seededRandom } from '../../src/core/random.ts';
import { type SortStyle, withOtherSort } from '../../src/machine/environment/other-sort.ts';

const byTens = (one = 0, other = 0): number => Math.floor(one / 10) - Math.floor(other / 10);

function failureOf(action: () => unknown): string {
  try {
    return `returns ${String(action())}`;
  } catch (cause) {
    return String(cause);
  }
}

test.each<SortStyle>([
  { first: 'earlier', from: 'start' },
  { first: 'earlier', from: 'end' },
  { first: 'later', from: 'start' },
  { first: 'later', from: 'end' },
])('a consistent comparator gives the results of the engine: %o', (style) => {
  const random = seededRandom(1);
  const { sort } = Array.prototype;
  for (let length = 0; length < 40; length++) {
    const numbers = Array.from({ length }, () => random.below(50));
    const sparse = numbers.map((it) => (it % 7 === 0 ? undefined : it));
    for (const i of sparse.keys()) if (random.below(5) === 0) Reflect.deleteProperty(sparse, i);
    const results = (): unknown[] => [
      sparse.slice().sort(byTens),
      sparse.toSorted(byTens),
      sparse.slice(),
      numbers.map(String).toSorted(),
      numbers.toSorted(() => Number.NaN),
      Uint8Array.from(numbers).sort(byTens),
      Float64Array.from(numbers).toSorted(byTens),
      failureOf(() => (Object.freeze([...numbers]) as number[]).sort(byTens)),
      failureOf(() => numbers.toSorted(() => 1n as unknown as number)),
    ];
    expect(withOtherSort(() => style, results)).toStrictEqual(results());
  }
  expect(Array.prototype.sort).toBe(sort);
});
