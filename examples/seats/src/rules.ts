/**
 * The shared state of one event, who may change it, and the reducer. Every browser runs them, so they must be
 * deterministic. Edit them freely: `npm run deploy` keeps each deployed version in releases/.
 */
import { type Author, type AuthoredContext, defineMachine, developmentMode } from 'flotilla';
import { z } from 'zod';

/** `holders` has the user id for each booked seat. That id is the same on all of a user's devices. */
export type State = { title: string; holders: Partial<Record<string, string>> };
const initial: State = { title: 'New event', holders: {} };

export const seats = ['A', 'B', 'C'].flatMap((row) => [1, 2, 3, 4].map((number) => `${row}${number}`));
export const maxTitleLength = 60;

const seat = z.string().refine((name) => seats.includes(name), 'There is no such seat.');
const schema = z.discriminatedUnion('op', [
  z.object({ op: z.literal('rename'), title: z.string().trim().min(1).max(maxTitleLength) }),
  z.object({ op: z.literal('book'), seat }),
  // It names the holder, so that a command that arrives late cannot cancel somebody else's booking.
  z.object({ op: z.literal('cancel'), seat, holder: z.string().max(100) }),
]);
export type Command = z.infer<typeof schema>;

/** Editors book seats and cancel their own bookings. Owners may do everything. The view asks this function too. */
export function may(_state: State, command: Command, { id, role }: Author): boolean {
  if (role !== 'editor') return role === 'owner';
  return command.op === 'book' || (command.op === 'cancel' && command.holder === id);
}

/** Returns the next state. Throwing refuses the command, and its user sees the message. */
function apply(state: State, command: Command, { author }: AuthoredContext): { state: State; result: null } {
  if (command.op === 'rename') return { state: { ...state, title: command.title }, result: null };
  const { [command.seat]: holder, ...others } = state.holders;
  if (command.op === 'cancel') {
    if (holder !== command.holder) throw new Error('This booking was already cancelled.');
    return { state: { ...state, holders: others }, result: null };
  }
  if (holder !== undefined) throw new Error(`${command.seat} is taken.`);
  return { state: { ...state, holders: { ...others, [command.seat]: author.id } }, result: null };
}

// `may` gives the group users and roles. AGENTS.md has the rules for a reducer.
export const machine = developmentMode(defineMachine({ name: 'seats', initial, command: schema, may, apply }));
