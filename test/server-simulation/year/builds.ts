/** The application of the simulated year. It is deployed every week, and its machine occasionally changes. */
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';

export interface Notes {
  readonly commands: readonly string[];
  /** A value that depends on the machine version and on each patch of `apply`, so that differing builds diverge. */
  readonly sum: number;
}

const initial: Notes = { commands: [], sum: 0 };

export const areEqual = (one: Notes | undefined, other: Notes | undefined): boolean =>
  one?.sum === other?.sum && one?.commands.join() === other?.commands.join();

export type Build = MachineDefinition<Notes, string, number>;

/** For each version of the machine, how many times its `apply` was patched without a version change. */
export type Source = readonly [number, ...number[]];

/** Builds the machine for a source. Each call returns a new machine object, with equal behaviour for equal sources. */
export function compile([first, ...later]: Source): Build {
  const versionOf = (version: number, patches: number, previous?: Build): Build =>
    defineMachine({
      name: 'notes',
      version,
      initial,
      apply: ({ commands, sum }, command: string) => ({
        state: { commands: [...commands, command], sum: sum + version + 100 * patches },
        result: commands.length + 1,
      }),
      ...(previous && { previous, migrateCommand: String, revertCommand: String }),
    });
  return later.reduce((previous, patches, i) => versionOf(i + 2, patches, previous), versionOf(1, first));
}
