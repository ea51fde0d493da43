import { openCluster } from 'flotilla/testing';
import { expect, test } from 'vitest';
import {
  apply,
  type Board,
  type ColumnId,
  type Command,
  emptyBoard,
  machine,
  maxTextLength,
  maxTitleLength,
} from './board.ts';

const add = (id: string, to: ColumnId): Command => ({ op: 'add', id, text: id, to, before: null });
const run = (board: Board, ...commands: Command[]) => commands.reduce((now, next) => apply(now, next).state, board);
const idsIn = (board: Board, column: ColumnId) => board.columns[column].map(({ id }) => id);

const board = run(emptyBoard, add('a', 'todo'), add('b', 'todo'), add('x', 'doing'), add('y', 'doing'));

test('moves a card before another, or to the end if that one is gone', () => {
  const moveBefore = (before: string) => run(board, { op: 'move', id: 'a', from: 'todo', to: 'doing', before });
  expect(idsIn(moveBefore('y'), 'doing')).toEqual(['x', 'a', 'y']);
  expect(idsIn(moveBefore('gone'), 'doing')).toEqual(['x', 'y', 'a']);
});

test('a full column refuses further cards, but can be reordered and edited', () => {
  const full = run(board, add('z', 'doing'));
  expect(() => run(full, add('c', 'doing'))).toThrow('is full');
  expect(() => run(full, { op: 'move', id: 'a', from: 'todo', to: 'doing', before: null })).toThrow('is full');
  const reordered = run(full, { op: 'move', id: 'z', from: 'doing', to: 'doing', before: 'x' });
  expect(idsIn(run(reordered, { op: 'edit', id: 'x', text: 'new', was: 'x' }), 'doing')).toEqual(['z', 'x', 'y']);
});

test('what exceeds a lowered limit can be edited, reordered, removed and brought back, but cannot grow', () => {
  const long = 'x'.repeat(maxTextLength + maxTitleLength);
  const doing = ['a', 'b', 'c', 'd', 'e'].map((id) => ({ id, text: long }));
  const old: Board = { title: long, columns: { ...emptyBoard.columns, todo: [{ id: 't', text: long }], doing } };
  const allowed: Command[] = [
    { op: 'rename', title: 'Trip', was: long },
    { op: 'edit', id: 'a', text: long.slice(1), was: long },
    { op: 'move', id: 'a', from: 'doing', to: 'doing', before: null },
    { op: 'remove', id: 't', was: long },
  ];
  for (const command of allowed) {
    const { state, result } = apply(old, machine.validate(command));
    expect(run(state, machine.validate(result))).toEqual(old);
  }
  expect(() => run(old, { op: 'rename', title: `${long}!`, was: long })).toThrow('too long');
  expect(() => run(old, { op: 'edit', id: 'a', text: `${long}!`, was: long })).toThrow('too long');
  expect(() => run(old, { op: 'add', id: 'f', text: long, to: 'done', before: null })).toThrow('too long');
});

test.each<Command>([
  { op: 'rename', title: 'Trip', was: emptyBoard.title },
  add('c', 'done'),
  { op: 'edit', id: 'a', text: 'new', was: 'a' },
  { op: 'move', id: 'a', from: 'todo', to: 'done', before: null },
  { op: 'remove', id: 'a', was: 'a' },
])('$op returns the command that undoes it, and is refused if somebody else was first', (command) => {
  const { state, result } = apply(board, command);
  expect(state).not.toEqual(board);
  expect(run(state, result)).toEqual(board);
  expect(() => run(state, command)).toThrow(/Somebody else|This card/);
});

test('only one of two users gets the last place in a column', async () => {
  const group = await openCluster({ machine });
  const [ann, ben] = group.members;
  await ann.propose(add('x', 'doing'));
  await ann.propose(add('y', 'doing'));
  const outcomes = await Promise.allSettled([ann.propose(add('a', 'doing')), ben.propose(add('b', 'doing'))]);
  expect(outcomes.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
  expect((await ben.read()).columns.doing).toHaveLength(3);
});
