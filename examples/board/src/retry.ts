/** Fits a refused or lost change to the board as it is now. */
import { type Board, type ColumnId, columnRules, type Command, findCard } from './board.ts';

/** The first column has no limit, and a new card overwrites nobody's text. */
export const firstColumn = { to: 'todo', before: null } as const;
const newCard = (text: string, id: string = crypto.randomUUID()): Command => ({ op: 'add', id, text, ...firstColumn });
const hasRoom = ({ columns }: Board, to: ColumnId) => columns[to].length < (columnRules[to].limit ?? Infinity);

/** The id of the new card that gets a refused text. It is no random one, so that the user's later changes find it. */
const copyId = (id: string) => `+${id.slice(1)}`;

/** Fits an edit. A card keeps its id where it can, so that several edits of it end in one card. */
function retryEdit(command: Extract<Command, { op: 'edit' }>, { columns }: Board): Command | null {
  const { id, text, was } = command;
  const [card, copy] = [id, copyId(id)].map((each) => findCard(columns, each)?.card);
  if (card?.text === text || copy?.text === text) return null;
  const unchanged = [card, copy].find((each) => each?.text === was);
  if (unchanged) return { ...command, id: unchanged.id };
  if (!card) return newCard(text, id);
  return copy ? newCard(text) : newCard(text, copyId(id));
}

/**
 * Returns null only if the board has the change, because Flotilla then deletes it. `was` is never updated: a retry
 * would then delete or overwrite a text that its user has not seen.
 */
export function retry(change: { command: Command | undefined; text: string }, board: Board): Command | null {
  const { command } = change;
  if (!command) return newCard(change.text); // another version of the app has written it
  const found = 'id' in command ? findCard(board.columns, command.id) : null;
  switch (command.op) {
    case 'rename':
      return board.title === command.title ? null : command;
    case 'add':
      if (found) return found.card.text === command.text ? null : newCard(command.text);
      return hasRoom(board, command.to) ? command : { ...command, ...firstColumn };
    case 'edit':
      return retryEdit(command, board);
    case 'move':
      if (found?.column === command.to && found.before === command.before) return null;
      return { ...command, from: found?.column ?? command.from };
    case 'remove': {
      const copy = findCard(board.columns, copyId(command.id))?.card;
      if (copy?.text === command.was) return { ...command, id: copy.id };
      return found && command;
    }
    default:
      return command;
  }
}
