import { describe, expect, test } from 'vitest';
import { runSeeds, seedsFrom } from '../../../scripts/simulate-server/pool.ts';
import { coverageGaps, describeWaitingGroups, seedsForCoverage, seedsForRareOutcomes } from '../coverage.ts';
import {
  firstBackendSeed,
  firstMixedSeed,
  firstPeopleSeed,
  firstPersonalLinkSeed,
  firstReceiptSeed,
  firstReleaseSeed,
} from '../plan.ts';
import type { RunResult } from '../report.ts';
import { cases, fullTier } from '../../cases.ts';

describe('the server simulation', () => {
  test('violates no invariant, and repeats a seed exactly after other runs', fullTier, async () => {
    const repeated = [
      1,
      firstBackendSeed,
      firstMixedSeed + 14,
      firstPeopleSeed,
      firstReceiptSeed,
      firstReleaseSeed + 4,
      firstPersonalLinkSeed + 1,
    ];
    const seeds = [...repeated, ...seedsFrom(2, cases(8) - 1)];
    const results = await runSeeds([...seeds, ...repeated], { workers: 1 });
    expect(results.filter(({ violation }) => violation !== null)).toEqual([]);
    expect(coverageGaps(results)).toEqual([]);
    const hashes = results.map(({ hash }) => hash);
    expect(hashes.slice(seeds.length)).toEqual(hashes.slice(0, repeated.length));
    expect(new Set(hashes).size).toBe(seeds.length);
  });

  test('counts the groups that end waiting, only for the plan people', () => {
    const writes: RunResult = { seed: firstPeopleSeed, violation: null, story: [], counts: {}, hash: '', events: 1 };
    const waits = { ...writes, seed: firstPeopleSeed + 1, counts: { 'group needs a voter that is gone': 1 } };
    expect(describeWaitingGroups([writes])).toBe('0 of 1 groups end waiting for an absent voter');
    expect(describeWaitingGroups([writes, waits])).toMatch(new RegExp(`^1 of 2 groups .* seed ${waits.seed}$`));
    expect(describeWaitingGroups([{ ...writes, seed: 1 }])).toBeNull();
  });

  test('reports a coverage gap for runs and batches that lack required events', () => {
    const idle: RunResult = { seed: 7, violation: null, story: [], counts: { read: 1 }, hash: '', events: 1 };
    expect(coverageGaps([idle])).toEqual(['seed 7 has no "write acknowledged"', 'seed 7 has no "reunion"']);
    expect(coverageGaps(Array.from({ length: seedsForCoverage }, () => idle))).toContain('no run has "lose the disk"');
    const gapsOf = (length: number): readonly string[] => coverageGaps(Array.from({ length }, () => idle));
    expect(gapsOf(seedsForCoverage)).not.toContain('no run has "group recovered"');
    expect(gapsOf(seedsForRareOutcomes)).toContain('no run has "group recovered"');
  });
});
