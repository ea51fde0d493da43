/**
 * Tests that `searchHarm` finds a replayable run in which a disabled safety rule causes a lost write or a stale read.
 *
 * @module-tag full
 */
import { expect, test } from 'vitest';
import { searchHarm } from '../../../toolkit/simulation/run-search.ts';
import { SimulatedCluster } from '../../../toolkit/simulation/simulated-cluster.ts';

test.each([
  ['two-votes', 'is lost'],
  ['vote-for-stale-log', 'is lost'],
  ['refusals-count-as-votes', 'is lost'],
  ['commit-older-terms', 'is lost'],
  ['commit-without-quorum', 'is lost'],
  ['append-without-match', 'is lost'],
  ['amnesia', 'is lost'],
  ['switches-directly', 'is lost'],
  ['read-before-commit-in-term', 'was done before it asked'],
])(
  'with the injected bug %s, searchHarm finds a replayable run whose report contains "%s"',
  { timeout: 240_000 },
  (broken, what) => {
    const search = searchHarm(broken, 1);
    let step = search.next();
    while (step.done !== true) step = search.next();
    const { run, harm } = step.value ?? {};
    expect(harm?.message).toContain(what);
    expect(run && SimulatedCluster.play(run, harm?.at ?? 0).harm).toEqual(harm);
  },
);
