import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import * as original from '@msgpack/msgpack';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { bundleMsgpack } from '../../scripts/shared/msgpack.ts';
import { temporaryFolder } from '../node/serve/fixture.ts';

/** Returns what `action` returns, or the name of the error that it throws. */
function resultOf(action: () => unknown): unknown {
  try {
    return action();
  } catch (error) {
    return (error as Error).name;
  }
}

test('the shipped build of @msgpack/msgpack encodes and decodes like the original', { timeout: 60_000 }, async () => {
  const folder = temporaryFolder();
  await bundleMsgpack(folder, 'codec.mjs');
  const shipped = (await import(pathToFileURL(join(folder, 'codec.mjs')).href)) as typeof original;
  const sized = [31, 32, 255, 256, 65_535, 65_536].flatMap((length) => [
    'x'.repeat(length),
    new Uint8Array(length),
    Array(length).fill(1),
  ]);
  const values = fc.anything({ withBigInt: true, withDate: true, withTypedArray: true });
  const agree = (value: unknown): void => {
    const bytes = resultOf(() => new original.Encoder().encode(value));
    expect(resultOf(() => new shipped.Encoder().encode(value))).toEqual(bytes);
    if (!(bytes instanceof Uint8Array)) return;
    for (const input of [bytes, bytes.subarray(0, -1), Uint8Array.of(...bytes.subarray(0, 64), 0)]) {
      expect(resultOf(() => new shipped.Decoder().decode(input))).toEqual(
        resultOf(() => new original.Decoder().decode(input)),
      );
    }
  };
  for (const value of [...sized, 2 ** 40, -(2 ** 40), 0.1]) agree(value);
  fc.assert(fc.property(values, agree), { numRuns: 300 });
});

test('the shipped build handles extensions, nested calls and integer limits like the original', async () => {
  const folder = temporaryFolder();
  await bundleMsgpack(folder, 'codec.mjs');
  const shipped = (await import(pathToFileURL(join(folder, 'codec.mjs')).href)) as typeof original;
  const limits = [7, 8, 15, 16, 31, 32, 52].flatMap((bits) => [2 ** bits - 1, 2 ** bits, -(2 ** bits), -1 - 2 ** bits]);
  const wide = Object.fromEntries(Array.from({ length: 65_536 }, (_, i) => [`k${i}`, i]));
  const roundTrip = ({ Decoder, Encoder, ExtData, ExtensionCodec }: typeof original): readonly string[] => {
    const extensionCodec = new ExtensionCodec();
    const [encoder, decoder] = [new Encoder({ extensionCodec }), new Decoder({ extensionCodec })];
    extensionCodec.register({ type: 2, encode: () => null, decode: (data) => decoder.decode(data) });
    const nested = [0, 2, 6, 14, 300, 70_000].map((size) => new ExtData(2, encoder.encode(['x'.repeat(size)])));
    const bytes = encoder.encode({ limits, nested, wide, last: [[], {}, [{ a: [1] }]] });
    // A failed call must leave no state behind.
    expect(() => decoder.decode(bytes.subarray(0, 200))).toThrow(RangeError);
    return [Buffer.from(bytes).toString('base64'), JSON.stringify(decoder.decode(bytes))];
  };
  expect(roundTrip(shipped)).toEqual(roundTrip(original));
});
