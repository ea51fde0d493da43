/** Version 3 of the board's machine. It must not change, because stored boards replay their logs with it. */
import { type Author, defineMachine, type PeopleMachine } from 'flotilla';
import { z } from 'zod/v3';
import { type Card, type Column, columns, second } from './earlier-machines.ts';

export interface Board {
  /** Empty until users give it one. */
  readonly name: string;
  /** In the order in which the columns show them. */
  readonly cards: readonly Card[];
}

/** Where a card goes: before another one, or to the end of the column. */
export interface Place {
  readonly column: Column;
  readonly before: string | null;
}

interface OfCard {
  readonly id: string;
  /** Set on an undo command, which is rejected if another user has changed the card since. */
  readonly undoes?: true | undefined;
}

type CardCommand =
  | ({ readonly op: 'add'; readonly title: string } & Place & OfCard)
  /** `was` is the title that the user saw when they started editing. */
  | ({ readonly op: 'edit'; readonly title: string; readonly was: string } & OfCard)
  | ({ readonly op: 'move' } & Place & OfCard)
  | ({ readonly op: 'remove' } & OfCard);

type BoardCommand = CardCommand | { readonly op: 'name'; readonly name: string };

const maxTitle = 200;
const maxCards = 200;

const title = z.string().min(1).max(maxTitle);
const id = z.string().min(1).max(50);
const ofCard = { id, undoes: z.literal(true).optional() } as const;
const place = { column: z.enum(columns), before: id.nullable() } as const;

/** Commands come from other pages, which may send anything. The machine rejects invalid ones, in every tab alike. */
const command: z.ZodType<BoardCommand> = z.discriminatedUnion('op', [
  z.object({ op: z.literal('name'), name: z.string().max(80) }),
  z.object({ op: z.literal('add'), title, ...place, ...ofCard }),
  z.object({ op: z.literal('edit'), title, was: title, ...ofCard }),
  z.object({ op: z.literal('move'), ...place, ...ofCard }),
  z.object({ op: z.literal('remove'), ...ofCard }),
]);

/** If the other card was removed or moved meanwhile, this one goes to the end. */
function insert(cards: readonly Card[], card: Card, before: string | null): readonly Card[] {
  const place = cards.findIndex(({ id, column }) => id === before && column === card.column);
  return place === -1 ? [...cards, card] : cards.toSpliced(place, 0, card);
}

function change(cards: readonly Card[], command: CardCommand, { id: by }: Author): readonly Card[] {
  const { id } = command;
  const card = cards.find((each) => each.id === id);
  const others = cards.filter((each) => each !== card);
  if (command.op === 'add') {
    if (card !== undefined) throw new Error('This card is already on the board.');
    if (cards.length >= maxCards) throw new Error('The board is full: remove a card first.');
    const { title, column, before } = command;
    return insert(cards, { id, title, column, by }, before);
  }
  if (card === undefined) {
    // Two users may remove the same card.
    if (command.op === 'remove') return cards;
    throw new Error('Someone else has removed this card.');
  }
  if (command.undoes && card.by !== by) throw new Error('Someone else has changed this card since then.');
  if (command.op === 'remove') return others;
  if (command.op === 'move') return insert(others, { ...card, column: command.column, by }, command.before);
  if (card.title !== command.was) throw new Error(`Someone else has changed this card. It now says “${card.title}”.`);
  return cards.map((each) => (each === card ? { ...card, title: command.title, by } : each));
}

export const third: PeopleMachine<Board, BoardCommand, null> = defineMachine({
  name: second.name,
  version: 3,
  previous: second,
  initial: { name: '', cards: [] },
  command,
  may: 'editor',
  migrate: (cards) => ({ name: '', cards }),
  // Earlier versions always add a card at the end of the first column, and cannot undo.
  migrateCommand(earlier) {
    const old = earlier as BoardCommand;
    return old.op === 'add' ? { ...old, column: columns[0], before: null } : old;
  },
  revertCommand(current) {
    if (current.op === 'name' || current.op === 'edit' || current.undoes) return undefined;
    if (current.op !== 'add') return current;
    const { op, id, title, column, before } = current;
    return column === columns[0] && before === null ? { op, id, title } : undefined;
  },
  apply: (board, command: BoardCommand, { author }) => ({
    state:
      command.op === 'name'
        ? { ...board, name: command.name }
        : { ...board, cards: change(board.cards, command, author) },
    result: null,
  }),
});
