import { defineMachine, type MachineDefinition, type PersonId } from 'flotilla';

type Seats = Readonly<Record<string, PersonId>>;

export interface Command {
  readonly op: 'take' | 'free';
  readonly seat: string;
}

export const names: readonly string[] = ['A1', 'A2', 'A3', 'A4', 'B1', 'B2', 'B3', 'B4'];

/** Anyone can book a free seat. Only its holder or the group's owner can release it. */
export const seats: MachineDefinition<Seats, Command, null> = defineMachine({
  name: 'seats',
  initial: {},
  may: (taken: Seats, { op, seat }: Command, { id, role }) => op === 'take' || taken[seat] === id || role === 'owner',
  apply(taken: Seats, { op, seat }: Command, { author }) {
    const { [seat]: guest, ...others } = taken;
    if (op === 'free') return { state: others, result: null };
    if (!names.includes(seat)) throw new Error('There is no such seat.');
    if (guest !== undefined) throw new Error(`${seat} was just taken.`);
    return { state: { ...taken, [seat]: author.id }, result: null };
  },
});
