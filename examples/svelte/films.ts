import { defineMachine, developmentMode, type MachineDefinition } from 'flotilla';

export type Votes = Readonly<Record<string, number>>;

/** A command is the name of a film. Edit `apply` while the page is open: the commands are replayed. */
export const films: MachineDefinition<Votes, string, null> = developmentMode(
  defineMachine({
    name: 'films',
    initial: {},
    apply: (votes: Votes, film: string) => ({ state: { ...votes, [film]: (votes[film] ?? 0) + 1 }, result: null }),
  }),
);
