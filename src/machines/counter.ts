/** A replicated integer counter. */
import { defineMachine, type ReducerMachine } from '../machine/define/reducer.ts';
import { checkedBy } from '../machine/define/schema.ts';
import { checkWhole, fieldsOf } from './checks.ts';

/** A command of the `counter` machine. */
export interface CounterCommand {
  /** The integer to add; negative to subtract. */
  readonly add: number;
}

/** Creates a counter machine. A command returns the new count, and is rejected if that would not be a safe integer. */
export function counter(name = 'counter'): ReducerMachine<number, CounterCommand, number> {
  return defineMachine({ name, initial: 0, command: checkedBy(check), apply });
}

function check(command: unknown): asserts command is CounterCommand {
  checkWhole(fieldsOf(command), 'add', Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
}

function apply(count: number, { add }: CounterCommand): { readonly state: number; readonly result: number } {
  const sum = count + add;
  if (!Number.isSafeInteger(sum)) throw new Error(`adding ${add} to ${count} exceeds the safe integer range`);
  return { state: sum, result: sum };
}
