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
