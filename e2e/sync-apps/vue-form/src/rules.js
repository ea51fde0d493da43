/** A rota of volunteers, with a limited number of places on each day. */
import { defineMachine } from 'flotilla';
import { z } from 'zod';

export const days = ['Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday', 'Sunday'];
const places = 1;

export const machine = defineMachine({
  name: 'rota',
  initial: [],
  command: z.object({
    id: z.string(),
    name: z.string().min(1, 'Enter your name.'),
    phone: z.string().regex(/^\d*$/, 'A phone number has only digits.'),
    day: z.enum(days),
  }),
  apply(shifts, shift) {
    if (shifts.some(({ id }) => id === shift.id)) throw new Error('That is in the rota already.');
    if (shifts.filter(({ day }) => day === shift.day).length >= places) throw new Error(`${shift.day} is full.`);
    return { state: [...shifts, shift], result: null };
  },
});
