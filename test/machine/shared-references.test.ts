/** Values that repeat an object until they exceed the limit of a state. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { Table } from '../../src/encoding/immutable-sorted-map.ts';
import { canonical, sizeOf } from '../../src/machine/data/plain-data.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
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

describe('a value that exceeds the limit only with its keys and objects', () => {
  const longKey = { ['k'.repeat(100_000)]: 0 };
  const values = {
    'tiny objects': () => repeat(5000, repeat(5000, {})),
    'short keys': () => repeat(1000, repeat(1000, Object.fromEntries(['a', 'b', 'c'].map((c) => [c.repeat(60), 0])))),
    'a long key': () => repeat(3000, longKey),
    'a long key in a shared part': () => repeat(3000, canonical(new Table([[1, longKey]]))),
  };
  type Command = readonly [field: string, name: keyof typeof values] | null;
  const apply = (_: unknown, command: Command) => ({
    state: 1 as unknown,
    result: null as unknown,
    ...(command && { [command[0]]: values[command[1]]() }),
  });
  const machine = defineMachine({ name: 'board', initial: 0, apply });

  test.each(Object.keys(values) as (keyof typeof values)[])('C50 is refused before it is sent: %s', async (name) => {
    expect(() => defineMachine({ name: 'board', initial: values[name](), apply })).toThrow('limit');
    const cluster = await openCluster({ machine, members: 1 });
    onTestFinished(() => cluster.close());
    const [{ group } = expect.fail()] = cluster.members;
    for (const field of ['state', 'result']) {
      const refusal = { code: 'TOO_LARGE', outcome: 'not-done' };
      await expect(cluster.wait(group.propose([field, name]))).rejects.toMatchObject(refusal);
    }
    expect(group.state).toBe(0);
    await cluster.wait(group.propose(null));
    expect(group.state).toBe(1);
  });

  test('is applied if a log has it', () => {
    expect(new SingleLog(machine).seal().run(['state', 'a long key']).kind).toBe('applied');
  });
});
