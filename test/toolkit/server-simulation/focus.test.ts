import { expect, test } from 'vitest';
import { backendFocusCycle, focusCycle, focuses, focusOf } from '../../../toolkit/server-simulation/focus.ts';
import { firstBackendSeed } from '../../../toolkit/server-simulation/plan.ts';
import { stepsWithBackend } from '../../../toolkit/server-simulation/steps/all.ts';

test('every step named in a simulation focus exists', () => {
  const names = Object.values(focuses).flatMap(({ sequences }) => sequences.flat());
  expect(names.filter((name) => !stepsWithBackend.some((step) => step.name === name))).toEqual([]);
});

test('a cycle of consecutive seeds covers every simulation focus, and includes unfocused runs', () => {
  const drawn = backendFocusCycle.map((_, i) => focusOf(firstBackendSeed + i));
  expect(new Set(drawn)).toEqual(new Set([...Object.keys(focuses), null]));
});

test('the seeds without a backend keep their focuses, on which the corpus depends', () => {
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
