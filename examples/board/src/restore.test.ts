import type { RaftError } from 'flotilla';
import { expect, test } from 'vitest';
import { apply, type Board, type Command, emptyBoard } from './board.ts';
import { differences, restore } from './restore.ts';

/** Each letter is a card. A capital letter is the same card with an edited text. */
function boardOf(todo: string, done = '', title = 'Trip'): Board {
  const cards = (letters: string) => letters.split('').map((text) => ({ id: text.toLowerCase(), text }));
  return { ...emptyBoard, title, columns: { ...emptyBoard.columns, todo: cards(todo), done: cards(done) } };
}

/** Restores all that a user has seen, on a board that may have changed since. */
async function restored(earlier: Board, seen: Board, board = seen) {
  function submit(command: Command) {
    try {
      board = apply(board, command).state;
      return undefined;
    } catch (error) {
      return error as RaftError;
    }
  }
  const commands = differences(seen, earlier).map(({ command }) => command);
  const { errors } = await restore(commands, () => board, submit);
  return { board, refused: errors.length };
}

test('cards return to their places, and newer cards stay', async () => {
  const outcome = await restored(boardOf('abcd', 'e'), boardOf('Cx', 'by', 'Renamed'));
  expect(outcome).toEqual({ board: boardOf('abcxd', 'ye'), refused: 0 });
});

test('a card that another user has just restored is neither repeated nor overwritten', async () => {
  expect(await restored(boardOf('abc'), boardOf(''), boardOf('aB'))).toEqual({ board: boardOf('aBc'), refused: 1 });
});

test.each([
  ['bcda', 1],
  ['dabc', 1],
  ['badc', 2],
  ['dcba', 3],
])('the order returns with the fewest moves: %s', async (order, moves) => {
  expect(differences(boardOf(order), boardOf('abcd'))).toHaveLength(moves);
  expect(await restored(boardOf('abcd'), boardOf(order))).toEqual({ board: boardOf('abcd'), refused: 0 });
});
