/** Errors, tables and machines of a second copy of the library, as a bundler creates one. */
import { expect, test, vi } from 'vitest';
import { z } from 'zod';
import { defineMachine, RaftError, Table } from '../../src/index.ts';
import { checkMachine } from '../../src/machines/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { threeOf } from '../toolkit/testing/members.ts';

vi.resetModules();
const copy = await import('../../src/index.ts');

type Rows = Table<string, number>;

test('`instanceof` accepts the errors and tables of both copies', () => {
  expect(copy.RaftError).not.toBe(RaftError);
  expect(new copy.RaftError('BUSY', 'busy')).toBeInstanceOf(RaftError);
  expect(new RaftError('BUSY', 'busy')).toBeInstanceOf(copy.RaftError);
  expect(new copy.Table()).toBeInstanceOf(Table);
});

test('`instanceof` still tells subclasses and other values apart', () => {
  class Refusal extends RaftError {}
  const error = new RaftError('BUSY', 'busy');
  expect(new Refusal('BUSY', 'busy')).toBeInstanceOf(Refusal);
  expect(new Refusal('BUSY', 'busy')).toBeInstanceOf(copy.RaftError);
  expect(error).not.toBeInstanceOf(Refusal);
  const named = Object.assign(new Error('busy'), { name: 'RaftError', code: 'BUSY' });
  const others = [null, 'text', named, Object.assign({}, error), RaftError.prototype, new Table()];
  expect(others.filter((value) => value instanceof RaftError)).toEqual([]);
});

test("a machine of the other copy rejects commands with the same errors as one of the group's own", async () => {
  const rejections = async (define: typeof defineMachine) => {
    const machine = define({
      name: 'lot',
      initial: new Object(),
      command: z.enum(['close', 'map']),
      may: (_, command) => command !== 'close',
      apply: (): { state: object; result: null } => ({ state: new Map(), result: null }),
    });
    const group = await openCluster({ machine });
    const [a] = threeOf(group);
    const outcomes = [];
    for (const command of ['close', 'map', 'other']) {
      const { code, userMessage } = (await a.propose(command as 'map').catch((error: unknown) => error)) as RaftError;
      outcomes.push({ code, userMessage });
    }
    return { outcomes, found: checkMachine(machine, ['map']).divergences.map(({ kind }) => kind) };
  };
  const own = await rejections(defineMachine);
  expect(own).toMatchObject({ outcomes: [{ code: 'NOT_ALLOWED' }, { code: 'REJECTED' }, {}], found: ['unwritable'] });
  expect(await rejections(copy.defineMachine)).toEqual(own);
});

test('a machine can keep and create tables of the other copy, with the same digest', async () => {
  const digestWith = async (kind: typeof Table) => {
    const machine = defineMachine({
      name: 'nested',
      initial: new kind<string, Rows>(),
      apply: (state, key: string) => ({ state: state.set(key, new kind([[key, 1]])), result: new kind([[key, 2]]) }),
    });
    const group = await openCluster({ machine });
    const [a, b] = threeOf(group);
    expect((await a.propose('x')).get('x')).toBe(2);
    await b.reload();
    await group.untilConverged();
    expect((await b.state()).get('x')?.get('x')).toBe(1);
    return b.group.digest()?.digest;
  };
  expect(await digestWith(copy.Table)).toBe(await digestWith(Table));
});

test("a machine that released code accepts still rejects a command that creates the other copy's table", async () => {
  const machine = defineMachine({
    name: 'late',
    initial: null as Rows | null,
    apply: () => ({ state: new copy.Table<string, number>(), result: null }),
  });
  const [a] = threeOf(await openCluster({ machine }));
  await expect(a.propose(null)).rejects.toThrow('another copy of Flotilla');
});

test('`previous` can be a machine of the other copy', async () => {
  const previous = copy.defineMachine({
    name: 'rows',
    initial: null as Rows | null,
    apply: (state, key: string) => ({ state: (state ?? new copy.Table<string, number>()).set(key, 1), result: null }),
  });
  const machine = defineMachine({
    name: 'rows',
    version: 2,
    previous,
    initial: { rows: null as Rows | null },
    migrate: (rows) => ({ rows }),
    revertCommand: (key) => key,
    apply: (state, _: string) => ({ state, result: null }),
  });
  const group = await openCluster({ machine, machines: [previous, previous, machine] });
  const [, , c] = threeOf(group);
  await c.propose('x');
  expect((await c.read()).rows?.get('x')).toBe(1);
});
