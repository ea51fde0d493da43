/** The application whose groups are in `3c4d2b2/server.br`, and what they contain. */
import type { GroupId, PersonId } from '../../src/ids.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import type { defineMachine } from '../../src/machine/define/reducer.ts';
import { madeBy } from './archives.ts';

interface Made {
  /** The address as the server printed it. */
  readonly address: string;
  readonly signaling: string;
  readonly groups: Readonly<Record<'team' | 'notes' | 'room', GroupId>>;
  readonly people: Readonly<Record<'owner' | 'editor' | 'reader' | 'removed', PersonId>>;
  /** The full-access invite of the group `notes`. */
  readonly invite: string;
  readonly readOnlyInvite: string;
  readonly teamInvites: Readonly<Record<'editor' | 'reader' | 'endedByRemoval' | 'revoked' | 'revokedLater', string>>;
}

export const made = madeBy('3c4d2b2') as Made;

export interface SignedNote {
  readonly by: PersonId;
  readonly text: string;
}

/** Defines the machine of `notes` and `room` with the given build. */
export const notesBy = (define: typeof defineMachine): MachineDefinition<readonly string[], string, number> =>
  define({
    name: 'notes',
    initial: [] as readonly string[],
    apply: (state, command: string) => ({ state: [...state, command.trim()], result: state.length + 1 }),
  });

/** Defines the machine of `team` with the given build. */
export const signedNotesBy = (define: typeof defineMachine): MachineDefinition<readonly SignedNote[], string, number> =>
  define({
    name: 'signed notes',
    initial: [] as readonly SignedNote[],
    may: 'editor',
    apply: (state, command: string, { author }) => ({
      state: [...state, { by: author.id, text: command.trim() }],
      result: state.length + 1,
    }),
  });

/** The texts in `team`. The earlier backup has the first three. */
export const teamNotes: readonly string[] = [
  'by the owner',
  'by the editor',
  'by the removed person',
  ...Array.from({ length: 72 }, (_, i) => String(i)),
  'last',
];
