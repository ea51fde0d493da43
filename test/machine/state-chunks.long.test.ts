/** Large states are encoded and decoded in sections, so that each step takes little time. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encode } from '../../src/encoding/msgpack.ts';
import { Table } from '../../src/encoding/immutable-sorted-map.ts';
import { canonical } from '../../src/machine/data/plain-data.ts';
import { sectionsOf, StateReader } from '../../src/machine/snapshot/state-chunks.ts';

function read(sections: Iterable<Uint8Array>): unknown {
  const reader = new StateReader();
  for (const section of sections) reader.add(section);
  return reader.end();
}

/** Random strings, some so long that two of them fill a section. */
const aText = fc.oneof(
  { weight: 4, arbitrary: fc.string() },
  fc.integer({ min: 10_000, max: 80_000 }).map((length) => 'x'.repeat(length)),
);
const { value: aValue } = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    aText,
    fc.constantFrom(undefined, null, -0, true, Number.NaN),
    fc.uint8Array(),
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(fc.oneof(fc.string(), fc.constant('__proto__')), tie('value'), { maxKeys: 4 }),
    fc.array(fc.tuple(fc.nat(200), tie('value')), { maxLength: 4 }).map((entries) => new Table(entries)),
  ),
}));

test('any state round-trips through sections to identical bytes', async () => {
  await fc.assert(
    fc.property(aValue, (value) => {
      const state = canonical(value);
      const restored = read(sectionsOf(state));
      expect(Buffer.compare(encode(restored), encode(state))).toBe(0);
      const [written, again] = [state, restored].map((one) => [...sectionsOf(one)]);
      expect(again?.map(({ byteLength }) => byteLength)).toEqual(written?.map(({ byteLength }) => byteLength));
      expect(Buffer.concat(again ?? []).equals(Buffer.concat(written ?? []))).toBe(true);
    }),
    { numRuns: 200 },
  );
});

test('a large state is split into many sections of bounded size, and round-trips', () => {
  const card = (i: number): object => ({ title: `card ${i}`, tags: ['a', 'b'], text: 'x'.repeat(80) });
  const entries = Array.from({ length: 20_000 }, (_, i) => [`card ${i}`, card(i)] as const);
  const state = canonical({
    cards: new Table(entries),
    byName: Object.fromEntries(entries),
    list: entries.map(([, one]) => one),
  });
  const sizes = [...sectionsOf(state)].map(({ byteLength }) => byteLength);
  expect(Math.max(...sizes)).toBeLessThan(150_000);
  expect(sizes.length).toBeGreaterThan(60);
  expect(read(sectionsOf(state))).toEqual(state);
});

test('missing or repeated sections never decode to the original state', () => {
  const state = canonical(Array.from({ length: 3 }, (_, i) => `${i}`.repeat(50_000)));
  const sections = [...sectionsOf(state)];
  expect(sections.length).toBeGreaterThan(3);
  for (let i = 0; i < sections.length; i++) {
    const without = sections.toSpliced(i, 1);
    if (i === 0 || i === sections.length - 1) expect(() => read(without)).toThrow();
    else expect(read(without)).not.toEqual(state);
    expect(() => read([...sections, ...sections.slice(i)])).toThrow();
  }
  expect(() => read([])).toThrow('incomplete');
});
