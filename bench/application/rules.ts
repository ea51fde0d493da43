/**
 * The rules of the `application` benchmarks, as a deployed application has them: a reducer on a list of cards, with a
 * Zod schema and a release. A group that runs them is sealed.
 */
import { z } from 'zod';
import { defineMachine, type MachineDefinition } from '../../src/index.ts';

export interface Card {
  readonly id: string;
  readonly text: string;
}

export interface Board {
  readonly cards: readonly Card[];
}

export type Command = (Card & { readonly op: 'add' }) | (Card & { readonly op: 'edit'; readonly was: string });

const card = { id: z.string().max(36), text: z.string().min(1) };
const schema = z.discriminatedUnion('op', [
  z.object({ op: z.literal('add'), ...card }),
  z.object({ op: z.literal('edit'), ...card, was: z.string() }),
]);

/** The result is the text that the command has replaced. */
export function reduce(board: Board, command: Command): { state: Board; result: string | null } {
  const { id, text } = command;
  const cards = [...board.cards];
  const index = cards.findIndex((other) => other.id === id);
  if (command.op === 'add') {
    if (index >= 0) throw new Error('This card is already on the board.');
    return { state: { cards: [...cards, { id, text }] }, result: null };
  }
  if (cards[index]?.text !== command.was) throw new Error('Somebody else has changed this card.');
  return { state: { cards: cards.with(index, { id, text }) }, result: command.was };
}

export const machine: MachineDefinition<Board, Command, string | null> = defineMachine({
  name: 'bench application',
  // `flotilla release` writes these two.
  version: 1001,
  fingerprint: '0123456789',
  initial: { cards: [] },
  command: schema,
  apply: reduce,
});

/** The id is as long as a UUID. */
export const cardOf = (number: number): Card => ({ id: String(number).padEnd(36, '-'), text: `Card ${number}` });

export const additionsOf = (cards: number): Command[] =>
  Array.from({ length: cards }, (_, i) => ({ op: 'add', ...cardOf(i) }));

/** Returns the edit with this number, from 0. The edits visit the cards of `additionsOf` in turn. */
export function editOf(cards: number, number: number): Command {
  const { id, text } = cardOf(number % cards);
  return { op: 'edit', id, was: number < cards ? text : `Edit ${number - cards}`, text: `Edit ${number}` };
}
