/**
 * Versions 1 to 3 of the booking machine, for sheets created with them. They must not change, because stored logs are
 * replayed with them, and members on an older page run the same code.
 */
import { type Applied, defineMachine, type MachineDefinition, type PeopleMachine, type PersonId } from 'flotilla';
import { z } from 'zod/v3';

const rows = ['A', 'B', 'C', 'D', 'E'] as const;
const seatsInRow = 8;

/** Who has a seat. */
export interface Guest {
  readonly name: string;
  /** Null for a seat that was booked in version 1, which knew names only. */
  readonly id: PersonId | null;
}

/** The seats that are taken. */
type Sold = Readonly<Record<string, Guest>>;

interface BookingCommand {
  readonly op: 'book' | 'free';
  readonly seat: string;
  readonly name: string;
}

const seats: readonly string[] = rows.flatMap((row) => Array.from({ length: seatsInRow }, (_, i) => `${row}${i + 1}`));

/** Commands come from other pages, which may send anything. The machine rejects invalid ones, in every tab alike. */
const command: z.ZodType<BookingCommand> = z.object({
  op: z.enum(['book', 'free']),
  seat: z.string().refine((seat) => seats.includes(seat), 'there is no such seat'),
  name: z.string().min(1).max(40),
});

/** Version 1, without access control. Sheets created with it keep it until they are upgraded. */
const first = defineMachine({
  name: 'flotilla booking 1',
  initial: {},
  command,
  apply(sold: Readonly<Record<string, string>>, { op, seat, name }: BookingCommand) {
    const owner = Object.hasOwn(sold, seat) ? sold[seat] : undefined;
    if (op === 'book') {
      if (owner !== undefined) throw new Error(`seat ${seat} is taken by ${owner}`);
      return { state: { ...sold, [seat]: name }, result: seat };
    }
    if (owner !== name) throw new Error(`seat ${seat} is not ${name}’s`);
    const { [seat]: _freed, ...rest } = sold;
    return { state: rest, result: seat };
  },
});

/** Whether a user holds a seat. A seat booked in version 1 belongs to every user with the booked name. */
export function isGuest(
  guest: Guest | undefined,
  user: { readonly id: PersonId | null; readonly name: string },
): boolean {
  return guest !== undefined && (guest.id === null ? guest.name === user.name : guest.id === user.id);
}

/** Version 2, with access control. */
export const second: MachineDefinition<Sold, BookingCommand, string> = defineMachine({
  name: 'flotilla booking 1',
  version: 2,
  previous: first,
  initial: {},
  command,
  may: (sold: Sold, { op, seat, name }, { id, role }) =>
    op === 'book' || role === 'owner' || isGuest(sold[seat], { id, name }),
  migrate: (sold) =>
    Object.fromEntries(
      Object.entries(sold as Readonly<Record<string, string>>).map(([seat, name]) => [seat, { name, id: null }]),
    ),
  apply(sold: Sold, { op, seat, name }: BookingCommand, { author }): Applied<Sold, string> {
    const { [seat]: guest, ...others } = sold;
    if (op === 'free') return { state: others, result: seat };
    if (guest !== undefined) throw new Error(`seat ${seat} is taken by ${guest.name}`);
    return { state: { ...sold, [seat]: { name, id: author.id } }, result: seat };
  },
});

export interface Plan {
  readonly rows: number;
  readonly seatsInRow: number;
}

interface ThirdHall extends Plan {
  /** Empty until an owner gives it one. */
  readonly name: string;
  readonly isOpen: boolean;
  readonly sold: Sold;
}

type ThirdCommand =
  /** `name` is that of the guest at the time. */
  | { readonly op: 'book' | 'free'; readonly seat: string; readonly name: string }
  | { readonly op: 'name'; readonly name: string }
  | { readonly op: 'sale'; readonly isOpen: boolean }
  | ({ readonly op: 'plan' } & Plan);

export const most: Plan = { rows: 20, seatsInRow: 10 };

const thirdCommand: z.ZodType<ThirdCommand> = z.discriminatedUnion('op', [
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

function change(
  hall: ThirdHall,
  command: ThirdCommand,
  author: { readonly id: PersonId; readonly role: string },
): ThirdHall {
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

/** Version 3, in which owners draw the plan, and open and close the sale. */
export const third: PeopleMachine<ThirdHall, ThirdCommand, null> = defineMachine({
  name: second.name,
  version: 3,
  previous: second,
  initial: { name: '', isOpen: true, rows: 5, seatsInRow: 8, sold: {} },
  command: thirdCommand,
  may({ sold }: ThirdHall, command, { id, role }) {
    if (command.op === 'book' || role === 'owner') return true;
    return command.op === 'free' && mayFree(sold[command.seat], { id, role, name: command.name });
  },
  migrate: (sold) => ({ name: '', isOpen: true, rows: 5, seatsInRow: 8, sold }),
  apply: (hall, command: ThirdCommand, { author }) => ({ state: change(hall, command, author), result: null }),
});
