import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ByteReader, ByteWriter } from '../../src/encoding/byte-fields.ts';

const isShort = (text: string): text is string => text.length <= 200;
const latin = fc.string({ unit: fc.nat(255).map((code) => String.fromCharCode(code)), maxLength: 200 });

test('ByteReader reads back the integers, strings and bytes that ByteWriter wrote', async () => {
  const writer = new ByteWriter();
  await fc.assert(
    fc.property(
      fc.array(fc.maxSafeNat()),
      latin,
      latin,
      fc.uint8Array({ maxLength: 3000 }),
      (numbers, one, other, rest) => {
        writer.reset();
        for (const number of numbers) writer.integer(number);
        writer.text(one);
        writer.text(one);
        writer.bytes(rest);
        writer.rest(rest);
        const reader = new ByteReader(writer.copy());
        for (const number of numbers) expect(reader.integer()).toBe(number);
        expect(reader.text(isShort, other)).toBe(one);
        expect(reader.text(isShort, one)).toBe(one);
        expect(reader.bytes()).toEqual(rest);
        expect(reader.isAtEnd).toBe(rest.byteLength === 0);
        expect(reader.rest()).toEqual(rest);
      },
    ),
  );
});

test('N3 ByteReader rejects truncated, overlong or out-of-range integers, and truncated or invalid strings', () => {
  const read = (...bytes: number[]): ByteReader => new ByteReader(Uint8Array.from(bytes));
  expect(() => read().integer()).toThrow('truncated');
  expect(() => read(0x80).integer()).toThrow('truncated');
  expect(() => read(...new Array<number>(200).fill(0x80), 0).integer()).toThrow('truncated or too long');
  expect(() => read(...new Array<number>(7).fill(0xff), 0x7f).integer()).toThrow(RangeError);
  expect(() => read(5).integer(6)).toThrow('outside the range 6');
  expect(() => read(5).integer(0, 4)).toThrow('outside the range 0 to 4');
  expect(() => read(3, 65, 66).text(isShort)).toThrow('truncated');
  expect(() => read(3, 65, 66).text(isShort, 'ABC')).toThrow('truncated');
  expect(() => read(1, 65).text((text): text is string => text === 'B')).toThrow('invalid format');
});

test('ByteWriter rejects negative, fractional and unsafe integers', () => {
  for (const wrong of [-1, 0.5, Number.NaN, 2 ** 53]) expect(() => new ByteWriter().integer(wrong)).toThrow(RangeError);
});
