/** The machine of the tests, in two versions. */
import type { MachineDefinition } from '../src/machine/machine.ts';
import { defineMachine } from '../src/machine/reducer.ts';

export type ListMachine = MachineDefinition<readonly string[], string | Uint8Array, number>;

/** Appends each command, of any size, to a list. A page with the library of a release defines it with that one. */
export const listBy = (define: typeof defineMachine): ListMachine =>
  define({
    name: 'e2e list',
    initial: [] as readonly string[],
    apply(state: readonly string[], command: string | Uint8Array) {
      // Shows bytes as the machine sees them: they must look alike in every tab.
      const item = typeof command === 'string' ? command : `${command.constructor.name} ${String(command)}`;
      return { state: [...state, item], result: state.length + 1 };
    },
  });

export const list: ListMachine = listBy(defineMachine);

/** Writes all items in capitals, earlier ones as well. */
export const capitals: ListMachine = defineMachine({
  name: 'e2e list',
  version: 2,
  initial: [] as readonly string[],
  apply: (state: readonly string[], command: string | Uint8Array) => ({
    state: [...state, String(command).toUpperCase()],
    result: state.length + 1,
  }),
  migrate: (state) => (state as readonly string[]).map((item) => item.toUpperCase()),
  migrateCommand: (command) => command as string | Uint8Array,
  revertCommand: (command) => command,
  previous: list,
});
