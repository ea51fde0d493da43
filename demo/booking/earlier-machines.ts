/**
 * Versions 1 and 2 of the booking machine, for sheets created with them. They must not change, because members on an
 * older page run the same code.
 */
import { type Applied, defineMachine, type MachineDefinition, type PersonId } from 'flotilla';
import { z } from 'zod';

const rows = ['A', 'B', 'C', 'D', 'E'] as const;
const seatsInRow = 8;

/** Who has a seat. */
export interface Guest {
  readonly name: string;
  /** Null for a seat that was booked in version 1, which knew names only. */
  readonly id: PersonId | null;
}

/** The seats that are taken. */
export type Sold = Readonly<Record<string, Guest>>;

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
