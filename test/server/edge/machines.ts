/** The machines that the test Worker and its pages share. */
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';

export const listBy = (define: typeof defineMachine): MachineDefinition<readonly string[], string, number> =>
  define({
    name: 'list',
    initial: [] as readonly string[],
    apply: (state, item: string) => ({ state: [...state, item], result: state.length + 1 }),
  });

export const list: ReturnType<typeof listBy> = listBy(defineMachine);

/** A list with access control, whose items start with their author. */
export const signedList: typeof list = defineMachine({
  name: 'signed list',
  initial: [] as readonly string[],
  may: 'editor',
  apply: (state, item: string, { author }) => ({
    state: [...state, `${author.id}: ${item}`],
    result: state.length + 1,
  }),
});
