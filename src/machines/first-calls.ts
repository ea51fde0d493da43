/**
 * For `checkMachine`: the first call of the reducer for each command, which has mutable copies as its arguments. It
 * exposes a reducer that changes them. It is also the only call that sees a module's variable before the command has
 * changed it, so all later runs can agree with each other, and yet differ from this one.
 */
import type { ApplyContext } from '../machine/machine.ts';
import { differenceOf } from '../machine/data/plain-difference.ts';
import type { ReducerMachine } from '../machine/define/reducer.ts';
import { thawed } from '../machine/data/thawed.ts';
import { letTimePass, withShiftedDate } from '../nondeterminism.ts';
import { isRejected, type Observation } from './checked-replica.ts';

/** What a call has returned: null if it has thrown, and otherwise the state and the result, if they are retained. */
type Returned = { readonly state?: unknown; readonly result?: unknown } | null;

export interface FirstCall {
  /** The path that the reducer has mutated, or null. */
  readonly mutated: string | null;
  readonly returned: Returned;
  /** Calls the reducer with equal arguments. */
  readonly repeat: () => Returned;
}

/** How often a later outcome must repeat, so that random numbers are not mistaken for a variable. */
const confirmations = 24;

/** Each retained outcome has a whole copy of the state. */
const maxRetained = 16;

/**
 * Calls the reducer with mutable copies. Returns null for a byte machine, or without a command.
 * @param newContext returns a context like `context`, whose random numbers are unused
 */
export function callFirst<State, Command>(
  reducer: Partial<ReducerMachine<State, Command, unknown>>,
  state: State,
  command: Command | null,
  context: ApplyContext,
  newContext: () => ApplyContext,
): FirstCall | null {
  if (reducer.apply === undefined || command === null) return null;
  const call = (...given: [State, Command, ApplyContext]): Returned => {
    try {
      const applied = reducer.apply?.(...given);
      return { state: applied?.state, result: applied?.result };
    } catch {
      return null;
    }
  };
  const copies = thawed([state, command]) as [State, Command];
  const returned = call(...copies, context);
  // The reducer may also have mutated its arguments before it threw.
  const mutated = differenceOf(state, copies[0], 'state') ?? differenceOf(command, copies[1], 'command');
  return { mutated, returned, repeat: () => call(thawed(state) as State, thawed(command) as Command, newContext()) };
}

/** Compares two calls. `one` may have retained only that it has succeeded. */
function differenceOfCalls(one: Returned, other: Returned): string | null {
  if (one === null || other === null) return one === other ? null : 'whether it is rejected';
  if (!('state' in one)) return null;
  try {
    return differenceOf(one.state, other.state, 'state') ?? differenceOf(one.result, other.result, 'result');
  } catch {
    // A value contains itself, which another check reports.
    return null;
  }
}

/** Returns whether a call always returns this, unlike one that reads the clock or random numbers. */
function isSettled(returned: Returned, repeat: () => Returned): boolean {
  // All repetitions can fit into one millisecond, and a module that has kept `Date.now` does not see a shifted date.
  letTimePass();
  for (let i = 0; i < confirmations; i++) if (differenceOfCalls(returned, repeat()) !== null) return false;
  return differenceOfCalls(returned, withShiftedDate(repeat)) === null;
}

/** Collects the first calls that ended unlike their entries, for whatever reason, to repeat them after all passes. */
export class FirstCalls {
  readonly #suspects: { readonly at: number; readonly first: Returned; readonly repeat: () => Returned }[] = [];
  #retained = 0;

  /** @param point what the entry of `commands[at]` has led to */
  add(at: number, { returned, repeat }: FirstCall, { verdict, state }: Observation): void {
    if (verdict === null) return;
    if (isRejected(verdict) !== (returned === null)) {
      this.#suspects.push({ at, first: returned && {}, repeat });
    } else if (returned !== null && this.#retained < maxRetained) {
      if (differenceOfCalls(returned, { state, result: Reflect.get(verdict as object, 'result') }) === null) return;
      this.#retained++;
      this.#suspects.push({ at, first: returned, repeat });
    }
  }

  /** Returns the warning about a command whose outcome has changed once and for all, or null. */
  describeVariable(): string | null {
    for (const { at, first, repeat } of this.#suspects) {
      const later = repeat();
      const what = differenceOfCalls(first, later);
      if (what === null) continue;
      if (!isSettled(later, repeat)) continue;
      return (
        `is not deterministic, because it changes a variable outside its state, such as one of its module: ${what} ` +
        `differs between the first and later runs of commands[${at}]. Keep that data in the state, and create ` +
        'objects such as a game engine from it inside `apply`'
      );
    }
    return null;
  }
}
