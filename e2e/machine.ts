/** The state machine of the browser tests, in two versions. */
import type { MachineDefinition } from '../src/machine/machine.ts';
import { defineMachine } from '../src/machine/define/reducer.ts';

export type ListMachine = MachineDefinition<readonly string[], string | Uint8Array, number>;

/**
 * Defines a machine that appends each command to a list. Takes `defineMachine` as a parameter, so that a page that runs
 * an earlier release can pass that release's function.
 */
export const listBy = (define: typeof defineMachine): ListMachine =>
  define({
    name: 'e2e list',
    initial: [] as readonly string[],
    apply(state: readonly string[], command: string | Uint8Array) {
      // Records the type and contents of byte arrays, which must be the same in every tab.
      const item = typeof command === 'string' ? command : `${command.constructor.name} ${String(command)}`;
      return { state: [...state, item], result: state.length + 1 };
    },
  });

export const list: ListMachine = listBy(defineMachine);

/** Version 2 of `list`: converts new items to upper case, and existing items during the migration. */
export const capitals: ListMachine = defineMachine({
  name: 'e2e list',
  version: 2,
  initial: [] as readonly string[],
  apply: (state: readonly string[], command: string | Uint8Array) => ({
    state: [...state, String(command).toUpperCase()],
    result: state.length + 1,
  }),
  migrate: (state) => state.map((item) => item.toUpperCase()),
  migrateCommand: (command) => command,
  revertCommand: (command) => command,
  previous: list,
});
