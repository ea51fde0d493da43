/** C38: rules that lose a table in a deep copy. */
import rfdc from 'rfdc';
import { describe, expect, test } from 'vitest';
import { Table } from '../../src/encoding/immutable-sorted-map.ts';
import type { ApplyContext } from '../../src/machine/machine.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { SingleLog } from './single-log.ts';

const boardOf = () => ({
  title: '',
  cards: new Table([['milk', true]]),
  rooms: new Table([['hall', { seats: new Table([[1, 'Ann']]) }]]),
  past: [] as readonly unknown[],
});
type Board = ReturnType<typeof boardOf>;
type Step = (state: Board, initial: Board, context: ApplyContext) => unknown;
type Copy = <Value>(value: Value) => Value;

function logOf(step: Step): SingleLog<Board, null, null> {
  const initial = boardOf();
  const apply = (state: Board, _: null, context: ApplyContext) => ({
    state: step(state, initial, context) as Board,
    result: null,
  });
  return new SingleLog(defineMachine({ name: 'board', initial, apply }));
}

const refusalAt = (path: string) => ({
  kind: 'rejected',
  reason: expect.toSatisfy((text: string) => text.includes(path) && text.includes('{ ...state, title }')) as string,
});

function spread<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(spread) as Value;
  return Object.fromEntries(Object.entries({ ...value }).map(([key, part]) => [key, spread(part)])) as Value;
}

const copies: [string, Copy][] = [
  ['structuredClone', (value) => structuredClone(value)],
  ['a saved structuredClone', structuredClone],
  ['JSON', (value) => JSON.parse(JSON.stringify(value)) as typeof value],
  ['rfdc', rfdc()],
  ['a spread', spread],
];

describe.each(copies)('C38 a copy by %s', (_, copy) => {
  test.each<[string, string, Step]>([
    ['the state', 'state.cards', (state) => ({ ...copy(state), title: 'Shopping' })],
    [
      'a table that is then edited',
      'state.cards',
      (state) => ({ ...state, cards: Object.assign(copy(state.cards), { eggs: true }) }),
    ],
    [
      'a row',
      'state.rooms.get("hall").seats',
      (state) => ({ ...state, rooms: new Table([['hall', copy(state.rooms.get('hall'))]]) }),
    ],
    [
      'a derived table, in a new place',
      'state.past[0]',
      (state) => ({ ...state, past: [copy(state.cards.delete('milk'))] }),
    ],
    ['a full table, in a new place', 'state.past[0]', (state) => ({ ...state, past: [copy(state.cards)] })],
    ["the module's `initial`", 'state.cards', (_state, initial) => copy(initial)],
    ['a table whose method is then called', 'copy of a Table', (state) => copy(state).cards.set('eggs', true)],
  ])('of %s is refused, also in a prediction', (_what, path, step) => {
    const log = logOf(step).seal();
    const before = log.state;
    expect([log.predict(null).outcome, log.run(null)]).toMatchObject([refusalAt(path), refusalAt(path)]);
    expect(log.state).toBe(before);
  });

  test('is refused in `migrate`', () => {
    const first = { name: 'board', initial: boardOf(), apply: (state: Board) => ({ state, result: null }) };
    const log = new SingleLog(
      defineMachine({ ...first, version: 2, previous: defineMachine(first), migrate: (old) => copy(old) }),
    );
    expect(log.seal().upgrade(2)).toMatchObject(refusalAt('state.cards'));
  });

  test('is accepted if the reducer puts the tables back', () => {
    const log = logOf((state) => ({ ...copy(state), cards: state.cards, rooms: state.rooms, past: [{}] })).seal();
    expect([log.run(null).kind, log.state.cards.size]).toEqual(['applied', 1]);
  });

  test('C33 keeps its effect before the seal', () => {
    const log = logOf((state) => copy(state));
    expect([log.run(null).kind, log.state]).toEqual(['applied', copy(boardOf())]);
  });
});

test("a clone of a module's template is refused", () => {
  const template = { seats: new Table<number, string>() };
  const log = logOf((state) => ({ ...state, rooms: state.rooms.set('new', structuredClone(template)) }));
  expect(log.seal().run(null)).toMatchObject(refusalAt('state.rooms.get("new").seats'));
});

test("a clone of a command's table is refused, and so is one in a result", () => {
  const apply = (state: object, cards: object) => ({ state, result: structuredClone(cards) });
  const log = new SingleLog(defineMachine({ name: 'echo', initial: {}, apply })).seal();
  expect(log.run(new Table([['milk', true]]))).toMatchObject(refusalAt('result'));
});

test.each<[string, Step]>([
  ['an empty object', (state) => ({ ...state, cards: {} })],
  ['its entries', (state) => ({ ...state, cards: Object.fromEntries(state.cards) })],
  ['its `toJSON`', (state) => ({ ...state, cards: state.cards.toJSON() })],
])('a table can be replaced with %s on purpose', (_, step) => {
  expect(logOf(step).seal().run(null).kind).toBe('applied');
});

test('the second run of a reducer draws the same numbers, and leaves no trace', () => {
  const draws: unknown[] = [];
  const tables: object[] = [];
  const [clone, toJSON] = [structuredClone, Reflect.get(Table.prototype, 'toJSON') as unknown];
  const log = logOf((state, initial, { random }) => {
    draws.push([random.below(2 ** 30), Math.random(), Date.now()]);
    tables.push(initial.cards);
    return { ...state, past: [{}] };
  });
  log.seal().run(null);
  expect(draws).toEqual([draws[0], draws[0]]);
  expect([...tables, log.state.cards].flatMap(Object.keys)).toEqual([]);
  expect([structuredClone, Reflect.get(Table.prototype, 'toJSON')]).toEqual([clone, toJSON]);
});
