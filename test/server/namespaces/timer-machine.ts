/** A machine with one scheduled command. Propose a delay to set it. */
import { defineMachine, type ReducerMachine } from '../../../src/machine/define/reducer.ts';

interface Timer {
  readonly at: number | null;
  readonly fired: number;
}

/** @param onFired called whenever a replica applies the due command, so that a test need not visit the group */
export const timerMachine = (onFired: () => void = () => undefined): ReducerMachine<Timer, number | null, null> =>
  defineMachine<Timer, number | null, null>({
    name: 'timer',
    initial: { at: null, fired: 0 },
    apply({ fired }, delayMs, { time }) {
      if (delayMs !== null) return { state: { at: time + delayMs, fired }, result: null };
      onFired();
      return { state: { at: null, fired: fired + 1 }, result: null };
    },
    due: ({ at }) => (at === null ? null : { at, command: null }),
  });
