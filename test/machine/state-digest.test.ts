import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { canonical } from '../../src/machine/data/plain-data.ts';
import { differenceOf } from '../../src/machine/data/plain-difference.ts';
import { sectionsOf, StateReader } from '../../src/machine/snapshot/state-chunks.ts';
import { StateHasher } from '../../src/machine/snapshot/state-digest.ts';
import { Table } from '../../src/encoding/immutable-sorted-map.ts';

function digestOf(state: unknown, stepsAtOnce = Infinity): number {
  const work = new StateHasher(canonical(state));
  for (;;) {
    const digest = work.advance(stepsAtOnce);
    if (digest !== null) return digest;
  }
}

const leaf = fc.oneof(
  fc.string({ maxLength: 3 }),
  // Exclude -0, which `differenceOf` distinguishes from 0 but the digest does not.
  fc.double().map((value) => (value === 0 ? 0 : value)),
  fc.integer(),
  fc.boolean(),
  fc.constant(null),
  fc.constant(undefined),
  fc.uint8Array({ maxLength: 3 }),
  fc.date({ noInvalidDate: true }),
);
const plain = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    leaf,
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(fc.string({ maxLength: 2 }), tie('value'), { maxKeys: 4 }),
    fc
      .array(fc.tuple(fc.string({ maxLength: 2 }), tie('value')), { maxLength: 4 })
      .map((entries) => new Table(entries)),
  ),
})).value;

test('C7 a state restored from a snapshot has the same digest', async () => {
  await fc.assert(
    fc.property(plain, (state) => {
      const reader = new StateReader();
      for (const section of sectionsOf(canonical(state))) reader.add(section);
      expect(digestOf(reader.end())).toBe(digestOf(state));
    }),
  );
});

test('C7 two states have the same digest exactly when they are equal', async () => {
  await fc.assert(
    fc.property(plain, plain, (one, other) => {
      const a = canonical(one);
      const b = canonical(other);
      expect(digestOf(a) === digestOf(b)).toBe(differenceOf(a, b) === null);
    }),
    { numRuns: 2000 },
  );
});

test.each([
  [
    { a: 1, b: [2] },
    { b: [2], a: 1 },
  ],
  [{ a: 1 }, { a: 1, b: undefined }],
  [0, -0],
  [[Number.NaN], [0 / 0]],
  [{ a: 1 }, Object.assign(Object.create(null) as object, { a: 1 })],
  [
    new Table([
      [1, 'x'],
      [2, 'y'],
    ]),
    new Table([
      [2, 'y'],
      [1, 'x'],
    ]),
  ],
])('C7 the equivalent states %j and %j have the same digest', (one, other) => {
  expect(digestOf(one)).toBe(digestOf(other));
});

test.each([
  [10, 20],
  [[], {}],
  [
    [1, 2],
    [2, 1],
  ],
  [[undefined], []],
  [[1], [[1]]],
  ['1', 1],
  [
    { a: 1, b: 2 },
    { a: 2, b: 1 },
  ],
  [{ a: { b: 1 } }, { b: { a: 1 } }],
  [0.1 + 0.2, 0.3],
  [new Table([[1, 'x']]), [{ keys: [1], values: ['x'] }]],
  [null, undefined],
])('C7 %j and %j have different digests', (one, other) => {
  expect(digestOf(one)).not.toBe(digestOf(other));
});

test('C7 a digest can be computed incrementally, with the same result', () => {
  const state = { items: Array.from({ length: 500 }, (_, i) => ({ id: i, text: `item ${i}` })) };
  const work = new StateHasher(canonical(state));
  expect(work.advance(100)).toBeNull();
  expect(work.steps).toBeLessThan(200);
  expect(digestOf(state, 7)).toBe(digestOf(state));
});
