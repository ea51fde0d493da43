/** The next tick that a sleeping driver must deliver on time. */
import { expect, test } from 'vitest';
import { type Cluster, ledBy, node } from './cluster.ts';

const options = { electionTicks: 20, heartbeatTicks: 8 };

test('the deadline of a leader is its next heartbeat, or an earlier quorum check that may fail', () => {
  const cluster = ledBy('a', { options });
  const { raft } = cluster.member('a');
  cluster.tick(17, 'a');
  expect(raft.ticksUntilDeadline).toBe(7);
  cluster.tick(22, 'a');
  cluster.isolate('a');
  // At tick 57, no member has responded since the check at 40. The next one is at 60, and the next heartbeat at 64.
  cluster.tick(18, 'a');
  expect(raft.ticksUntilDeadline).toBe(3);
});

test('the deadline of a follower is its election', () => {
  const cluster = ledBy('a', { options });
  const { raft } = cluster.member('b');
  cluster.isolate('b');
  cluster.tick(raft.ticksUntilDeadline - 1, 'b');
  expect(raft.role).toBe('follower');
  cluster.tick(1, 'b');
  expect([raft.role, raft.ticksUntilDeadline]).toEqual(['pre-candidate', 1]);
});

test.each<[string, (cluster: Cluster) => unknown]>([
  ['an uncommitted entry', (cluster) => cluster.propose('a', 'x')],
  ['a read', (cluster) => cluster.read('a')],
  ['a leadership transfer', (cluster) => cluster.member('a').raft.transferLeadership(node('b'))],
  [
    'a subscriber',
    (cluster) => {
      cluster.join('d').raft.fetchFrom(node('a'));
      cluster.settle();
    },
  ],
])('a leader with %s needs every tick', (_, start) => {
  const cluster = ledBy('a', { options });
  const { raft } = cluster.member('a');
  expect(raft.ticksUntilDeadline).toBe(8);
  start(cluster);
  expect(raft.ticksUntilDeadline).toBe(1);
});
