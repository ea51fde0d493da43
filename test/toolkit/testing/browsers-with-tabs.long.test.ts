/**
 * Tests groups of browsers with several tabs each, in virtual time. Tabs close, crash, freeze and reopen, so each
 * browser's member moves between tabs while clients use all of them.
 */
import { describe, expect, test } from 'vitest';
import type { TraceEvent } from '../../../src/core/trace.ts';
import { keyValueModel } from '../../../toolkit/linearizability/key-value-model.ts';
import { checkLinearizable } from '../../../toolkit/linearizability/linearizability.ts';
import { registers } from '../../../toolkit/simulation/clients/register-machine.ts';
import { runChaos } from '../../../toolkit/testing/chaos.ts';
import type { ClusterFault } from '../../../toolkit/testing/faults.ts';
import { openCluster } from '../../../toolkit/testing/virtual/virtual-cluster.ts';
import { eventRecord } from '../../../toolkit/trace/records.ts';
import { TraceSafety } from '../../../toolkit/trace/safety.ts';
import { cases, someOf } from '../../cases.ts';
import { firstSeeds } from '../../pinned-seeds.ts';

/** Keeps logs short, so that secondary tabs have to catch up from snapshots. */
const settings = { snapshots: { entries: 20, bytes: 1_000_000 }, raft: { trailingEntries: 20 } };

const ofTabs: readonly ClusterFault[] = [
  'leader frozen',
  'leader hidden',
  'leader killed',
  'leader closed',
  'rolling reloads',
  'all killed at once',
];

describe.each(
  someOf([
    ['two browsers with two tabs each', 4, 2],
    ['one browser with three tabs', 3, 3],
    ['three browsers with two tabs each', 6, 2],
  ]),
)('%s', (_, members, tabs) => {
  test.each(firstSeeds(cases(3)))(
    'the history stays linearizable while tabs close, crash and freeze, seed %i',
    async (seed) => {
      const safety = new TraceSafety();
      const broken: string[] = [];
      let steps = 0;
      const trace = (event: TraceEvent, run: string): void => {
        steps++;
        const wrong = event.name === 'Decision' ? null : safety.see(eventRecord(event, 0), run);
        if (wrong !== null) broken.push(wrong);
      };
      const cluster = await openCluster({ machine: registers, members, tabs, seed, settings, trace });
      const pace = { now: () => cluster.now(), pause: (milliseconds: number) => cluster.advance(milliseconds) };
      const options = { seed, durationMs: 40_000, pace, print: () => undefined };
      const { operations, history } = await runChaos(cluster, {
        ...options,
        ...(tabs === members && { faults: ofTabs }),
      });
      expect(broken).toEqual([]);
      expect(steps).toBeGreaterThan(1000);
      expect(operations).toBeGreaterThan(50);
      expect(checkLinearizable(keyValueModel, history).verdict, `seed ${seed}`).toBe('linearizable');
      await cluster.close();
    },
  );
});
