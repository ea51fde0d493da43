/** A simulated server at the limits that ordinary use reaches: sessions in a group's size, and memory. */
import { expect, test } from 'vitest';
import { fullTier, someOf } from '../../cases.ts';
import { limitsRunner } from './limits-runner.ts';
import type { LimitsRun } from './limits-worker.ts';

const errorOf = await limitsRunner();
const settings = { maxGroupBytes: 200_000 };

test('K13 a small board stays hosted although its sessions exceed the limit', async () => {
  const compaction = { entries: 20, trailingEntries: 2 };
  expect(await errorOf({ script: 'visited', settings: { ...settings, compaction }, visits: 200 })).toBeNull();
});

test('K13 sessions count beyond five times the limit', fullTier, async () => {
  expect(await errorOf({ script: 'disguised', settings })).toBeNull();
});

test.each<Partial<LimitsRun>>(someOf([{ compression: true }, { hasAccessControl: true }]))(
  'K13 a dropped board is hosted again when only its sessions exceed the limit: %j',

  async (run) => {
    expect(await errorOf({ script: 'dropped', settings, ...run })).toBeNull();
  },
);

test('K13 `group.size` is the size that the server limits', async () => {
  expect(await errorOf({ script: 'measured', settings })).toBeNull();
});

test.each<Partial<LimitsRun>>(
  someOf([
    { share: 0.999, settings: { maxGroupBytes: 400_000 } },
    { share: 0.96, hasAccessControl: true },
    { share: 0.96, settings: { ...settings, compaction: { entries: 10_000, trailingEntries: 1000 } } },
    { share: 0.8 },
    { share: 0.9, settings: { maxGroupBytes: 4e6, maxMemoryBytes: 100_000 } },
  ]),
)('K13 a nearly full board is not uploaded after an edit or a load, but dropped above the limit: %j', async (run) => {
  expect(await errorOf({ script: 'nearlyFull', settings, ...run })).toBeNull();
});

test('K13 boards that share a limit are uploaded only when they may have outgrown it together', fullTier, async () => {
  expect(await errorOf({ script: 'together', settings: { maxGroupBytes: 1e6, sharesSizeLimit: true } })).toBeNull();
});

const scarce = { maxGroupBytes: 1e6, maxMemoryBytes: 3.6e6, closeAfterMs: 3_600_000 };

test('K17 unloads groups without pages first, and lets the others wait without a loss', async () => {
  expect(await errorOf({ script: 'crowded', settings: scarce })).toBeNull();
});

test('K17 compacts groups that grow, and unloads the largest if that is not enough', fullTier, async () => {
  expect(await errorOf({ script: 'growing', settings: scarce })).toBeNull();
});
