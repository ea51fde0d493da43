/** C39: comparisons and logs see the rows of a `Table`, and rules that are not strict see nothing new. */
import assert from 'node:assert';
import { inspect, isDeepStrictEqual } from 'node:util';
import { runInThisContext } from 'node:vm';
import { dequal } from 'dequal';
import { build } from 'esbuild';
import fastDeepEqual from 'fast-deep-equal';
import { expect, test } from 'vitest';
import { defineMachine, Table } from '../../src/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { unsealed } from '../released/unsealed.ts';
import { threeOf } from '../toolkit/testing/members.ts';
import { SingleLog } from './single-log.ts';

const seats = (owner: unknown) => new Table([['A1', new Table([[1, { owner }]])]]);

test('a table prints its rows', () => {
  expect(inspect(new Table([['A1', 'taken']]))).toBe("Table(1) { 'A1' => 'taken' }");
  expect(inspect({ seats: seats('ann') }, { depth: 1 })).toBe("{ seats: Table(1) { 'A1' => [Table] } }");
});

test.each([
  ['ann', 'bob'],
  [0, -0],
  [1, '1'],
  [new Date(1), new Date(2)],
  [new Uint8Array(200), new Uint8Array(200).fill(1, 199)],
])('Node and Vitest tell tables with other rows apart (%#)', (one, other) => {
  expect(isDeepStrictEqual(seats(one), seats(other))).toBe(false);
  expect(isDeepStrictEqual(seats(one), seats(structuredClone(one)))).toBe(true);
  expect(seats(one)).not.toEqual(seats(other));
  expect({ seats: new Table([[1, one]]) }).not.toMatchObject({ seats: new Table([[1, other]]) });
});

test('a failed assertion shows the rows', () => {
  expect(() => assert.deepStrictEqual({ seats: seats('ann') }, { seats: seats('bob') })).toThrow(/'ann'[^]*'bob'/);
});

test("a member's table equals one that was built in another order", async () => {
  const machine = defineMachine({
    name: 'rows',
    initial: new Table<number, object>(),
    apply: (rows, key: number) => ({ state: rows.set(key, { key, at: new Date(0) }), result: null }),
  });
  const [a] = threeOf(await openCluster({ machine }));
  await a.propose(2);
  await a.propose(1);
  assert.deepStrictEqual(await a.state(), new Table([1, 2].map((key) => [key, { at: new Date(0), key }])));
});

test('a reducer sees a table as released code does', async () => {
  const machine = defineMachine({
    name: 'observer',
    initial: seats('ann'),
    apply: (table, _: null) => ({
      state: table,
      result: {
        keys: Reflect.ownKeys(table).length + Object.getOwnPropertySymbols(table).length,
        // oxlint-disable-next-line typescript/no-misused-spread -- the mistake under test
        spread: { ...table },
        clone: structuredClone(table),
        tag: Object.prototype.toString.call(table),
        isEqual: isDeepStrictEqual(table, new Table()),
      },
    }),
  });
  // A sealed group rejects the copies.
  const [a] = threeOf(await openCluster({ machine: unsealed(machine) }));
  expect(await a.propose(null)).toStrictEqual({
    keys: 0,
    spread: {},
    clone: {},
    tag: '[object Object]',
    isEqual: true,
  });
});

const comparisons = [fastDeepEqual, dequal, isDeepStrictEqual];
const verdictsOn = (one: unknown, other: unknown) => comparisons.map((isEqual) => isEqual({ one }, { one: other }));

test('deep comparisons follow the rows of tables, and not their identity', () => {
  const many = new Table(Array.from({ length: 500 }, (_, key) => [key, { tags: [key] }]));
  for (const other of [many.set(499, { tags: [] }), many.set(500, { tags: [] }), many.delete(7), new Table()]) {
    expect(verdictsOn(many, other)).toEqual([false, false, false]);
  }
  expect(verdictsOn(many, new Table(structuredClone([...many])))).toEqual([true, true, true]);
  expect(verdictsOn(seats('ann'), seats('bob'))).toEqual([false, false, false]);
  expect(verdictsOn(seats('ann'), seats('ann'))).toEqual([true, true, true]);
});

test.each([
  ['a strict seal', { strict: true }, false],
  ['a seal of 1.0.0-rc.3', { strict: false }, true],
  ['no seal', null, true],
])('C39 under %s, a reducer compares tables as its log requires, and a view by their rows', (_, seal, isBlind) => {
  const apply = (table: ReturnType<typeof seats>, owner: string) => {
    const keys: string[] = [];
    for (const key in table) keys.push(key);
    return { state: seats(owner), result: [...verdictsOn(table, seats(owner)), keys.length === 0] };
  };
  const log = new SingleLog(defineMachine({ name: 'seats', initial: seats('ann'), apply }));
  if (seal !== null) log.seal(seal);
  const before = log.state;
  const expected = { result: [isBlind, isBlind, isBlind, isBlind] };
  expect([log.predict('bob').outcome, log.run('bob')]).toMatchObject([expected, expected]);
  expect(verdictsOn(before, log.state)).toEqual([false, false, false]);
  expect(verdictsOn(log.restored(), log.state)).toEqual([true, true, true]);
});

test('a table has no tag', () => {
  expect(seats('ann')).to.be.an('object');
  expect(Object.prototype.toString.call(seats('ann'))).toBe('[object Object]');
});

test('Node compares the tables of a minified copy, except in its unsealed `apply` and `may`', async () => {
  const copy = await minifiedCopy();
  const rows = (owner: string) => new copy.Table([['A1', owner]]);
  const seesRows = (): boolean => !isDeepStrictEqual(rows('ann'), rows('bob'));
  expect(seesRows()).toBe(true);
  assert.deepStrictEqual(rows('ann'), rows('ann'));

  const machine = copy.defineMachine({
    name: 'observer',
    initial: rows('ann'),
    apply: (state, _: null) => ({ state, result: seesRows() }),
    may: () => !seesRows(),
  });
  const [a] = threeOf(await openCluster({ machine: unsealed(machine) }));
  expect(await a.propose(null)).toBe(false);
});

/** Loads another copy of the tables and reducers, with renamed classes as in the single-file build. */
async function minifiedCopy(): Promise<{ Table: typeof Table; defineMachine: typeof defineMachine }> {
  const contents = `export { Table } from './src/encoding/immutable-sorted-map.ts';
    export { defineMachine } from './src/machine/define/reducer.ts';`;
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: process.cwd() },
    bundle: true,
    minify: true,
    write: false,
    globalName: 'copy',
  });
  return runInThisContext(`(() => { ${outputFiles[0]?.text}; return copy; })()`) as ReturnType<typeof minifiedCopy>;
}
