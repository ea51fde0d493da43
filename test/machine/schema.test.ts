/** Commands checked by schemas of three libraries that implement Standard Schema. */
import { type } from 'arktype';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { encode } from '../../src/encoding/msgpack.ts';
import { encodePayload } from '../../src/machine/log/log-command.ts';
import { validateCommand } from '../../src/machine/machine.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import type { CommandSchema } from '../../src/machine/define/schema.ts';
import { callEntry, commandEntry } from './log.ts';
import * as v from 'valibot';

interface Command {
  item: string;
  count: number;
  note?: string | undefined;
}

const zod: CommandSchema<Command> = z.object({
  item: z.string().min(1),
  count: z.number().int().default(1),
  note: z.string().optional(),
});

const schemas: [string, CommandSchema<Command>][] = [
  ['Zod', zod],
  [
    'Valibot',
    v.object({
      item: v.pipe(v.string(), v.minLength(1)),
      count: v.optional(v.pipe(v.number(), v.integer()), 1),
      note: v.optional(v.string()),
    }),
  ],
  ['ArkType', type({ item: 'string >= 1', count: 'number.integer = 1', 'note?': 'string' })],
];

const basket = (command: CommandSchema<Command>) =>
  defineMachine({
    name: 'basket',
    initial: [] as string[],
    command,
    apply: (state, { item, count }) => ({ state: [...state, `${count} ${item}`], result: state.length + count }),
  });

describe.each(schemas)('a command schema written with %s', (_, schema) => {
  const machine = basket(schema);

  test('checks commands before they are proposed, and adds defaults', () => {
    expect(validateCommand(machine, { item: 'nut', count: 2 })).toEqual({ item: 'nut', count: 2 });
    expect(validateCommand(machine, { item: 'nut' })).toEqual({ item: 'nut', count: 1 });
    for (const wrong of [{ item: '' }, { item: 5 }, { item: 'nut', count: 1.5 }, null, 'nut']) {
      expect(() => validateCommand(machine, wrong)).toThrow(
        expect.objectContaining({ code: 'INVALID_ARGUMENT', outcome: 'not-done' }),
      );
    }
  });

  test('writes its defaults into the proposed command', () => {
    const replica = new ReplicatedMachine(machine);
    replica.apply(callEntry(replica.commands.encodeProposal({ item: 'nut' }), { index: 1 }));
    replica.apply(callEntry(replica.commands.encodeProposal({ item: 'egg', count: 1, note: 'brown' }), { index: 2 }));
    expect(replica.state).toEqual(['1 nut', '1 egg']);
    expect(() => replica.commands.encodeProposal({ item: 7 })).toThrow(/item/);
  });

  test('validates commands again before they are applied, and rejects invalid ones identically on every member', () => {
    const one = new ReplicatedMachine(machine);
    const other = new ReplicatedMachine(machine);
    for (const wrong of [{ item: '' }, { item: 'nut' }, { item: 'nut', count: '2' }, [1]]) {
      const call = encodePayload({ kind: 'command', version: 1, body: encode(wrong) });
      const index = one.state.length + 1;
      for (const replica of [one, other]) {
        const effect = replica.apply(
          callEntry(call, { index, sequence: 1, session: `s${JSON.stringify(wrong)}` as never }),
        );
        expect(effect).toMatchObject({
          verdict: { kind: 'rejected', reason: expect.stringMatching(/the command/) as string },
        });
      }
    }
    expect(one.state).toEqual([]);
    expect([...other.snapshot()]).toEqual([...one.snapshot()]);
  });
});

describe('a schema', () => {
  test('that is asynchronous is refused, with a reason', () => {
    const machine = basket(z.object({ item: z.string(), count: z.number() }).refine(() => Promise.resolve(true)));
    const asynchronous = expect.objectContaining({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('asynchronous') as string,
    }) as Error;
    const schema: CommandSchema<Command> = {
      '~standard': { version: 1, vendor: 'test', validate: () => Promise.reject(new Error('nobody waits for it')) },
    };
    expect(() => validateCommand(basket(schema), { item: 'x', count: 1 })).toThrow(asynchronous);
    expect(() => validateCommand(machine, { item: 'x', count: 1 })).toThrow(asynchronous);
  });

  test('that transforms its own output again is refused when a command is validated', () => {
    const machine = defineMachine({
      name: 'louder',
      initial: '',
      command: z.string().transform((text) => `${text}!`),
      apply: (_, text) => ({ state: text, result: undefined }),
    });
    expect(() => validateCommand(machine, 'hi')).toThrow(/the schema changes the command each time it validates it/);
  });

  test('with non-deterministic defaults evaluates them only once, on the proposer', () => {
    let drawn = 0;
    const machine = defineMachine({
      name: 'ids',
      initial: [] as number[],
      command: z.object({ id: z.number().default(() => ++drawn) }),
      apply: (state, { id }) => ({ state: [...state, id], result: id }),
    });
    const replicas = [new ReplicatedMachine(machine), new ReplicatedMachine(machine)];
    const entry = commandEntry(machine, {}, { index: 1 });
    for (const replica of replicas) replica.apply(entry);
    expect(replicas.map(({ state }) => state)).toEqual([[1], [1]]);
    // A command that bypassed validation on its proposer must not make each member generate its own default.
    const call = encodePayload({ kind: 'command', version: 1, body: encode({}) });
    const effect = replicas[0]?.apply(callEntry(call, { index: 2 }));
    expect(effect).toMatchObject({ verdict: { kind: 'rejected' } });
  });

  test('with an optional field treats `undefined` as a missing field', () => {
    const replica = new ReplicatedMachine(basket(zod));
    const entry = callEntry(replica.commands.encodeProposal({ item: 'egg', note: undefined }), { index: 1 });
    expect(replica.apply(entry)).toMatchObject({ verdict: { kind: 'applied' } });
    expect(replica.commands.commandOf(entry)).toEqual({ item: 'egg', count: 1 });
  });

  test('that strips unknown fields does so before the command is proposed', () => {
    const machine = basket(z.object({ item: z.string(), count: z.number() }));
    expect(validateCommand(machine, { item: 'nut', count: 1, price: 3 })).toEqual({ item: 'nut', count: 1 });
  });
});

describe('without a schema', () => {
  const machine = defineMachine<unknown, unknown, undefined>({
    name: 'any',
    initial: null,
    apply: (_, command) => ({ state: command, result: undefined }),
  });

  test.each([
    ['a function', (): number => 1],
    ['a bigint', { n: 1n }],
    ['a symbol', [Symbol('x')]],
    ['a map', { deep: [new Map([[1, 2]])] }],
    ['an object of a class', new URL('http://localhost')],
    ['a typed array that is not a byte array', new Float64Array(2)],
  ])('a command that is not plain data is refused: %s', (_, command) => {
    const replica = new ReplicatedMachine(machine);
    expect(() => replica.commands.encodeProposal(command)).toThrow(
      expect.objectContaining({ code: 'INVALID_ARGUMENT' }),
    );
  });

  test('a command is copied when it is encoded, and the machine receives a frozen copy', () => {
    const command = { list: [1, { two: 2 }], when: new Date(5), bytes: Uint8Array.of(1), none: null };
    const replica = new ReplicatedMachine(machine);
    replica.apply(callEntry(replica.commands.encodeProposal(command), { index: 1 }));
    command.list.push(3);
    expect(replica.state).toEqual({ list: [1, { two: 2 }], when: new Date(5), bytes: Uint8Array.of(1), none: null });
    expect(Object.isFrozen((replica.state as typeof command).list)).toBe(true);
  });
});
