/** Fits a refused or lost change to the board as it is now. */
import { type Board, type Command, findCard } from './board.ts';

/** The first column has no limit, and a new card overwrites nobody's text. */
export const firstColumn = { to: 'todo', before: null } as const;
const newCard = (text: string): Command => ({ op: 'add', id: crypto.randomUUID(), text, ...firstColumn });

/** Returns null only if the board has the change, because Flotilla then deletes it. */
export function retry(change: { command: Command | undefined; text: string }, board: Board): Command | null {
  const { command } = change;
  if (!command) return newCard(change.text); // another version of the app has written it
  const found = 'id' in command ? findCard(board.columns, command.id) : null;
  switch (command.op) {
    case 'rename':
      return board.title === command.title ? null : { ...command, was: board.title };
    case 'add':
    case 'edit':
      if (found?.card.text === command.text) return null;
      return command.op === 'add' && !found ? { ...command, ...firstColumn } : newCard(command.text);
    case 'move':
      if (found?.column === command.to && found.before === command.before) return null;
      return { ...command, from: found?.column ?? command.from };
    case 'remove':
      return found && { ...command, was: found.card.text };
    default:
      return command;
  }
}
