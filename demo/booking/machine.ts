/**
 * The machine of the booking sheet: sells each seat once, and frees it only for the user who has it, or an owner.
 * Owners draw the plan, and open and close the sale.
 */
import { defineMachine, type PeopleMachine, type PersonId } from 'flotilla';
import { z } from 'zod';
import { type Guest, isGuest, second, type Sold } from './earlier-machines.ts';

export interface Plan {
  readonly rows: number;
  readonly seatsInRow: number;
}

export interface Hall extends Plan {
  /** Empty until an owner gives it one. */
  readonly name: string;
  readonly isOpen: boolean;
  readonly sold: Sold;
}

export type BookingCommand =
  /** `name` is that of the guest at the time. */
  | { readonly op: 'book' | 'free'; readonly seat: string; readonly name: string }
  | { readonly op: 'name'; readonly name: string }
  | { readonly op: 'sale'; readonly isOpen: boolean }
  | ({ readonly op: 'plan' } & Plan);

export const most: Plan = { rows: 20, seatsInRow: 10 };

/** Commands come from other pages, which may send anything. The machine rejects invalid ones, in every tab alike. */
const command: z.ZodType<BookingCommand> = z.discriminatedUnion('op', [
  z.object({ op: z.enum(['book', 'free']), seat: z.string().max(3), name: z.string().min(1).max(40) }),
  z.object({ op: z.literal('name'), name: z.string().max(80) }),
  z.object({ op: z.literal('sale'), isOpen: z.boolean() }),
  z.object({
    op: z.literal('plan'),
    rows: z.number().int().min(1).max(most.rows),
    seatsInRow: z.number().int().min(1).max(most.seatsInRow),
  }),
]);

/** The seats of each row: `A1`, `A2`, … */
export function rowsOf({ rows, seatsInRow }: Plan): readonly (readonly string[])[] {
  const letters = Array.from('ABCDEFGHIJKLMNOPQRST').slice(0, rows);
  return letters.map((letter) => Array.from({ length: seatsInRow }, (_, i) => `${letter}${i + 1}`));
}

/** Whether a user may free a seat. */
export function mayFree(
  guest: Guest | undefined,
  user: { readonly id: PersonId | null; readonly name: string; readonly role: string },
): boolean {
  return guest !== undefined && (user.role === 'owner' || isGuest(guest, user));
}

function change(hall: Hall, command: BookingCommand, author: { readonly id: PersonId; readonly role: string }): Hall {
  const { isOpen, sold } = hall;
  if (command.op === 'name') return { ...hall, name: command.name };
  if (command.op === 'sale') return { ...hall, isOpen: command.isOpen };
  if (command.op === 'plan') {
    const { rows, seatsInRow } = command;
    const left = rowsOf(command).flat();
    const lost = Object.keys(sold).find((seat) => !left.includes(seat));
    if (lost !== undefined) throw new Error(`Seat ${lost} is booked. Release it first.`);
    return { ...hall, rows, seatsInRow };
  }
  const { seat, name } = command;
  const { [seat]: guest, ...others } = sold;
  if (!isOpen && author.role !== 'owner') throw new Error('The sale is closed.');
  if (command.op === 'free') return { ...hall, sold: others };
  if (!rowsOf(hall).flat().includes(seat)) throw new Error(`There is no seat ${seat}.`);
  if (guest !== undefined)
    throw new Error(`Seat ${seat} was just booked by ${guest.name}. Please choose another seat.`);
  return { ...hall, sold: { ...sold, [seat]: { name, id: author.id } } };
}

export const hall: PeopleMachine<Hall, BookingCommand, null> = defineMachine({
  name: second.name,
  version: 3,
  previous: second,
  initial: { name: '', isOpen: true, rows: 5, seatsInRow: 8, sold: {} },
  command,
  may({ sold }: Hall, command, { id, role }) {
    if (command.op === 'book' || role === 'owner') return true;
    return command.op === 'free' && mayFree(sold[command.seat], { id, role, name: command.name });
  },
  migrate: (sold) => ({ name: '', isOpen: true, rows: 5, seatsInRow: 8, sold }),
  apply: (hall, command: BookingCommand, { author }) => ({ state: change(hall, command, author), result: null }),
});
