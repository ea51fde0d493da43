/**
 * Versions 1 and 2 of the board's machine, for boards created with them. They must not change, because members on an
 * older page run the same code.
 */
import { type Applied, defineMachine, type MachineDefinition, type PersonId } from 'flotilla';
import { z } from 'zod/v3';

export const columns = ['To do', 'Doing', 'Done'] as const;

export type Column = (typeof columns)[number];

interface FirstCard {
  readonly id: string;
  readonly title: string;
  readonly column: Column;
}

export interface Card extends FirstCard {
  /** Who has added or moved it last; null for a card from version 1. */
  readonly by: PersonId | null;
}

type BoardCommand =
  | { readonly op: 'add'; readonly id: string; readonly title: string }
  /** Moves a card into a column, before another card or to the end. */
  | { readonly op: 'move'; readonly id: string; readonly column: Column; readonly before: string | null }
  | { readonly op: 'remove'; readonly id: string };

const id = z.string().min(1).max(50);

/** Commands come from other pages, which may send anything. The machine rejects invalid ones, in every tab alike. */
const command: z.ZodType<BoardCommand> = z.discriminatedUnion('op', [
  z.object({ op: z.literal('add'), id, title: z.string().min(1).max(200) }),
  z.object({ op: z.literal('move'), id, column: z.enum(columns), before: id.nullable() }),
  z.object({ op: z.literal('remove'), id }),
]);

const maxCards = 200;

/** @param touch makes the card that the command has changed */
function change<Kept extends FirstCard>(
  cards: readonly Kept[],
  command: BoardCommand,
  touch: (card: FirstCard) => Kept,
): Applied<readonly Kept[], null> {
  const { id } = command;
  const card = cards.find((each) => each.id === id);
  const others = cards.filter((each) => each.id !== id);
  if (command.op === 'add') {
    if (card !== undefined) throw new Error('a card with this id exists already');
    if (cards.length >= maxCards) throw new Error('the board is full: remove a card first');
    return { state: [...cards, touch({ id, title: command.title, column: columns[0] })], result: null };
  }
  if (card === undefined) throw new Error('another member has removed that card');
  if (command.op === 'remove') return { state: others, result: null };
  const { column, before } = command;
  // The other card may have been removed or moved. Then this card goes to the end.
  const place = others.findIndex((each) => each.id === before && each.column === column);
  const at = place === -1 ? others.length : place;
  return { state: [...others.slice(0, at), touch({ ...card, column }), ...others.slice(at)], result: null };
}

/** Version 1, without access control. Boards created with it keep it until they are upgraded. */
const first = defineMachine({
  name: 'flotilla board 1',
  initial: [] as readonly FirstCard[],
  command,
  apply: (cards, command: BoardCommand) => change(cards, command, (card) => card),
});

/** Version 2, with access control. */
export const second: MachineDefinition<readonly Card[], BoardCommand, null> = defineMachine({
  name: 'flotilla board 1',
  version: 2,
  previous: first,
  initial: [] as readonly Card[],
  command,
  may: 'editor',
  migrate: (cards) => cards.map((card) => ({ ...card, by: null })),
  apply: (cards, command: BoardCommand, { author }) => change(cards, command, (card) => ({ ...card, by: author.id })),
});
