/** The comparison of objects, which decides whether a schema has changed a logged command. */
import { expect, test } from 'vitest';
import { differenceOf } from '../../src/machine/data/plain-difference.ts';

test.each([
  ['another order of the keys', { a: 1, b: [2] }, { b: [2], a: 1 }, null],
  ['an undefined field for a missing one', { a: undefined }, { b: undefined }, null],
  ['a removed field', { a: 1, b: 2 }, { a: 1 }, '.b'],
  ['an added field', { a: 1 }, { b: 2, a: 1 }, '.b'],
  ['an added field with an inherited name', {}, { toString: 1 }, '.toString'],
  ['a changed field before an added one', { a: { c: 1 } }, { b: 2, a: { c: 2 } }, '.a.c'],
])('compares objects with %s', (_, one, other, path) => {
  expect(differenceOf(one, other)).toBe(path);
});
