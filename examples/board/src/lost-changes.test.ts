import type { GroupId } from 'flotilla';
import { expect, test } from 'vitest';
import { apply, type Board, type Command, emptyBoard } from './board.ts';
import { lostChanges } from './lost-changes.ts';

const add = (id: string): Command => ({ op: 'add', id, text: id, to: 'todo', before: null });
const edit = (id: string, text: string): Command => ({ op: 'edit', id, text, was: id });
const remove = (id: string): Command => ({ op: 'remove', id, was: id });
const move = (id: string): Command => ({ op: 'move', id, from: 'todo', to: 'done', before: null });
const run = (board: Board, commands: Command[]) => commands.reduce((now, next) => apply(now, next).state, board);

const start = run(emptyBoard, [add('a'), add('b'), add('c')]);

/** Returns the labels of what is offered, with a question mark if it is doubtful. */
function offered(ours: Command[], theirs: Command[], isComplete = true) {
  const copy = { id: 'copy' as GroupId, commands: isComplete ? ours : [], isComplete };
  const changes = lostChanges(run(start, theirs), run(start, ours), copy);
  return changes.map(({ label, isDoubtful }) => (isDoubtful ? `${label}?` : label));
}

test('offers the changes of the copy, which the board accepts', () => {
  const ours = [
    add('x'),
    edit('a', 'A'),
    remove('b'),
    move('c'),
    { op: 'rename', title: 'Trip', was: start.title } as const,
  ];
  const changes = lostChanges(start, run(start, ours), { id: 'copy' as GroupId, commands: ours, isComplete: true });
  expect(changes.filter(({ isDoubtful }) => isDoubtful)).toEqual([]);
  expect(
    run(
      start,
      changes.map(({ command }) => command),
    ),
  ).toEqual(run(start, ours));
});

test('offers nothing that the board has, or that others have changed', () => {
  expect(offered([add('x')], [add('x'), edit('a', 'A'), remove('b'), move('c'), add('y')])).toEqual([]);
});

test('a removed card returns only if the user asks for it', () => {
  expect(offered([add('x'), remove('x'), remove('b'), add('b')], [remove('b')])).toEqual([]);
  expect(offered([edit('a', 'A')], [remove('a')])).toEqual(['A?']);
  expect(offered([add('x')], [remove('a')], false)).toEqual(['a?', 'x?']);
});

test("another user's edit is replaced only if the user asks for it", () => {
  expect(offered([edit('a', 'ours'), remove('b')], [edit('a', 'theirs'), edit('b', 'B')])).toEqual([
    'Change “theirs” to “ours”?',
    'Remove “B”?',
  ]);
});

test('a new order is offered only if the copy has made it', () => {
  const reorder: Command = { op: 'move', id: 'b', from: 'todo', to: 'todo', before: 'a' };
  expect(offered([reorder], [])).toEqual(['Move “b” within To do']);
  expect(offered([], [reorder])).toEqual([]);
  expect(offered([reorder], [reorder])).toEqual([]);
});
