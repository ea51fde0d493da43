/**
 * The board's machine: cards in columns. Each command that overwrites or deletes names what its user saw, and is
 * rejected if the board has something else by then.
 */
import { defineMachine, type PeopleMachine } from 'flotilla';
import { z } from 'zod/v3';
import { type Card, columns } from './earlier-machines.ts';
import { type Board, type Place, third } from './third-machine.ts';

/** A card as its user saw it. */
interface Seen extends Place {
  readonly title: string;
}

/** `saw`, and the `was` of a name, are null in a command that an earlier version has left in the outbox. */
export type BoardCommand = (
  | { readonly op: 'name'; readonly name: string; readonly was: string | null }
  | ({ readonly op: 'add'; readonly id: string; readonly title: string } & Place)
  | { readonly op: 'edit'; readonly id: string; readonly title: string; readonly was: string }
  | ({ readonly op: 'move'; readonly id: string; readonly saw: Seen | null } & Place)
  | { readonly op: 'remove'; readonly id: string; readonly saw: Seen | null }
) & {
  /** Set on an undo command, which is also rejected if another user has changed the card since. */
  readonly undoes?: true | undefined;
};

const id = z.string().min(1).max(50);
const name = z.string().max(80, 'The name can have at most 80 characters.');
const title = z.string().min(1).max(200, 'A card holds at most 200 characters. Shorten your text.');
const undoes = z.literal(true).optional();
const place = { column: z.enum(columns), before: id.nullable() } as const;
const saw = z.object({ title, ...place }).nullable();

/** Commands come from other pages, which may send anything. The machine rejects invalid ones, in every tab alike. */
const command: z.ZodType<BoardCommand> = z.discriminatedUnion('op', [
  z.object({ op: z.literal('name'), name, was: name.nullable(), undoes }),
  z.object({ op: z.literal('add'), id, title, ...place, undoes }),
  z.object({ op: z.literal('edit'), id, title, was: title, undoes }),
  z.object({ op: z.literal('move'), id, ...place, saw, undoes }),
  z.object({ op: z.literal('remove'), id, saw, undoes }),
]);

const unchecked = 'You made this change with an earlier version of the page. Check that you still want it.';

/** Returns why a command would overwrite something that its user has not seen, or null. */
function conflictOf({ name, cards }: Board, command: BoardCommand): string | null {
  if (command.op === 'name') {
    if (command.was === null) return unchecked;
    if (command.was === name) return null;
    return `Someone else has ${name === '' ? "removed the board's name" : `named the board “${name}”`}.`;
  }
  // Version 3 checks the text of an edit, and handles a missing card.
  if (command.op === 'add' || command.op === 'edit') return null;
  const card = cards.find(({ id }) => id === command.id);
  if (card === undefined) return null;
  if (command.saw === null) return unchecked;
  if (card.column !== command.saw.column) return `Someone else has moved this card to “${card.column}”.`;
  if (command.op === 'move' || card.title === command.saw.title) return null;
  return `Someone else has changed this card. It now says “${card.title}”.`;
}

export const board: PeopleMachine<Board, BoardCommand, null> = defineMachine({
  name: third.name,
  version: 4,
  previous: third,
  initial: third.initial,
  command,
  may: 'editor',
  migrate: (state) => state,
  migrateCommand(earlier) {
    if (earlier.op === 'name') return { ...earlier, was: null };
    return earlier.op === 'move' || earlier.op === 'remove' ? { ...earlier, saw: null } : earlier;
  },
  // Version 3 could erase another user's text with these two, so they wait for the upgrade.
  revertCommand: (current) => (current.op === 'name' || current.op === 'remove' ? undefined : current),
  apply(state, command: BoardCommand, context) {
    const conflict = conflictOf(state, command);
    if (conflict !== null) throw new Error(conflict);
    return third.apply(state, command, context);
  },
});

/** Returns a card's text and place, or null if the card is gone. */
export function seenIn(cards: readonly Card[], id: string): Seen | null {
  const card = cards.find((each) => each.id === id);
  if (card === undefined) return null;
  const { title, column } = card;
  const next = cards.slice(cards.indexOf(card) + 1).find((each) => each.column === column);
  return { title, column, before: next?.id ?? null };
}

/** Returns the command that undoes `command`, or null if it cannot be undone. */
export function undoOf(command: BoardCommand): BoardCommand | null {
  if (command.undoes) return null;
  if (command.op === 'name') {
    return command.was === null ? null : { op: 'name', name: command.was, was: command.name, undoes: true };
  }
  const undo = { id: command.id, undoes: true } as const;
  if (command.op === 'edit') return { op: 'edit', ...undo, title: command.was, was: command.title };
  if (command.op === 'add') {
    const { title, column, before } = command;
    return { op: 'remove', ...undo, saw: { title, column, before } };
  }
  if (command.saw === null) return null;
  const { title, ...from } = command.saw;
  if (command.op === 'remove') return { op: 'add', ...undo, title, ...from };
  return { op: 'move', ...undo, ...from, saw: { title, column: command.column, before: command.before } };
}
