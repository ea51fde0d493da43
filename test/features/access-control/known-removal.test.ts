import { expect, test } from 'vitest';
import { bootstrapConfiguration } from '../../../src/core/configuration.ts';
import type { Configuration, NodeId } from '../../../src/core/types.ts';
import { ChangeSignal } from '../../../src/features/access-control/change-signal.ts';
import { stopOnKnownRemoval } from '../../../src/features/access-control/known-removal.ts';
import { hostOf } from '../../../src/ids.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

const id = `${'A'.repeat(22)}.IIIIIIIIIII` as NodeId;
const others = bootstrapConfiguration([`${'B'.repeat(22)}.IIIIIIIIIII` as NodeId]);
const learner: Configuration = { ...others, version: 5, learners: [id] };
const removed = {
  configuration: learner,
  exclusion: null as 'removed' | null,
  hasQuorum: false,
  applied: 6,
  isRemoved: true,
  isRemovedAtEnd: true,
  hasStoppedBefore: false,
};
const excluded = { configuration: others, exclusion: 'removed' } as const;

async function isStopped(change: Partial<typeof removed>): Promise<boolean> {
  const { applied, isRemoved, isRemovedAtEnd, hasStoppedBefore, ...member } = { ...removed, ...change };
  const clock = new VirtualClock();
  const changes = new ChangeSignal(clock);
  const replica = {
    device: hostOf(id),
    changes,
    member: { id, ...member, status: () => ({ applied }) },
    table: { wasRemoved: () => isRemoved },
    tableAtLogEnd: { wasRemoved: () => isRemovedAtEnd },
  };
  let stops = 0;
  const running = stopOnKnownRemoval(replica, hasStoppedBefore, () => stops++);
  await new Promise(setImmediate);
  expect(stops).toBe(0);
  clock.pass(5000);
  await new Promise(setImmediate);
  changes.close();
  await running;
  return stops > 0;
}

test('stops a learner that has applied its removal and finds no leader', async () => {
  expect(await isStopped({})).toBe(true);
});

test('stops an excluded member that has stopped before, although no voter reports', async () => {
  expect(await isStopped({ ...excluded, hasStoppedBefore: true })).toBe(true);
});

test.each<[string, Partial<typeof removed>]>([
  ['has a leader', { hasQuorum: true }],
  ['has not applied the removal', { isRemoved: false }],
  ['is readmitted by a later entry', { isRemovedAtEnd: false }],
  ['is a voter', { configuration: { ...learner, learners: [], voters: [id] } }],
  ['has an uncommitted configuration', { applied: 4 }],
  ['is outside the configuration', { configuration: others }],
  ['has rejoined under a new id', { configuration: others, hasStoppedBefore: true }],
  ['is excluded, and may still be needed (M20)', excluded],
])('does not stop a member that %s', async (_case, change) => {
  expect(await isStopped(change)).toBe(false);
});
