import { defineMachine } from 'flotilla';
import { z } from 'zod';
import { hiddenSine } from './sine.js';

export const machine = defineMachine({
  name: 'numbers',
  initial: [],
  command: z.enum(['round', 'sine', 'checked']).refine((command) => command !== 'checked' || hiddenSine() > 0),
  apply: (numbers, command) => ({
    state: [...numbers, command === 'sine' ? hiddenSine() : Math.round(1.2)],
    result: null,
  }),
});
