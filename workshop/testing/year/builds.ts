/** The application that people use all year. It is deployed every week, and now and then its machine changes. */
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/reducer.ts';

export interface Notes {
  readonly commands: readonly string[];
  /** Each version adds something else to it, and so does an `apply` that was mended. */
  readonly sum: number;
}

const initial: Notes = { commands: [], sum: 0 };

export const areEqual = (one: Notes | undefined, other: Notes | undefined): boolean =>
  one?.sum === other?.sum && one?.commands.join() === other?.commands.join();

export type Build = MachineDefinition<Notes, string, number>;

/** For each version of the machine, how often its `apply` was mended since. */
export type Source = readonly [number, ...number[]];

/** A new build of the same source is another machine with an equal `apply`. */
export function compile([first, ...later]: Source): Build {
  const versionOf = (version: number, mends: number, previous?: Build): Build =>
    defineMachine({
      name: 'notes',
      version,
      initial,
      apply: ({ commands, sum }, command: string) => ({
        state: { commands: [...commands, command], sum: sum + version + 100 * mends },
        result: commands.length + 1,
      }),
      ...(previous && { previous, migrateCommand: String, revertCommand: String }),
    });
  return later.reduce((previous, mends, i) => versionOf(i + 2, mends, previous), versionOf(1, first));
}
