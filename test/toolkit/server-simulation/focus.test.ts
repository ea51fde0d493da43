import { expect, test } from 'vitest';
import { focusCycle, focuses, focusOf } from '../../../toolkit/server-simulation/focus.ts';
import { steps } from '../../../toolkit/server-simulation/steps/all.ts';

test('every step named in a simulation focus exists', () => {
  const names = Object.values(focuses).flatMap(({ sequences }) => sequences.flat());
  expect(names.filter((name) => !steps.some((step) => step.name === name))).toEqual([]);
});

test('a cycle of consecutive seeds covers every simulation focus, and includes unfocused runs', () => {
  const drawn = focusCycle.map((_, i) => focusOf(1000 + i));
  expect(new Set(drawn)).toEqual(new Set([...Object.keys(focuses), null]));
});
