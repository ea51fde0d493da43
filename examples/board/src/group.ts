/** Each board is one Flotilla group. These are the options that open it, and the hooks that read it. */
import { definePresence, RaftError, watchGroups } from 'flotilla';
import { hooksFor } from 'flotilla/react';
import { z } from 'zod';
import { columnIds, machine } from './board.ts';
import { network } from './network.ts';

export const maxNameLength = 30;

// A cursor is relative to a column, because a phone and a laptop arrange the columns differently.
const fraction = z.number().min(0).max(1);
const cursor = z.object({ column: z.enum(columnIds), x: fraction, y: fraction });
const presence = definePresence({
  schema: z.object({ name: z.string().max(maxNameLength), cursor: cursor.nullable() }),
});

export const options = {
  machine,
  presence,
  history: true, // this browser keeps earlier versions, for the History dialog
  ...network,
};

/** The boards of this browser. On every page, this also sends the unsaved changes of those that are closed. */
export const storedBoards = watchGroups(options);

export const { GroupProvider, useGroup, usePredictions, usePresence, useReplicated } = hooksFor(machine, presence);

export const sentenceOf = (error: unknown) => (error instanceof RaftError ? error.userMessage : String(error));
