/** Values that repeat an object until they exceed the limit of a state. */
import { describe, expect, test } from 'vitest';
import { Table } from '../../src/encoding/immutable-sorted-map.ts';
import { canonical, sizeOf } from '../../src/machine/data/plain-data.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { SingleLog } from './single-log.ts';

const repeat = (count: number, value: unknown): unknown[] => Array<unknown>(count).fill(value);
const doubled = (times: number, value: unknown): unknown =>
  times === 0 ? value : doubled(times - 1, { left: value, right: value });

const shapes: [name: string, maxReads: number, shapeOf: (leaf: unknown) => unknown][] = [
  ['rows', 1000, (leaf) => repeat(30_000, [leaf, ...repeat(30_000, 0)])],
  ['a tree', 100_000, (leaf) => doubled(60, leaf)],
  ['bytes', 1000, (leaf) => repeat(30_000, [leaf, new Uint8Array(100_000)])],
  ['dates', 1000, (leaf) => repeat(30_000, [leaf, ...repeat(3000, new Date(0))])],
  ['tables', 1000, (leaf) => repeat(30_000, new Table([[1, [leaf, ...repeat(3000, '')]]]))],
];

describe.each(shapes)('a value that repeats %s', (_, maxReads, shapeOf) => {
  /** Returns the value, with a leaf that ends the test if it is copied often. */
  function oversized(): unknown {
    let reads = 0;
    return shapeOf({
      get count() {
        if (++reads > maxReads) throw new Error('the value is expanded');
        return 0;
      },
    });
  }

  test.each(['state', 'result'])('is refused as a %s before it is expanded', (field) => {
    const apply = (state: unknown, isLarge: boolean) => ({
      state,
      result: null,
      ...(isLarge && { [field]: oversized() }),
    });
    const log = new SingleLog(defineMachine({ name: 'board', initial: 0, apply })).seal();
    expect(log.run(true)).toMatchObject({ kind: 'rejected', reason: expect.stringContaining('limit') as string });
    expect(log.run(false).kind).toBe('applied');
  });

  test('is refused as `initial`', () => {
    const apply = (state: unknown) => ({ state, result: null });
    expect(() => defineMachine({ name: 'board', initial: oversized(), apply })).toThrow('limit');
  });
});

test('the limit is exact, and a value within it shares no copies', () => {
  const limit = 256 * 1024 * 1024;
  const text = 'x'.repeat(2000);
  const rows = repeat(100_000, [text]);
  const row = { at: new Date(0), bytes: new Uint8Array(3), table: new Table([[1, text]]) };
  const valueWith = (padding: number) => [rows, row, row, 'x'.repeat(padding)];
  const room = limit + sizeOf(null) - sizeOf(canonical(valueWith(0)));
  const [, one, other] = canonical(valueWith(room));
  expect(one).not.toBe(other);
  expect(() => canonical(valueWith(room + 1))).toThrow('limit');
});
