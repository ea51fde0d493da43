/** Groups as stores: when listeners are called, and which objects stay the same. */
import { describe, expect, test } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { Groups, turns } from './groups.ts';

interface Board {
  readonly title: string;
  readonly cards: readonly string[];
}

const empty: Board = { title: '', cards: [] };

const board = defineMachine({
  name: 'board',
  initial: empty,
  apply(state, command: { title: string } | { card: string } | { nothing: true }) {
    if ('title' in command) return { state: { ...state, title: command.title }, result: undefined };
    if ('nothing' in command) return { state, result: undefined };
    return { state: { ...state, cards: [...state.cards, command.card] }, result: undefined };
  },
});

describe('the state', () => {
  test('is the same object until it changes, and listeners get it at once and after each change', async () => {
    const world = new Groups(board);
    world.gather();
    const { getSnapshot, subscribe } = world.group('a');
    const received: Board[] = [];
    const unsubscribe = subscribe((state) => received.push(state));
    expect(received).toEqual([getSnapshot()]);
    await world.value(world.group('a').propose({ title: 'one' }));
    await world.value(world.group('a').propose({ nothing: true }));
    await turns();
    expect(received).toEqual([
      { title: '', cards: [] },
      { title: 'one', cards: [] },
    ]);
    expect(received.at(-1)).toBe(getSnapshot());
    unsubscribe();
    await world.value(world.group('a').propose({ title: 'two' }));
    await turns();
    expect(received).toHaveLength(2);
    expect(getSnapshot().title).toBe('two');
  });
});

describe('a selected value', () => {
  test('notifies its listeners only when it changes', async () => {
    const world = new Groups(board);
    world.gather();
    const group = world.group('a');
    const count = group.select(({ cards }) => cards.length);
    const received: number[] = [];
    const unsubscribe = count.subscribe((number) => received.push(number));
    await world.value(group.propose({ title: 'one' }));
    await world.value(group.propose({ card: 'x' }));
    await turns();
    expect(received).toEqual([0, 1]);
    expect(count.getSnapshot()).toBe(1);
    unsubscribe();
    await world.value(group.propose({ card: 'y' }));
    await turns();
    expect(received).toEqual([0, 1]);
    expect(count.getSnapshot()).toBe(2);
  });

  test('stays the same object while `isEqual` holds', async () => {
    const world = new Groups(board);
    world.gather();
    const group = world.group('a');
    let computed = 0;
    const select = ({ cards }: Board): { first: string | undefined } => {
      computed++;
      return { first: cards[0] };
    };
    const first = group.select(select, { isEqual: (one, other) => one.first === other.first });
    const received: (string | undefined)[] = [];
    first.subscribe((part) => received.push(part.first));
    await world.value(group.propose({ card: 'x' }));
    await turns();
    const part = first.getSnapshot();
    await world.value(group.propose({ card: 'y' }));
    await turns();
    expect(first.getSnapshot()).toBe(part);
    expect(received).toEqual([undefined, 'x']);
    const before = computed;
    for (let i = 0; i < 10; i++) first.getSnapshot();
    expect(computed).toBe(before);
  });
});

describe('the status', () => {
  test('is the same object until a field changes', async () => {
    const world = new Groups(board);
    world.gather();
    const group = world.group('a');
    world.clock.pass(1000);
    const rest = group.status();
    let calls = 0;
    group.on('status', () => calls++);
    world.clock.pass(1000);
    expect(group.status()).toBe(rest);
    expect(calls).toBe(0);
    await world.value(group.propose({ title: 'x' }));
    world.clock.pass(1000);
    expect(group.status()).not.toBe(rest);
    const { member } = group.status();
    // Nothing has changed since the last event.
    expect(member.durable).toBe(member.lastIndex);
    expect(calls).toBeGreaterThan(0);
  });
});

test('a trace listener receives the initial state and then each step, until it unsubscribes', async () => {
  const world = new Groups(board);
  world.gather();
  const group = world.group('a');
  const received: string[] = [];
  const end = group.on('trace', (event) => received.push(event.name));
  expect(received).toEqual(['InitState']);
  await world.value(group.propose({ title: 'x' }));
  world.clock.pass(1000);
  expect(received).toEqual(expect.arrayContaining(['Decision', 'Commit', 'Applied']));
  end();
  const count = received.length;
  await world.value(group.propose({ title: 'y' }));
  expect(received).toHaveLength(count);
});
