import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decode, encode } from '../../src/encoding/msgpack.ts';
import { Table } from '../../src/encoding/immutable-sorted-map.ts';

const sorted = (model: Map<string, number>): [string, number][] => [...model].sort(([a], [b]) => (a < b ? -1 : 1));
/** Random keys. Some of them start a new page, so that even small tables have several pages. */
const aKey = fc.oneof(
  fc.string({ maxLength: 2 }),
  fc.nat(300).map(String),
  fc.constantFrom('a', 'b', 'ä', '\u{1f600}', 'ﬀ', '__proto__'),
);

test('a Table is immutable and sorted by key, and its page layout does not depend on the order of operations', async () => {
  const step = fc.record({ key: aKey, value: fc.option(fc.nat(), { nil: undefined }) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 300 }), aKey, (steps, from) => {
      let table = new Table<string, number>();
      const model = new Map<string, number>();
      for (const { key, value } of steps) {
        const before = [...table];
        const old = table;
        table = value === undefined ? table.delete(key) : table.set(key, value);
        if (value === undefined) model.delete(key);
        else model.set(key, value);
        expect([...old]).toEqual(before);
        expect(table.get(key)).toBe(value);
        expect(table.has(key)).toBe(value !== undefined);
      }
      expect([...table]).toEqual(sorted(model));
      expect([...table.from(from)]).toEqual(sorted(model).filter(([key]) => key >= from));
      expect([[...table.keys()], [...table.values()]]).toEqual([
        sorted(model).map(([key]) => key),
        sorted(model).map(([, value]) => value),
      ]);
      expect(table.size).toBe(model.size);
      const pages = Table.pagesOf(table);
      expect(pages).toEqual(Table.pagesOf(new Table(model)));
      expect(pages).toEqual(Table.pagesOf(decode(encode(table)) as typeof table));
    }),
    { numRuns: 100 },
  );
});

test.each([
  ['upwards', (i: number): number => i],
  ['downwards', (i: number): number => 5000 - i],
  ['in random order', (i: number): number => (i * 2741) % 5003],
])('a Table with 5000 keys inserted %s has small pages, and an update copies only one page', (_, keyOf) => {
  let table = new Table<number, string>();
  for (let i = 0; i < 5000; i++) table = table.set(keyOf(i), `${i}`);
  expect([table.size, table.get(keyOf(1234)), table.get(-1)]).toEqual([5000, '1234', undefined]);
  const pages = Table.pagesOf(table);
  expect(Math.max(...pages.map(({ keys }) => keys.length))).toBeLessThan(600);
  const changed = Table.pagesOf(table.set(keyOf(7), 'other'));
  expect(changed.filter((page) => !pages.includes(page))).toHaveLength(1);
  for (let i = 0; i < 5000; i++) table = table.delete(keyOf(i));
  expect([table.size, [...table]]).toEqual([0, []]);
});

test('a `set` or `delete` without effect returns the same Table instance', () => {
  const table = new Table([
    ['a', 1],
    ['b', 2],
  ]);
  expect(table.set('a', 1)).toBe(table);
  expect(table.delete('c')).toBe(table);
  expect(new Table<string, number>().delete('c').size).toBe(0);
});

test('the keys of a Table must be all strings or all finite numbers', () => {
  const numbers = new Table<string | number, boolean>([[1, true]]);
  for (const key of ['1', Number.NaN, Number.POSITIVE_INFINITY, null, {}]) {
    expect(() => numbers.set(key as number, true)).toThrow(TypeError);
  }
  expect(() => new Table<string | number, boolean>([...numbers, ['a', true]])).toThrow('this table has');
  expect([...numbers.set(-0, false)]).toEqual([
    [0, false],
    [1, true],
  ]);
});

test('decoding rejects a truncated Table, or one whose keys are out of order', () => {
  const bytes = encode(
    new Table([
      ['a', 1],
      ['b', 2],
    ]),
  );
  const swapped = bytes.slice();
  [swapped[swapped.length - 4], swapped[swapped.length - 2]] = [bytes.at(-2) ?? 0, bytes.at(-4) ?? 0];
  expect(() => decode(swapped)).toThrow('out of order');
  for (let end = 0; end < bytes.length; end++) expect(() => decode(bytes.subarray(0, end))).toThrow();
});

test('JSON.stringify and deep equality use the entries of a Table', () => {
  const table = new Table([['a', { title: 'x' }]]);
  expect(JSON.stringify({ table })).toBe('{"table":{"a":{"title":"x"}}}');
  expect({ table }).toEqual({ table: new Table([['a', { title: 'x' }]]) });
  expect({ table }).not.toEqual({ table: new Table([['a', { title: 'y' }]]) });
});
