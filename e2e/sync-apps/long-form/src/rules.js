/** A rota with one place on each day. A form that is sent twice shows up as a refusal. */
import { defineMachine } from 'flotilla';

export const days = ['Monday', 'Tuesday', 'Wednesday', 'Thursday'];

export const machine = defineMachine({
  name: 'rota',
  initial: [],
  apply(shifts, shift) {
    if (shifts.some(({ day }) => day === shift.day)) throw new Error(`${shift.day} is full.`);
    return { state: [...shifts, shift], result: null };
  },
});
