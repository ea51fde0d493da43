/** Type inference for machine authors. This file fails to compile, or its tests fail, if inference regresses. */
import { type } from 'arktype';
import * as v from 'valibot';
import { describe, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { defineByteMachine } from '../../src/machine/define/define-byte-machine.ts';
import { keyValue, type KeyValueEntry, valueOf } from '../../src/machines/key-value.ts';
import { counter } from '../../src/machines/counter.ts';
import { type ApplyContext, type MachineDefinition, validateCommand } from '../../src/machine/machine.ts';
import {
  defineMachine,
  type MachineOptions,
  type PeopleMachine,
  type ReducerMachine,
} from '../../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import type { NodeId } from '../../src/core/types.ts';

/** A stand-in for opening a group, which shows the types that a group infers from its machine. */
declare function open<State, Command, Result>(options: {
  machine: MachineDefinition<State, Command, Result>;
}): { readonly state: State; readonly propose: (command: Command) => Promise<Result> };

describe('the types of a machine', () => {
  test('are inferred from its initial state and its reducer', () => {
    const machine = defineMachine({
      name: 'counter',
      initial: 0,
      apply(state, command: { add: number }) {
        expectTypeOf(state).toEqualTypeOf<number>();
        return { state: state + command.add, result: `${state}` };
      },
    });
    expectTypeOf(machine).toExtend<MachineDefinition<number, { add: number }, string>>();
    expectTypeOf(machine.initial).toEqualTypeOf<number>();
    const use = (): unknown => {
      const group = open({ machine });
      expectTypeOf(group.state).toEqualTypeOf<number>();
      expectTypeOf(group.propose).parameter(0).toEqualTypeOf<{ add: number }>();
      expectTypeOf(group.propose).returns.resolves.toEqualTypeOf<string>();
      return group;
    };
    expectTypeOf(use).toBeFunction();
  });

  test('are inferred from a Zod, Valibot or ArkType schema', () => {
    const zod = defineMachine({
      name: 'zod',
      initial: { names: [] as string[] },
      command: z.discriminatedUnion('op', [
        z.object({ op: z.literal('add'), name: z.string() }),
        z.object({ op: z.literal('clear') }),
      ]),
      apply(state, command, context) {
        expectTypeOf(state).toEqualTypeOf<{ names: string[] }>();
        expectTypeOf(context).toEqualTypeOf<ApplyContext>();
        if (command.op === 'add') expectTypeOf(command.name).toEqualTypeOf<string>();
        return {
          state: { names: command.op === 'add' ? [...state.names, command.name] : [] },
          result: state.names.length,
        };
      },
    });
    expectTypeOf(zod).toExtend<
      MachineDefinition<{ names: string[] }, { op: 'add'; name: string } | { op: 'clear' }, number>
    >();
    const valibot = defineMachine({
      name: 'valibot',
      initial: 0,
      command: v.object({ add: v.optional(v.number(), 1) }),
      apply: (state, { add }) => ({ state: state + add, result: undefined }),
    });
    expectTypeOf(valibot).toExtend<MachineDefinition<number, { add: number }, undefined>>();
    const arktype = defineMachine({
      name: 'arktype',
      initial: 0,
      command: type({ add: 'number' }),
      apply: (state, { add }) => ({ state: state + add, result: undefined }),
    });
    expectTypeOf(arktype).toExtend<MachineDefinition<number, { add: number }, undefined>>();
    expectTypeOf(validateCommand(arktype, { add: 1 })).toEqualTypeOf<{ add: number }>();
  });

  test('include `proposer`, `version` and `time` in the apply context', () => {
    expectTypeOf<ApplyContext['proposer']>().toEqualTypeOf<NodeId>();
    expectTypeOf<ApplyContext['version']>().toEqualTypeOf<number>();
    expectTypeOf<ApplyContext['time']>().toEqualTypeOf<number>();
  });

  test('reject a reducer that returns the wrong state type or reads a field that the schema lacks', () => {
    defineMachine({
      name: 'wrong',
      initial: 0,
      // @ts-expect-error -- a state that is not a number
      apply: (state: number, command: { add: number }) => ({ state: `${state + command.add}`, result: 0 }),
    });
    defineMachine({
      name: 'wrong',
      initial: 0,
      command: z.object({ add: z.number() }),
      // @ts-expect-error -- the schema knows no such field
      apply: (state, { take }) => ({ state: state - Number(take), result: 0 }),
    });
  });

  test('may differ between versions', () => {
    const first = defineMachine({ name: 'v', initial: 0, apply: (state, text: string) => ({ state, result: text }) });
    const second = defineMachine({
      name: 'v',
      version: 2,
      initial: { n: 0 },
      apply: (state, add: number) => ({ state: { n: state.n + add }, result: true }),
      migrate(state, from) {
        expectTypeOf(state).toEqualTypeOf<number>();
        expectTypeOf(from).toEqualTypeOf<number>();
        return { n: state };
      },
      migrateCommand: (text) => text.length,
      previous: first,
    });
    expectTypeOf(second).toExtend<MachineDefinition<{ n: number }, number, boolean>>();
  });

  test('are Uint8Array for the commands and results of a byte machine', () => {
    const machine = defineByteMachine({
      name: 'bytes',
      create: () => ({ state: 'idle', apply: (command) => command, snapshot: () => [], restore: () => undefined }),
    });
    expectTypeOf(machine).toEqualTypeOf<MachineDefinition<string, Uint8Array, Uint8Array>>();
    expectTypeOf(new ReplicatedMachine(machine).state).toEqualTypeOf<string>();
  });

  test('are as documented for the built-in `counter` and `keyValue`', () => {
    expectTypeOf(counter()).toExtend<MachineDefinition<number, { readonly add: number }, number>>();
    const store = keyValue<{ title: string }>();
    expectTypeOf(valueOf(store.initial, 'a')).toEqualTypeOf<KeyValueEntry<{ title: string }> | undefined>();
  });
});

test('`due` returns a literal command without annotations, before or after `apply`', () => {
  type Command = { op: 'bid' } | { op: 'close'; sides: ('buy' | 'sell')[]; pair: [1, true] };
  const first = defineMachine({
    name: 'auction',
    initial: { endsAt: 0 },
    due: ({ endsAt }) => ({ at: endsAt, command: { op: 'close', sides: ['buy'], pair: [1, true] } }),
    apply: (state, _: Command) => ({ state, result: null }),
  });
  const second = defineMachine({
    name: 'auction',
    version: 2,
    previous: first,
    initial: { endsAt: 0 },
    may: 'editor',
    command: z.enum(['bid', 'close']),
    apply: (state, command) => ({ state, result: command }),
    due: ({ endsAt }) => (endsAt > 0 ? { at: endsAt, command: 'close' } : null),
  });
  expectTypeOf(first.validate({ op: 'bid' })).toEqualTypeOf<Command>();
  expectTypeOf(second.validate('bid')).toEqualTypeOf<'bid' | 'close'>();
  const options = { name: 'auction', initial: 0, apply: (state: number, _: Command) => ({ state, result: null }) };
  // @ts-expect-error -- the machine has no such command
  defineMachine({ ...options, due: (at) => ({ at, command: { op: 'other' } }) });
});

test('`migrateCommand` returns a literal command without annotations, with or without `previous` and `may`', () => {
  type Command = { op: 'clear' } | { op: 'add'; text: string; tags?: ('new' | 'old')[]; pair?: [1, true] };
  const previous = defineMachine({ name: 'v', initial: 0, apply: (state, text: string) => ({ state, result: text }) });
  const next = { name: 'v', version: 2, initial: 0 };
  const typed = defineMachine({
    ...next,
    previous,
    migrateCommand: (text) => ({ op: 'add', text, tags: ['old'], pair: [1, true] }),
    apply: (state, _: Command) => ({ state, result: null }),
  });
  const untyped = defineMachine({
    ...next,
    may: 'editor',
    command: z.enum(['add', 'clear']),
    apply: (state, command) => ({ state, result: command }),
    migrateCommand: (command) => (command === '' ? undefined : 'add'),
  });
  expectTypeOf(typed).toEqualTypeOf<ReducerMachine<number, Command, null>>();
  expectTypeOf(untyped.validate('add')).toEqualTypeOf<'add' | 'clear'>();
  const apply = (state: number, _: Command) => ({ state, result: null });
  // @ts-expect-error -- the machine has no such command
  defineMachine({ ...next, previous, apply, migrateCommand: (text) => ({ op: 'other', text }) });
  const migrate = <Next>(options: MachineOptions<number, Next, null>): Next | undefined =>
    options.migrateCommand?.('', 1);
  expectTypeOf(migrate({ ...next, apply })).toEqualTypeOf<Command | undefined>();
});

test('migrations that were written for `unknown` parameters compile', () => {
  interface Score {
    points: number;
  }
  interface Add {
    add: number;
  }
  const previous = defineMachine({ name: 'v', initial: 0, apply: (state, add: number) => ({ state, result: add }) });
  const next = {
    name: 'v',
    version: 2,
    previous,
    initial: { points: 0 },
    apply: (state: Score, { add }: Add) => ({ state, result: add }),
  };
  const typed: MachineOptions<Score, Add, number> = { ...next, migrate: (state) => state as Score };
  const machines = [
    defineMachine({ ...next, migrateCommand: (command) => ({ add: command as 1 | 2 }) }),
    defineMachine({ ...next, migrate: (state: unknown) => state as Score }),
    defineMachine({ ...next, migrate: (state: string) => ({ points: state.length }) }),
    defineMachine<Score, Add, number>({ ...next, migrateCommand: (command) => command as Add }),
    defineMachine(typed),
  ];
  expectTypeOf(machines).toEqualTypeOf<ReducerMachine<Score, Add, number>[]>();
});

test('different result types are inferred as a union, also with a schema, `may`, `due` and `previous`', () => {
  type Command = { op: 'add'; text: string } | { op: 'clear' };
  const first = defineMachine({
    name: 'list',
    initial: [] as string[],
    apply(items, command: Command) {
      if (command.op === 'add') return { state: [...items, command.text], result: command.text };
      return { state: [], result: items.length };
    },
  });
  const second = defineMachine({
    name: 'list',
    version: 2,
    previous: first,
    initial: { count: 0 },
    may: 'editor',
    command: z.enum(['add', 'clear', 'skip']),
    migrate: (items) => ({ count: items.length }),
    apply(state, command, { author }) {
      if (command === 'skip') return { state, result: null };
      if (command === 'add') return { state, result: { isOwner: author.role === 'owner' } };
      return { state: { count: 0 }, result: state.count };
    },
    migrateCommand: ({ op }) => (op === 'add' ? 'add' : 'skip'),
    due: ({ count }) => (count > 0 ? { at: 0, command: 'clear' } : null),
  });
  expectTypeOf(first).toEqualTypeOf<ReducerMachine<string[], Command, string | number>>();
  expectTypeOf(second).toEqualTypeOf<
    PeopleMachine<{ count: number }, 'add' | 'clear' | 'skip', { isOwner: boolean } | number | null>
  >();
  defineMachine<number, boolean, string>({
    name: 'annotated',
    initial: 0,
    // @ts-expect-error -- the annotation allows no number
    apply: (state, isText) => (isText ? { state, result: '' } : { state, result: 0 }),
  });
});

test('an explicit third type argument is the result, also if the reducer returns `any`', () => {
  type Settings = Record<string, unknown>;
  interface Response {
    readonly result: unknown;
  }
  const options = { name: 'settings', initial: '' };
  // oxlint-disable-next-line typescript/no-unsafe-assignment -- the test needs a result of type `any`
  const apply = (state: string, json: string) => ({ state, result: JSON.parse(json) });
  const record = defineMachine<string, string, Settings>({ ...options, apply });
  const union = defineMachine<string, string, object | null>({ ...options, apply });
  const response = defineMachine<string, string, Response>({ ...options, apply });
  const people = defineMachine<string, string, Settings>({ ...options, may: 'editor', apply });
  expectTypeOf(record).toEqualTypeOf<ReducerMachine<string, string, Settings>>();
  expectTypeOf(union).toEqualTypeOf<ReducerMachine<string, string, object | null>>();
  expectTypeOf(response).toEqualTypeOf<ReducerMachine<string, string, Response>>();
  expectTypeOf(people).toEqualTypeOf<PeopleMachine<string, string, Settings>>();
});

test("an explicit third type argument that cannot be the result is the reducer's return type", () => {
  const machine = defineMachine<number, boolean, { state: number; result: string | number }>({
    name: 'annotated',
    initial: 0,
    apply: (state, isText) => (isText ? { state, result: '' } : { state, result: 0 }),
  });
  expectTypeOf(machine).toEqualTypeOf<ReducerMachine<number, boolean, string | number>>();
});
