import { expect, test } from 'vitest';
import { focusCycle, focuses, focusOf } from '../../../toolkit/server-simulation/focus.ts';
import { steps } from '../../../toolkit/server-simulation/steps/all.ts';

test('the sequences of each focus name only steps that exist', () => {
  const names = Object.values(focuses).flatMap(({ sequences }) => sequences.flat());
  expect(names.filter((name) => !steps.some((step) => step.name === name))).toEqual([]);
});

test('one cycle of consecutive seeds has each focus, and runs without one', () => {
  const drawn = focusCycle.map((_, i) => focusOf(1000 + i));
  expect(new Set(drawn)).toEqual(new Set([...Object.keys(focuses), null]));
});
