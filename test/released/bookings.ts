/**
 * The applications whose groups are in `fbf8df9a/rules.br`. None has `pinned` or `utc`, and most make a mistake on
 * purpose: what their stored commands have done must not change when such mistakes get another treatment.
 */
import type { ApplyContext, Table } from '../../src/index.ts';

/** The time zone in which the release has written the groups. */
export const recordedZone = 'America/Los_Angeles';

export interface Booking {
  readonly note: string;
  readonly day: number;
  readonly hour: number;
  readonly lot: number;
}

export interface Bookings {
  readonly bookings: readonly Booking[];
  readonly votes: Uint8Array;
  readonly courts: Table<string, number> | object;
  readonly reminder: unknown;
}

export type BookingCommand =
  | { readonly op: 'book'; readonly note: string; readonly at: string }
  | { readonly op: 'vote' | 'vote in place'; readonly option: number }
  | { readonly op: 'remind'; readonly at: string }
  | { readonly op: 'clone' };

interface Rules<State, Command> {
  readonly name: string;
  readonly initial: State;
  readonly apply: (state: State, command: Command, context: ApplyContext) => { state: State; result: null };
}

const closedDays = [6];

/** Like a package that clones by constructor, this saves `Date` before any command runs. */
const copiers = new Map<unknown, (date: Date) => unknown>([[Date, (date) => date.toISOString()]]);

function reduce(state: Bookings, command: BookingCommand, context: ApplyContext): Bookings {
  switch (command.op) {
    case 'book': {
      const date = new Date(command.at);
      if (closedDays.includes(date.getDay())) throw new Error('The courts are closed.');
      const booking = {
        note: command.note,
        day: date.getDay(),
        hour: date.getHours(),
        lot: context.random.below(1_000_000),
      };
      return { ...state, bookings: [...state.bookings, booking] };
    }
    case 'vote':
      return { ...state, votes: state.votes.map((count, option) => (option === command.option ? count + 1 : count)) };
    case 'vote in place':
      state.votes.set([(state.votes[command.option] ?? 0) + 1], command.option);
      return { ...state };
    case 'remind': {
      const date = new Date(command.at);
      return { ...state, reminder: copiers.get(date.constructor)?.(date) ?? {} };
    }
    case 'clone':
      return structuredClone(state);
  }
}

/** @param table the class of the build that runs the rules */
export const bookingRules = (table: typeof Table): Rules<Bookings, BookingCommand> => ({
  name: 'bookings',
  initial: { bookings: [], votes: new Uint8Array(3), courts: new table([['centre', 4]]), reminder: null },
  apply: (state, command, context) => ({ state: reduce(state, command, context), result: null }),
});

/** Each replay gives other times. */
export const stampRules: Rules<readonly (readonly [text: string, at: number])[], string> = {
  name: 'stamps',
  initial: [],
  apply: (stamps, text) => ({ state: [...stamps, [text, Date.now()]], result: null }),
};

/** The rules of version 2, which replay those of version 1 without `previous`. */
export const nameRules: Rules<readonly string[], string> = {
  name: 'names',
  initial: [],
  apply(names, name, { version }) {
    if (version > 1 && name.length > 5) throw new Error('That name is too long.');
    return { state: [...names, version > 1 ? name.toUpperCase() : name], result: null };
  },
};

/** Returns a state as `made.json` has it, where byte arrays and tables of any build keep their type. */
export function asJson(state: unknown): unknown {
  function tag(this: Readonly<Record<string, unknown>>, key: string, converted: unknown): unknown {
    const value = this[key];
    if (value instanceof Uint8Array) return { bytes: [...value] };
    const isTable = typeof value === 'object' && value !== null && !Array.isArray(value) && Symbol.iterator in value;
    return isTable ? { table: [...(value as Iterable<unknown>)] } : converted;
  }
  return JSON.parse(JSON.stringify(state, tag));
}
