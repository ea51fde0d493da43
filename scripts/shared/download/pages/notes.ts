/** The machine of the page with accounts, which the backend shares. */
import type { PeopleMachineOptions } from 'flotilla';

export const notes: PeopleMachineOptions<readonly string[], string, null> = {
  name: 'notes',
  initial: [],
  may: 'editor',
  apply: (state, text, { author }) => ({ state: [...state, `${author.id}: ${text}`], result: null }),
};
