/** Bugs in scheduled commands. Their focus selects the range of seeds that has `due`. */
import type { ServerMutant } from './server-mutant.ts';

export const dueMutants: readonly ServerMutant[] = [
  {
    name: 'due-command-early',
    bug: 'a due entry applies the next scheduled command before its time',
    breaks: ['durability'],
    focus: 'second copy',
    edits: [{ file: 'src/machine/apply/schedule.ts', right: ' || time < next.at', wrong: '' }],
  },
  {
    name: 'due-command-repeated',
    bug: 'the next due entry applies a scheduled command again',
    breaks: ['durability'],
    focus: 'second copy',
    edits: [
      {
        file: 'src/machine/apply/schedule.ts',
        right: 'return next.command;',
        wrong: 'this.#next = next; return next.command;',
      },
    ],
  },
];
