/** Versions of the machine `list`, for the tests of a backend. */
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { list } from '../../host/tabs.ts';

const definition = {
  name: 'list',
  initial: [] as string[],
  apply: (state: string[], command: string) => ({ state: [...state, command], result: state.length + 1 }),
};

export const guarded: typeof list = defineMachine({ ...definition, may: 'editor' });

export const listAt = (version: 2): typeof list =>
  defineMachine({ ...definition, version, previous: defineMachine(definition), migrate: (state: string[]) => state });

export const guardedAt2: typeof list = defineMachine({
  ...definition,
  version: 2,
  previous: defineMachine(definition),
  migrate: (state: string[]) => state,
  may: 'editor',
});
