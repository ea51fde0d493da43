/** The scripts of `limits.long.test.ts` at sizes that are too slow for the gate. They too run in virtual time. */
import { expect, test } from 'vitest';
import { limitsRunner } from './limits-runner.ts';

const errorOf = await limitsRunner();
const slow = { timeout: 600_000 };

test('K13 a board of 100 kB stays hosted through 10,000 visits', slow, async () => {
  expect(await errorOf({ script: 'visited', settings: { maxGroupBytes: 1e6 }, visits: 10_000 })).toBeNull();
});

test('K13 a dropped board is hosted again although its sessions start beyond the first chunk', slow, async () => {
  const settings = { maxGroupBytes: 400_000 };
  expect(await errorOf({ script: 'dropped', settings, hasAccessControl: true, invites: 800 })).toBeNull();
});
