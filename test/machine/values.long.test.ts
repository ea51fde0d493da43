/**
 * Every value that the machine layer accepts comes back unchanged from a snapshot. All others are refused on every
 * member.
 */
import { deepStrictEqual } from 'node:assert';
import { describe, expect, test } from 'vitest';
import { encode } from '../../src/encoding/msgpack.ts';
import { checkMachine } from '../../src/machines/check-machine.ts';
import { keyValue, valueOf } from '../../src/machines/key-value.ts';
import { lock } from '../../src/machines/lock.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { canonical } from '../../src/machine/data/plain-data.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { encodeCommand } from '../../src/machine/log/log-command.ts';
import type { EntryEffect } from '../../src/machine/apply/entry-phases.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { splitIntoChunks, SectionReader } from '../../src/machine/snapshot/snapshot-stream.ts';
import { commandEntry } from './log.ts';
import * as fc from 'fast-check';

/** Any sequence of UTF-16 code units, including lone surrogates and byte order marks. */
const text = fc
  .array(fc.oneof(fc.nat(0xffff), fc.constantFrom(0xfeff, 0xd83d, 0xde00, 0x41)), { maxLength: 300 })
  .map((units) => String.fromCharCode(...units));
const key = fc.oneof(text, fc.constantFrom('__proto__', 'constructor', 'toString', '1', '0', ''));
const scalar = fc.oneof(
  fc.constantFrom(null, undefined, true, false, -0, Number.NaN, Number.POSITIVE_INFINITY, 2 ** 53, -(2 ** 63)),
  fc.double(),
  fc.integer(),
  text,
);
const plain = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 5 },
    scalar,
    fc.date({ noInvalidDate: true }),
    fc.uint8Array({ maxLength: 300 }),
    fc.array(tie('value'), { maxLength: 5 }),
    fc.dictionary(key, tie('value'), { maxKeys: 5 }),
  ),
})).value;

/** Objects of every common kind in JavaScript, alone and in a large one. Some are frozen beforehand, as Immer does. */
const anything = fc
  .anything({
    maxDepth: 4,
    key,
    withBigInt: true,
    withBoxedValues: true,
    withDate: true,
    withMap: true,
    withNullPrototype: true,
    withSet: true,
    withSparseArray: true,
    withTypedArray: true,
  })
  .chain((value) => fc.constantFrom(value, withManyFields(value)))
  .chain((value) => fc.constantFrom(value, frozen(value)));

/** Wraps a value in an object with enough fields that `canonical` may skip copying it. */
function withManyFields(value: unknown): unknown {
  return { ...Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`field ${i}`, i])), value };
}

function frozen(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  for (const part of Object.values(value)) frozen(part);
  return Object.freeze(value);
}

function isFrozen(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return true;
  return Object.isFrozen(value) && Object.values(value).every(isFrozen);
}

/** Returns a new replica restored from a snapshot of `from`, transferred in chunks of `partBytes` bytes. */
function restored<State, Command, Result>(
  machine: MachineDefinition<State, Command, Result>,
  from: ReplicatedMachine<State, Command, Result>,
  partBytes = 7,
): ReplicatedMachine<State, Command, Result> {
  const reader = new SectionReader();
  for (const part of splitIntoChunks(from.snapshot(), partBytes)) reader.add(part);
  reader.end();
  const replica = new ReplicatedMachine(machine);
  replica.restore(reader.sections);
  return replica;
}

/**
 * Compares types, text, prototypes and fields strictly with Node's `assert`, and the order of keys by the encoded
 * bytes.
 */
function expectSame(one: unknown, other: unknown): void {
  deepStrictEqual(one, other);
  expect(encode(one)).toEqual(encode(other));
}

function resultOf(effect: unknown): unknown {
  const { verdict } = effect as EntryEffect<unknown>;
  return verdict.kind === 'applied' ? verdict.result : verdict.kind;
}

interface Kept {
  readonly last: unknown;
  readonly before?: unknown;
}

const empty: Kept = { last: null };

const keep = defineMachine({
  name: 'keep',
  initial: empty,
  apply: (state, command: unknown) => ({ state: { last: command, before: state.last }, result: command }),
});

describe('canonical', () => {
  test('passes plain data unchanged, in commands, states, results and snapshots', async () => {
    await fc.assert(
      fc.property(plain, plain, fc.integer({ min: 1, max: 1000 }), (one, other, partBytes) => {
        const live = new ReplicatedMachine(keep);
        const effects = [one, other].map((value, i) => live.apply(commandEntry(keep, value, { index: i + 1 })));
        expectSame(effects.map(resultOf), [one, other]);
        expectSame(live.state, { last: other, before: one });
        const late = restored(keep, live, partBytes);
        expectSame(late.state, live.state);
        expect(late.outcomeOf('one' as never, 2)).toMatchObject({ verdict: { kind: 'applied' } });
        expect(checkMachine(keep, [one, other])).toEqual({ rejected: 0, divergences: [] });
      }),
    );
  });

  test('either refuses a machine output or returns a value that survives a snapshot unchanged', async () => {
    let accepted = 0;
    let refused = 0;
    await fc.assert(
      fc.property(anything, (made) => {
        const machine = defineMachine<unknown, number, unknown>({
          name: 'making',
          initial: null,
          apply: () => ({ state: [made], result: made }),
        });
        const live = new ReplicatedMachine(machine);
        const other = new ReplicatedMachine(machine);
        const effect = live.apply(commandEntry(machine, 1, { index: 1 })) as EntryEffect<unknown>;
        expect((other.apply(commandEntry(machine, 1, { index: 1 })) as EntryEffect<unknown>).verdict.kind).toBe(
          effect.verdict.kind,
        );
        if (effect.verdict.kind === 'applied') accepted++;
        else refused++;
        expectSame(restored(machine, live).state, live.state);
        expect(isFrozen(live.state)).toBe(true);
        expect(checkMachine(machine, [1]).divergences).toHaveLength(effect.verdict.kind === 'applied' ? 0 : 1);
      }),
      { numRuns: 300 },
    );
    expect(accepted).toBeGreaterThan(20);
    expect(refused).toBeGreaterThan(20);
  });

  test('replaces a getter with its value, in a state of any size', () => {
    type Seats = Readonly<Record<string, number | readonly string[]>>;
    const machine = defineMachine<Seats, number, number>({
      name: 'seats',
      initial: {},
      apply: (state, seat) => ({
        state: {
          ...state,
          [`seat ${seat}`]: 1,
          get before() {
            return Object.keys(state);
          },
        },
        result: 0,
      }),
    });
    const live = new ReplicatedMachine(machine);
    for (let seat = 1; seat <= 50; seat++) {
      const effect = live.apply(commandEntry(machine, seat, { index: seat }));
      expect(effect).toMatchObject({ verdict: { kind: 'applied' } });
    }
    expect(live.state.before).toHaveLength(50);
    expectSame(restored(machine, live).state, live.state);
  });

  test.each<[string, unknown]>([
    ['a Set in a state that the machine has frozen', Object.freeze({ tags: new Set(['a']) })],
    ['a Map', { seats: new Map() }],
    [
      'an object of a class',
      {
        made: new (class Seat {
          taken = true;
        })(),
      },
    ],
    ['an array of a class', { made: new (class Seats extends Array {})() }],
    ['an array with holes', { list: Array(3) }],
    ['a symbol as a key', { [Symbol('hidden')]: 1 }],
    ['an invalid date', { at: new Date(Number.NaN) }],
    ['another typed array', { samples: new Float32Array(2) }],
    ['a function', { call: () => 1 }],
    ['a bigint', { id: 1n }],
  ])('refuses %s, both in a command before it is proposed and in a state', (_, made) => {
    expect(() => encodeCommand(keep, made)).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
    const machine = defineMachine({ name: 'odd', initial: 0, apply: () => ({ state: made, result: 0 }) });
    const live = new ReplicatedMachine(machine);
    expect(live.apply(commandEntry(machine, 1, { index: 1 }))).toMatchObject({ verdict: { kind: 'rejected' } });
    expect(live.state).toBe(0);
    expect(checkMachine(machine, [1]).divergences).toMatchObject([{ kind: 'unwritable' }]);
  });

  test('refuses cycles, and shared references that would expand beyond the size limit of a snapshot', () => {
    const parent = { children: [] as unknown[] };
    parent.children.push({ parent }, { parent });
    expect(() => canonical(parent)).toThrow('circular reference');
    const doubling = defineMachine({
      name: 'undo',
      initial: { past: [] as unknown[] },
      apply: (state) => ({ state: { past: [...state.past, state] }, result: 0 }),
    });
    const live = new ReplicatedMachine(doubling);
    const kinds = Array.from({ length: 40 }, (_, i) =>
      resultOf(live.apply(commandEntry(doubling, 0, { index: i + 1 }))),
    );
    expect(kinds.at(-1)).toBe('rejected');
    expect(kinds.indexOf('rejected')).toBeGreaterThan(15);
  });

  test('protects the state from later changes by the caller', () => {
    const shared = { list: [1], bytes: Uint8Array.of(1, 2, 3), at: new Date(5) };
    const view = shared.bytes.subarray(1);
    const kept = canonical({ shared, view, pooled: Buffer.from('ab') });
    shared.list.push(2);
    shared.bytes.fill(9);
    shared.at.setTime(6);
    expectSame(kept, {
      shared: { list: [1], bytes: Uint8Array.of(1, 2, 3), at: new Date(5) },
      view: Uint8Array.of(2, 3),
      pooled: Uint8Array.of(97, 98),
    });
    expect(() => kept.shared.at.setTime(7)).toThrow('immutable');
    expect(() => kept.shared.at.setFullYear(2000)).toThrow('immutable');
    expect(canonical({ again: kept }).again).toBe(kept);
  });
});

describe('values that could make members diverge', () => {
  const marked = `\ufeff${'k'.repeat(210)}`;

  test('a lock name that starts with a byte order mark survives a snapshot, so the lock keeps one owner', () => {
    const machine = lock();
    const live = new ReplicatedMachine(machine);
    const acquire = (owner: string, name: string): unknown => ({ op: 'acquire', name, owner, ttlMs: 80_000_000 });
    live.apply(commandEntry(machine, acquire('a', `\ufeff${marked}`), { index: 1 }));
    const late = restored(machine, live);
    for (const replica of [live, late]) {
      expect(
        resultOf(replica.apply(commandEntry(machine, acquire('b', `\ufeff${marked}`), { index: 2 }))),
      ).toMatchObject({ kind: 'not-held' });
    }
    expectSame(late.state, live.state);
  });

  test('a string that ends in a lone surrogate survives a snapshot', () => {
    const cut = `${'z'.repeat(59)}😀`.slice(0, 60);
    const live = new ReplicatedMachine(keep);
    live.apply(commandEntry(keep, cut, { index: 1 }));
    expect(restored(keep, live).state.last).toBe(cut);
  });

  test('the key `__proto__` survives a snapshot as an own property', () => {
    const map = defineMachine({
      name: 'map',
      initial: {},
      apply: (state, [name, value]: [string, string]) => ({
        state: { ...state, [name]: value },
        result: Object.keys(state).length,
      }),
    });
    const live = new ReplicatedMachine(map);
    live.apply(commandEntry(map, ['__proto__', 'hello'], { index: 1 }));
    const late = restored(map, live);
    expect(Object.entries(late.state)).toEqual([['__proto__', 'hello']]);
    expect(Object.getPrototypeOf(late.state)).toBe(Object.prototype);
    expectSame(late.state, live.state);
  });

  test('a command nested deeper than 64 levels is refused, and one within the limit survives a snapshot', () => {
    const nested = (levels: number): unknown =>
      Array.from({ length: levels }).reduce<unknown>((inner) => [inner], 'bottom');
    const machine = keyValue<unknown>();
    const put = (levels: number): unknown => ({ op: 'put', key: 'deep', value: nested(levels) });
    expect(() => encodeCommand(machine, put(97))).toThrow('at most 64 levels');
    const live = new ReplicatedMachine(machine);
    live.apply(commandEntry(machine, put(63), { index: 1 }));
    expectSame(valueOf(restored(machine, live).state, 'deep')?.value, nested(63));
  });

  test('a command array too long to spread is refused, and a stack overflow halts the machine instead of rejecting', () => {
    const largest = defineMachine({
      name: 'largest',
      initial: 0,
      apply: (_, values: number[]) => ({ state: Math.max(...values), result: 0 }),
    });
    const values = (count: number): number[] => Array.from({ length: count }, (_, i) => i);
    expect(() => encodeCommand(largest, values(80_000))).toThrow('more than 32768 elements');
    const live = new ReplicatedMachine(largest);
    expect(live.apply(commandEntry(largest, values(32_768), { index: 1 }))).toMatchObject({
      verdict: { kind: 'applied' },
    });

    // A stack overflow depends on the runtime, so it has no verdict: the command is neither applied nor rejected.
    const greedy = defineMachine({
      name: 'largest',
      initial: 0,
      apply: (_, some: number[]) => ({ state: Math.max(...some, ...values(1_000_000)), result: 0 }),
    });
    const exhausted = new ReplicatedMachine(greedy);
    const effect = exhausted.apply(commandEntry(greedy, [1], { index: 1 }));
    expect(effect).toMatchObject({ kind: 'cannot-apply', error: { code: 'MACHINE_EXHAUSTED' } });
    expect(exhausted.state).toBe(0);
  });
});

test('`canonical` preserves plain values and their encoded bytes', async () => {
  await fc.assert(
    fc.property(plain, (value) => {
      expectSame(canonical(value), value);
      expect(encode(canonical(value))).toEqual(encode(value));
    }),
  );
});

describe.each([5, 40, 1000, 1100])('`canonical` of an object with %i fields', (count) => {
  const fields = (): Record<string, unknown> =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => [`field ${count - i}`, i % 2 === 0 ? i : { i }]));

  test.each([Object.prototype, null])('keeps the key order, `__proto__` and the prototype %o', (prototype) => {
    const value: unknown = Object.setPrototypeOf({ ...fields(), ['__proto__']: { own: true }, 7: [] }, prototype);
    const copy = canonical(value as object);
    expect(Object.getPrototypeOf(copy)).toBe(prototype);
    expect(Object.entries(copy)).toEqual(Object.entries(value as object));
    expect([isFrozen(copy), Object.isFrozen(value)]).toEqual([true, false]);
  });

  test('calls a getter once, and omits a later field that the getter deletes', () => {
    let calls = 0;
    const value: Record<string, unknown> = { first: null, deleted: {}, ...fields() };
    const get = (): number => {
      delete value.deleted;
      return ++calls;
    };
    const copy = canonical(Object.defineProperty(value, 'first', { get }));
    expect(Object.entries(copy)).toEqual(Object.entries({ first: 1, ...fields() }));
    expect(isFrozen(copy)).toBe(true);
  });
});
