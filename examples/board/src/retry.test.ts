import { expect, test } from 'vitest';
import { apply, type Board, type Command, emptyBoard } from './board.ts';
import { retry } from './retry.ts';

const add = (id: string): Command => ({ op: 'add', id, text: id, to: 'doing', before: null });
const run = (board: Board, commands: Command[]) => commands.reduce((now, next) => apply(now, next).state, board);
const start = run(emptyBoard, [add('a'), add('b')]);

test.each<Command>([
  add('x'),
  { op: 'rename', title: 'Trip', was: start.title },
  { op: 'edit', id: 'a', text: 'A', was: 'a' },
  { op: 'move', id: 'a', from: 'doing', to: 'done', before: null },
  { op: 'move', id: 'b', from: 'doing', to: 'doing', before: 'a' },
  { op: 'remove', id: 'a', was: 'a' },
])('a change is dropped only once the board has it: $op', (command) => {
  expect(retry({ command, text: '' }, start)).not.toBeNull();
  expect(retry({ command, text: '' }, run(start, [command]))).toBeNull();
});

test('a command that you add is retried as it is', () => {
  const command = { op: 'other', id: 'a' } as never;
  expect(retry({ command, text: '' }, start)).toBe(command);
});

test('a refused text becomes a card in the first column, and replaces none', () => {
  const full = run(start, [add('c')]);
  for (const command of [add('x'), { op: 'edit', id: 'a', text: 'x', was: 'earlier' } as const, undefined]) {
    const { columns } = run(full, [retry({ command, text: 'x' }, full)!]);
    expect(columns).toMatchObject({ todo: [{ text: 'x' }], doing: full.columns.doing });
  }
});

test.each<Command>([
  { op: 'remove', id: 'a', was: 'earlier' },
  { op: 'rename', title: 'Trip', was: 'earlier' },
])('a retry replaces no text that its user has not seen: $op', (command) => {
  expect(() => run(start, [retry({ command, text: '' }, start)!])).toThrow('Somebody else');
});

const edit = (id: string, was: string, text: string): Command => ({ op: 'edit', id, was, text });

test.each<[string, Command[], string[]]>([
  ['a new card', [add('x'), edit('x', 'x', 'y'), edit('x', 'y', 'z')], ['a', 'b', 'z']],
  ['a removed card', [edit('x', 'x', 'y'), edit('x', 'y', 'z')], ['z', 'a', 'b']],
  ['a changed card', [edit('a', 'x', 'y'), edit('a', 'y', 'z')], ['z', 'a', 'b']],
  ['a changed card, then its removal', [edit('a', 'x', 'y'), { op: 'remove', id: 'a', was: 'y' }], ['a', 'b']],
])('several changes leave only the last text: %s', (_, commands, texts) => {
  const { columns } = commands.reduce((board, command) => run(board, [retry({ command, text: '' }, board)!]), start);
  expect([...columns.todo, ...columns.doing].map(({ text }) => text)).toEqual(texts);
});
