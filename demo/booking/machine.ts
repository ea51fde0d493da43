/**
 * The machine of the booking sheet: sells each seat once, and frees it only for the user who has it, or an owner.
 * Owners draw the plan, and open and close the sale.
 *
 * A command can arrive long after its user has looked at the page. So each one that overwrites or deletes has what she
 * saw in `was`, and is refused if that has changed since.
 */
import { type Author, defineMachine, type PeopleMachine, type PersonId } from 'flotilla';
import { z } from 'zod/v3';
import { type Guest, isGuest, most, type Plan, rowsOf, third } from './earlier-machines.ts';

export interface Booking extends Guest {
  /** Tells two bookings of one guest apart. 0 for those from before version 4. */
  readonly number: number;
}

export interface Hall extends Plan {
  /** Empty until an owner gives it one. */
  readonly name: string;
  readonly isOpen: boolean;
  readonly sold: Readonly<Record<string, Booking>>;
  /** The number of the latest booking. */
  readonly lastNumber: number;
}

/** In `book` and `free`, `name` is that of the user at the time. */
export type BookingCommand =
  | { readonly op: 'book'; readonly seat: string; readonly name: string }
  | { readonly op: 'free'; readonly seat: string; readonly name: string; readonly was: Booking }
  | { readonly op: 'name'; readonly name: string; readonly was: string }
  | { readonly op: 'sale'; readonly isOpen: boolean }
  | { readonly op: 'resize'; readonly side: keyof Plan; readonly count: number; readonly was: number };

type CommandOf<Op> = Extract<BookingCommand, { readonly op: Op }>;

export const sideNames: Readonly<Record<keyof Plan, string>> = { rows: 'Rows', seatsInRow: 'Seats per row' };

const seatName = z.string().max(3);
const userName = z.string().min(1).max(40);
const hallName = z.string().max(80, 'The name can have at most 80 characters.');
const booking = z.object({
  name: userName,
  id: z.custom<PersonId>((id) => typeof id === 'string').nullable(),
  number: z.number(),
});

/** Commands come from other pages, which may send anything. The machine rejects invalid ones, in every tab alike. */
const command: z.ZodType<BookingCommand> = z.discriminatedUnion('op', [
  z.object({ op: z.literal('book'), seat: seatName, name: userName }),
  z.object({ op: z.literal('free'), seat: seatName, name: userName, was: booking }),
  z.object({ op: z.literal('name'), name: hallName, was: hallName }),
  z.object({ op: z.literal('sale'), isOpen: z.boolean() }),
  z.object({
    op: z.literal('resize'),
    side: z.enum(['rows', 'seatsInRow']),
    count: z.number().int().min(1),
    was: z.number(),
  }),
]);

export function isSameBooking(one: Booking | undefined, other: Booking): boolean {
  return one?.number === other.number && one.id === other.id && one.name === other.name;
}

function book(hall: Hall, { seat, name }: CommandOf<'book'>, { id }: Author): Hall {
  if (!rowsOf(hall).flat().includes(seat)) throw new Error(`There is no seat ${seat}.`);
  const guest = hall.sold[seat];
  // She has asked twice, for example on two devices.
  if (guest?.id === id) return hall;
  if (guest !== undefined)
    throw new Error(`Seat ${seat} was just booked by ${guest.name}. Please choose another seat.`);
  const number = hall.lastNumber + 1;
  return { ...hall, lastNumber: number, sold: { ...hall.sold, [seat]: { name, id, number } } };
}

function free(hall: Hall, { seat, was }: CommandOf<'free'>): Hall {
  const { [seat]: guest, ...others } = hall.sold;
  if (guest !== undefined && !isSameBooking(guest, was))
    throw new Error(`Seat ${seat} has been booked again, by ${guest.name}. That booking stays.`);
  return { ...hall, sold: others };
}

function rename(hall: Hall, { name, was }: CommandOf<'name'>): Hall {
  if (hall.name !== was && hall.name !== name) throw new Error(`The name has been changed to “${hall.name}” since.`);
  return { ...hall, name };
}

function resize(hall: Hall, { side, count, was }: CommandOf<'resize'>): Hall {
  if (count > most[side]) throw new Error('The hall cannot be that large.');
  if (hall[side] !== was && hall[side] !== count)
    throw new Error(`The number of ${sideNames[side].toLowerCase()} is ${hall[side]} now, not ${was}.`);
  const resized = { ...hall, [side]: count };
  const left = rowsOf(resized).flat();
  const lost = Object.keys(hall.sold).find((seat) => !left.includes(seat));
  if (lost !== undefined) throw new Error(`Seat ${lost} is booked. Release it first.`);
  return resized;
}

function change(hall: Hall, command: BookingCommand, author: Author): Hall {
  if (command.op === 'name') return rename(hall, command);
  if (command.op === 'sale') return { ...hall, isOpen: command.isOpen };
  if (command.op === 'resize') return resize(hall, command);
  if (!hall.isOpen && author.role !== 'owner') throw new Error('The sale is closed.');
  return command.op === 'book' ? book(hall, command, author) : free(hall, command);
}

export const hall: PeopleMachine<Hall, BookingCommand, null> = defineMachine({
  name: third.name,
  version: 4,
  previous: third,
  initial: { name: '', isOpen: true, rows: 5, seatsInRow: 8, sold: {}, lastNumber: 0 },
  command,
  may(_hall: Hall, command: BookingCommand, { id, role }) {
    if (command.op === 'book' || role === 'owner') return true;
    return command.op === 'free' && isGuest(command.was, { id, name: command.name });
  },
  migrate: (earlier) => ({
    ...earlier,
    sold: Object.fromEntries(Object.entries(earlier.sold).map(([seat, guest]) => [seat, { ...guest, number: 0 }])),
    lastNumber: 0,
  }),
  // An earlier command does not say what its user saw, so it crosses the upgrade only if it can destroy nothing.
  migrateCommand(earlier): BookingCommand | undefined {
    if (earlier.op === 'book') return { ...earlier, op: 'book' };
    if (earlier.op === 'name') return { ...earlier, was: '' };
    return earlier.op === 'sale' ? earlier : undefined;
  },
  // The other commands wait for the upgrade, because the earlier rules would ignore `was`.
  revertCommand: (command: BookingCommand) => (command.op === 'book' || command.op === 'sale' ? command : undefined),
  apply: (hall, command: BookingCommand, { author }) => ({ state: change(hall, command, author), result: null }),
});
