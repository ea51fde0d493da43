/** Plays a range of random schedules, and checks that they have reached the situations that matter. */
import { setImmediate } from 'node:timers/promises';
import { expect } from 'vitest';
import { isMember } from '../../../src/core/configuration.ts';
import type { TraceEvent } from '../../../src/core/trace.ts';
import { explain, playSeed } from './play-seed.ts';

/** The number of schedules in `npm test`. */
export const usualCount = 300;

/** Names the situation that an event shows, if the schedules are required to produce it. */
function situationOf(event: TraceEvent): string | null {
  if (event.name === 'BecomeLeader') return 'elections';
  if (event.name === 'SnapshotInstalled') return 'installed snapshots';
  if (event.name === 'ChangeConf') return event.change.kind === 'enter-joint' ? 'joint changes' : 'other changes';
  if (event.name === 'ApplyConfChange') {
    return event.role === 'leader' && !isMember(event.configuration, event.node) ? 'removed leaders' : null;
  }
  if (!('message' in event) || event.message.to !== event.node) return null;
  const { message } = event;
  if (message.kind === 'TimeoutNow') return message.vote === null ? 'transfers' : 'votes in advance';
  return message.kind === 'Heartbeat' && message.slowPeriod !== undefined ? 'slow heartbeats' : null;
}

/** The least number of each situation in 100 schedules, about a third of the usual number. */
const required = {
  commits: 500,
  'early commits': 100,
  reads: 100,
  elections: 60,
  'joint changes': 10,
  'other changes': 25,
  'removed leaders': 1,
  transfers: 3,
  'votes in advance': 1,
  'installed snapshots': 1,
  'slow heartbeats': 1,
};

export async function expectSafeSchedules(first: number, count: number): Promise<void> {
  const totals: Map<string | null, number> = new Map();
  const add = (situation: string | null, times: number): unknown =>
    totals.set(situation, (totals.get(situation) ?? 0) + times);
  for (let seed = first; seed < first + count; seed++) {
    const outcome = playSeed(seed);
    if (outcome.error !== null) throw new Error(explain(seed, outcome), { cause: outcome.error });
    const { cluster, safety, servedReads } = outcome.run;
    add('commits', safety.commits);
    add('early commits', safety.earlyCommits);
    add('reads', servedReads);
    for (const event of cluster.trace) add(situationOf(event), 1);
    // The worker must answer Vitest during a long search.
    if (seed % 100 === 0) await setImmediate();
  }
  // A few schedules can lack a situation by chance.
  if (count < usualCount) return;
  for (const [situation, least] of Object.entries(required)) {
    expect.soft(totals.get(situation) ?? 0, situation).toBeGreaterThanOrEqual((least * count) / 100);
  }
}
