/** Compares the board with an earlier version, and brings parts of it back with the board's ordinary commands. */
import type { RaftError } from 'flotilla';
import { type Board, columnIds, columnRules, type Command } from './board.ts';
import { cardsById } from './lost-changes.ts';
import { cardsInOrder } from './order.ts';
import { firstColumn, retry } from './retry.ts';

/** `text` is what the earlier version had, and `detail` says what has become of it. */
type Difference = { key: string; text: string; detail: string; command: Command };

/** Lists what `earlier` has and `board` lacks. Newer cards are left alone. */
export function differences(board: Board, earlier: Board) {
  const cards = cardsById(board);
  const found: Difference[] = [];
  function offer(text: string, detail: string, command: Command) {
    found.push({ key: `${command.op} ${'id' in command ? command.id : ''}`, text, detail, command });
  }

  // Backwards, so that `before` is the next card that has stayed in its place.
  for (const to of columnIds.toReversed()) {
    const { name } = columnRules[to];
    const stayed = cardsInOrder(earlier.columns[to], board.columns[to]);
    let before: string | null = null;
    for (const card of earlier.columns[to].toReversed()) {
      const { id, text } = card;
      const now = cards.get(id);
      if (!now) {
        // The card keeps its id, so it returns only once, however many users restore it.
        offer(text, `Removed from ${name}`, { op: 'add', ...card, to, before, isUndo: true });
        continue;
      }
      const { column: from, text: was } = now;
      if (was !== text) offer(text, `Changed to “${was}”`, { op: 'edit', id, text, was, isUndo: true });
      const detail = from === to ? `Reordered in ${name}` : `Moved from ${name} to ${columnRules[from].name}`;
      if (stayed.has(id)) before = id;
      else offer(text, detail, { op: 'move', id, from, to, before, label: text });
    }
  }
  const { title } = earlier;
  const was = board.title;
  if (was !== title) offer(title, `Board renamed to “${was}”`, { op: 'rename', title, was, isUndo: true });
  return found.toReversed();
}

/** Runs a step for each command, and lets the page draw and save in between, because there can be thousands. */
async function inSlices(commands: Command[], step: (command: Command) => void) {
  for (const [index, command] of commands.entries()) {
    if (index % 250 === 0) await new Promise((resolve) => setTimeout(resolve));
    step(command);
  }
}

/**
 * Submits the commands. Returns how many cards went to the first column instead of their own, and the refusals.
 * @param submit returns the error if the command is refused at once; the sync status shows any later one
 */
export async function restore(
  commands: Command[],
  currentBoard: () => Board,
  submit: (command: Command) => RaftError | undefined,
) {
  const postponed: Command[] = [];
  await inSlices(commands, (command) => {
    if (submit(command)) postponed.push(command);
  });

  let displaced = 0;
  const errors: RaftError[] = [];
  await inSlices(postponed, (command) => {
    // Another user may have restored the same, or a move may have made room in a full column.
    const error = retry({ command, text: '' }, currentBoard()) && submit(command);
    if (!error) return;
    if (command.op === 'add' && !submit({ ...command, ...firstColumn })) displaced++;
    else errors.push(error);
  });
  return { displaced, errors };
}
