/** A machine with scheduled commands. A command with `inMs` starts a timer, and one without ends it. */
import {
  defineMachine,
  type MachineOptions,
  type PeopleMachine,
  type ReducerMachine,
} from '../../src/machine/define/reducer.ts';

export interface Timers {
  readonly running: readonly { readonly id: string; readonly at: number }[];
  readonly log: readonly string[];
}

export interface TimerCommand {
  readonly id: string;
  readonly inMs?: number;
}

/** The timer `rejected` throws when it rings, and `repeated` stays due. */
export const withoutDue: MachineOptions<Timers, TimerCommand, null> = {
  name: 'timers',
  initial: { running: [], log: [] },
  apply(state, { id, inMs }, { time, isDue }) {
    if (isDue && id === 'rejected') throw new Error('the bell is broken');
    const running = state.running.filter((timer) => timer.id !== id || (isDue && id === 'repeated'));
    if (inMs !== undefined) running.push({ id, at: time + inMs });
    running.sort((one, other) => one.at - other.at);
    const log = inMs === undefined ? [...state.log, isDue ? `${id} rang` : id] : state.log;
    return { state: { running, log }, result: null };
  },
};

export const withDue: MachineOptions<Timers, TimerCommand, null> = {
  ...withoutDue,
  due: ({ running: [first] }) => first && { at: first.at, command: { id: first.id } },
};

export const timers: ReducerMachine<Timers, TimerCommand, null> = defineMachine(withDue);

export const guardedTimers: PeopleMachine<Timers, TimerCommand, null> = defineMachine({
  ...withDue,
  may: (_state, _command, { role }) => role !== 'server',
});
