import { defineMachine, developmentMode, type MachineDefinition } from 'flotilla';

export interface Poll {
  readonly title: string;
  readonly votes: Readonly<Record<string, number>>;
}

/** A vote for a film, or a new title. */
export type Command = string | { readonly title: string };

/**
 * Opens stored polls of version 1. A new application can delete it, with `version`, `previous` and the conversions
 * below: `flotilla release` assigns the versions of a build, and keeps the migrations in its own folder.
 */
const withoutTitle = defineMachine({
  name: 'films',
  initial: {},
  apply: (votes: Poll['votes'], film: string) => ({
    state: { ...votes, [film]: (votes[film] ?? 0) + 1 },
    result: null,
  }),
});

/** Edit `apply` while the page is open: the commands are replayed. */
export const films: MachineDefinition<Poll, Command, null> = developmentMode(
  defineMachine({
    name: 'films',
    version: 2,
    previous: withoutTitle,
    migrate: (votes) => ({ title: 'Film night', votes }),
    migrateCommand: (film) => film,
    revertCommand: (command: Command) => (typeof command === 'string' ? command : undefined),
    initial: { title: 'Film night', votes: {} },
    apply({ title, votes }: Poll, command: Command) {
      if (typeof command !== 'string') return { state: { title: command.title, votes }, result: null };
      return { state: { title, votes: { ...votes, [command]: (votes[command] ?? 0) + 1 } }, result: null };
    },
  }),
);

/** Reads the name in a presence value. Without a schema, another page can send anything. */
export function nameOf(value: unknown): string {
  const name = (value as { readonly name?: unknown } | null)?.name;
  return typeof name === 'string' ? name : '';
}
