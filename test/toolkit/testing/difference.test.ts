/** Tests the comparison by content that the convergence check and the chaos checker use. */
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Table } from '../../../src/index.ts';
import { firstDifference, haveSameContent, missing } from '../../../toolkit/testing/difference.ts';

const seats = (owner: string) => new Table([['A1', { owner }]]);

test.each([
  [{ seats: seats('ann') }, { seats: seats('bob') }, '.seats.get("A1").owner', 'ann', 'bob'],
  [new Table([[1, undefined]]), new Table(), '.get(1)', undefined, missing],
  [new Map([['x', seats('ann')]]), new Map([['x', seats('bob')]]), '.get("x").get("A1").owner', 'ann', 'bob'],
  [{ 'a b': [1] }, { 'a b': [1, 2] }, '["a b"][1]', missing, 2],
  [{ at: new Date(1) }, { at: new Date(2) }, '.at', new Date(1), new Date(2)],
  [new Table(), {}, '', new Table(), {}],
])('finds the first difference between %o and %o', (first, second, path, one, other) => {
  expect(firstDifference(first, second)).toEqual({ path, one, other });
});

test('accepts equal tables and equal circular objects', () => {
  const circular = () => {
    const value: Record<string, unknown> = { seats: seats('ann') };
    return Object.assign(value, { value });
  };
  expect(haveSameContent(circular(), circular())).toBe(true);
});

test('agrees with Node about values without tables', async () => {
  const kinds = { withDate: true, withMap: true, withSet: true, withTypedArray: true, withNullPrototype: true };
  const value = fc.anything({ ...kinds, maxDepth: 2, maxKeys: 2, values: [fc.constantFrom(0, -0, NaN, undefined)] });
  await fc.assert(
    fc.property(value, value, (one, other) => haveSameContent(one, other) === isDeepStrictEqual(one, other)),
    { numRuns: 2000 },
  );
});
