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
