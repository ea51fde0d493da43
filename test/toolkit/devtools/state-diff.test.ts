/** The inspector's state diffs and value descriptions: their content, and their limits. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Table } from '../../../src/encoding/immutable-sorted-map.ts';
import { differenceOf } from '../../../src/machine/data/plain-difference.ts';
import { diffStates } from '../../../toolkit/devtools/state-diff.ts';
import { partsOf, textOf } from '../../../toolkit/devtools/value-text.ts';

const linesOf = (before: unknown, after: unknown): string[] =>
  diffStates(before, after).changes.map((change) => `${change.path}: ${change.before} > ${change.after}`);

const numbers = (length: number): number[] => Array.from({ length }, (_, i) => i);

test.each<[unknown, unknown, string[]]>([
  [1, 2, ['state: 1 > 2']],
  [{ a: 1, 'b c': 2 }, { a: 1, d: [3] }, ['state["b c"]: 2 > null', 'state.d: null > [3]']],
  [['a', 'b', 'c'], ['b', 'c'], ['state[0]: "a" > null']],
  [['a', 'c'], ['a', 'b', 'c'], ['state[1]: null > "b"']],
  [[{ isDone: false }], [{ isDone: true }], ['state[0].isDone: false > true']],
  [Uint8Array.of(1, 2, 3), Uint8Array.of(1, 255, 3), ['state.subarray(1): Bytes(1) <02> > Bytes(1) <ff>']],
  [`${'a'.repeat(500)}b`, `${'a'.repeat(500)}c`, [`state: "…${'a'.repeat(16)}b" > "…${'a'.repeat(16)}c"`]],
  [new Map([['a', 1n]]), new Map([['a', 2n]]), ['state.get("a"): 1 > 2']],
  [new Date(0), new Date(0), []],
])('compares %o with %o', (before, after, lines) => {
  expect(linesOf(before, after)).toEqual(lines);
});

test('finds a change exactly if two plain values differ', async () => {
  await fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 3 }), fc.jsonValue({ maxDepth: 3 }), (one, other) => {
      const [before, after] = JSON.parse(JSON.stringify([one, other])) as unknown[];
      expect(linesOf(before, structuredClone(before))).toEqual([]);
      expect(linesOf(before, after).length === 0).toBe(differenceOf(before, after) === null);
    }),
  );
});

test('lists exactly the keys that differ between two tables', async () => {
  const before = new Table(numbers(300).map((i) => [2 * i, 0]));
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(650), fc.boolean()), { maxLength: 15 }), (edits) => {
      const after = edits.reduce((table, [key, isSet]) => (isSet ? table.set(key, 1) : table.delete(key)), before);
      const keys = numbers(651).filter((key) => before.get(key) !== after.get(key));
      const lines = keys.map((key) => `state.get(${key}): ${before.get(key) ?? null} > ${after.get(key) ?? null}`);
      expect(linesOf(before, after)).toEqual(lines);
    }),
  );
});

test('skips the shared parts of a large state, and stops at its limits otherwise', () => {
  const rows = numbers(80_000).map((id) => ({ id }));
  const table = new Table(rows.map((row) => [row.id, row]));
  const edited = table.set(5, { id: -1 }).delete(79_000);
  expect(diffStates({ rows, table }, { rows: [...rows, { id: 0 }], table: edited })).toMatchObject({
    changes: [{ path: 'state.rows[80000]' }, { path: 'state.table.get(5).id' }, { path: 'state.table.get(79000)' }],
    isComplete: true,
  });
  const copies = rows.map((row) => ({ ...row }));
  expect(diffStates(rows, copies)).toEqual({ changes: [], isComplete: false });
  expect(diffStates(table, new Table())).toMatchObject({ changes: { length: 20 }, isComplete: false });
  expect(partsOf(table)?.slice(79_999, 80_050)).toEqual([['79999', { id: 79_999 }]]);
  for (const large of [rows, table, 'x'.repeat(1e6), new Uint8Array(1e6), { ['k'.repeat(1e6)]: 1 }]) {
    expect(textOf(large).length).toBeLessThan(200);
  }
});

test('ends for cyclic values, which a byte machine may have', () => {
  const cyclic = (): unknown[] => {
    const value: unknown[] = [];
    value.push(value, value);
    return value;
  };
  expect(textOf(cyclic()).length).toBeLessThan(400);
  expect(diffStates(cyclic(), cyclic()).isComplete).toBe(false);
});
