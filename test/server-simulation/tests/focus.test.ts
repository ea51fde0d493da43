import { expect, test } from 'vitest';
import { focusCycle, focuses, focusOf, seedRanges } from '../focus.ts';
import { allSteps } from '../steps/all.ts';

test('every step named in a simulation focus exists', () => {
  const names = Object.values(focuses).flatMap(({ sequences }) => sequences.flat());
  expect(names.filter((name) => !allSteps.some((step) => step.name === name))).toEqual([]);
});

test('the first seeds of the ranges cover every simulation focus, and include unfocused runs', () => {
  const drawn = seedRanges.flatMap(({ first, cycle }) => cycle.map((_, i) => focusOf(first + i)));
  expect(new Set(drawn)).toEqual(new Set([...Object.keys(focuses), null]));
});

test('the seeds without a backend keep their focuses, on which the scenarios and the mutants depend', () => {
  const first = [
    'loading',
    'size',
    'expiry',
    'shutdown',
    'votes',
    'rollback',
    'lost disk',
    'clocks',
    'builds',
    'outbox',
  ];
  expect(focusCycle.map((_, i) => focusOf(1005 + i))).toEqual([...first, null, null, null, null, null]);
});
