import { expect, test } from 'vitest';
import { isNewerMinor, minorWith, supports, wireMinor } from '../../src/transport/wire-minors.ts';

test('a peer has a capability from the minor version that introduced it', () => {
  expect(supports({ minor: minorWith.wholeLogs - 1 }, 'wholeLogs')).toBe(false);
  expect(supports({ minor: minorWith.wholeLogs }, 'wholeLogs')).toBe(true);
  expect(supports({ minor: 0 }, 'jobs')).toBe(false);
});

test('a peer without a version runs this release, which has every capability', () => {
  expect(supports({}, 'ownTiming')).toBe(true);
  expect(Math.max(...Object.values(minorWith))).toBeLessThanOrEqual(wireMinor);
});

test('only a later minor version is newer', () => {
  expect([wireMinor, wireMinor + 1].map(isNewerMinor)).toEqual([false, true]);
});
