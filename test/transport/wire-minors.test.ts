import { expect, test } from 'vitest';
import { isNewerMinor, isOutdatedMinor, oldestMinor, wireMinor } from '../../src/transport/wire-minors.ts';

test('N9 only a minor version below the oldest is outdated', () => {
  const minors = [oldestMinor - 1, oldestMinor, wireMinor, wireMinor + 1];
  expect(minors.map(isOutdatedMinor)).toEqual([true, false, false, false]);
});

test('only a later minor version is newer', () => {
  expect([wireMinor, wireMinor + 1].map(isNewerMinor)).toEqual([false, true]);
});
