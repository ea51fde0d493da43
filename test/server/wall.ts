/** A machine whose texts can be deleted, for tests of erasures. */
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';

/** A list of texts with access control. A command that starts with `-` removes a text. */
export const wallBy = (define: typeof defineMachine): MachineDefinition<readonly string[], string, null> =>
  define({
    name: 'wall',
    initial: [] as readonly string[],
    may: 'editor',
    apply: (texts, text: string) => ({
      state: text.startsWith('-') ? texts.filter((other) => `-${other}` !== text) : [...texts, text],
      result: null,
    }),
  });

export const wall: ReturnType<typeof wallBy> = wallBy(defineMachine);
