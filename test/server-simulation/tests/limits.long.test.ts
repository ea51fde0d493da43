/** A simulated server at the limits that ordinary use reaches: sessions in a group's size, and memory. */
import { expect, test } from 'vitest';
import { limitsRunner } from './limits-runner.ts';
import type { LimitsRun } from './limits-worker.ts';

const errorOf = await limitsRunner();
const slow = { timeout: 300_000 };
const settings = { maxGroupBytes: 200_000 };

test('K13 a small board stays hosted although its sessions exceed the limit', slow, async () => {
  const compaction = { entries: 20, trailingEntries: 2 };
  expect(await errorOf({ script: 'visited', settings: { ...settings, compaction }, visits: 200 })).toBeNull();
});

test('K13 sessions count beyond five times the limit', slow, async () => {
  expect(await errorOf({ script: 'disguised', settings })).toBeNull();
});

test.each<Partial<LimitsRun>>([{ compression: true }, { hasAccessControl: true }])(
  'K13 a dropped board is hosted again when only its sessions exceed the limit: %j',
  slow,
  async (run) => {
    expect(await errorOf({ script: 'dropped', settings, ...run })).toBeNull();
  },
);
