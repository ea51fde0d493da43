/** The linearizability checker with states, inputs and outputs that JSON cannot represent. */
import { expect, test } from 'vitest';
import {
  checkLinearizable,
  explainVerdict,
  type Model,
  type Operation,
} from '../../../toolkit/linearizability/index.ts';

type Input = { readonly write: unknown } | 'read';
type Call = Operation<Input, unknown>;

const register: Model<unknown, Input, unknown> = {
  initial: 'initial',
  step: (state, input) => (input === 'read' ? { state, output: state } : { state: input.write, output: null }),
};

function call(input: Input, output: unknown, invoked: number, returned: number): Call {
  return { client: invoked, key: 'x', input, output, invoked, returned };
}
const write = (value: unknown, at: number, until = at + 1): Call => call({ write: value }, null, at, until);
const read = (value: unknown, at: number): Call => call('read', value, at, at + 1);
const lost = (value: unknown, invoked: number): Call => ({ ...write(value, invoked), output: null, returned: null });
const verdictOf = (...history: Call[]): string => checkLinearizable(register, history).verdict;

test.each<[string, unknown, unknown]>([
  ['sets', new Set([1]), new Set([2])],
  ['map values', new Map([['a', 1]]), new Map([['a', 2]])],
  ['map keys', new Map([[1, 1]]), new Map([['1', 1]])],
  ['nested collections', { a: [new Map([[1, new Set([1])]])] }, { a: [new Map([[1, new Set([2])]])] }],
  ['an empty map and an empty set', new Map(), new Set()],
  ['an empty map and an empty object', new Map(), {}],
  ['a set and its text', new Set([1]), 'Set(1)'],
  ['array buffers', Uint8Array.of(1).buffer, Uint8Array.of(2).buffer],
  ['typed arrays', Uint8Array.of(1), Uint8Array.of(2)],
  ['dates', new Date(1), new Date(2)],
  ['infinities', Infinity, -Infinity],
  ['NaN and null', [Number.NaN], [null]],
  ['big integers', 1n, 2n],
])('distinguishes %s in outputs, states and inputs', (_, one, other) => {
  expect(verdictOf(write(one, 1), read(structuredClone(one), 3))).toBe('linearizable');
  expect(verdictOf(write(one, 1), read(other, 3))).toBe('violated');
  expect(verdictOf(write(one, 1), write(other, 3), read(one, 5))).toBe('violated');
  expect(verdictOf(write(one, 1), write(other, 3), read(other, 5))).toBe('linearizable');
  expect(verdictOf(lost(one, 1), lost(other, 2), read(other, 3), read(one, 5))).toBe('linearizable');
});

test.each<[string, unknown, unknown]>([
  ['the order of a set', { a: new Set([1, 2]) }, { a: new Set([2, 1]) }],
  ['the order of a map', new Map(Object.entries({ a: 1, b: 2 })), new Map(Object.entries({ b: 2, a: 1 }))],
  ['the order of properties', { a: 1, b: 2 }, { b: 2, a: 1 }],
  ['undefined properties', { a: 1, b: undefined }, { a: 1 }],
  ['the difference between undefined and null', undefined, null],
  ['the difference between a date and its JSON', [new Date(1)], [new Date(1).toJSON()]],
])('ignores %s in outputs', (_, one, other) => {
  expect(verdictOf(write(one, 1), read(other, 3))).toBe('linearizable');
});

test('distinguishes states by their insertion order, which a model can observe', () => {
  const queue: Model<ReadonlySet<unknown>, Input, unknown> = {
    initial: new Set(),
    step: (state, input) =>
      input === 'read' ? { state, output: [...state][0] } : { state: new Set([...state, input.write]), output: null },
  };
  for (const first of ['a', 'b']) {
    expect(checkLinearizable(queue, [write('a', 1, 3), write('b', 2, 3), read(first, 4)]).verdict).toBe('linearizable');
  }
});

test('shows the contents of maps and sets in an explanation', () => {
  const text = explainVerdict(checkLinearizable(register, [write(new Set([1n]), 1), read(new Map([['a', 2]]), 3)]));
  expect(text).toContain('was Set(1n)');
  expect(text).toContain('=> Map(["a",2])');
});
