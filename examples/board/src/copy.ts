/** Copies a board, which is the way out once its server has deleted it. */
import { createGroup, trackSync } from 'flotilla';
import { type Board, columnIds, type Command, emptyBoard } from './board.ts';
import { options } from './group.ts';
import { syncOptions } from './sync.ts';

/** Returns the commands that turn an empty board into this one. */
function commandsFor({ title, columns }: Board): Command[] {
  const cards = columnIds.flatMap((to) =>
    columns[to].map((card): Command => ({ op: 'add', ...card, to, before: null, isUndo: true })),
  );
  return [{ op: 'rename', title: `${title} (copy)`, was: emptyBoard.title, isUndo: true }, ...cards];
}

/** Returns the id of the new board. */
export async function createCopy(board: Board) {
  const copy = await createGroup(options);
  trackSync(copy, syncOptions); // keeps any card that is refused, as in a column above its limit
  await Promise.allSettled(commandsFor(board).map((command) => copy.propose(command)));
  copy.close();
  return copy.id;
}
