/** When a replica starts an election, and what prevents it: dissertation, sections 3.4, 4.2.3, 6.2 and 9.6. */
import { describe, expect, test } from 'vitest';
import { emptyState } from '../../src/core/initial-state.ts';
import type { Raft } from '../../src/core/raft.ts';
import { seededRandom } from '../../src/core/random.ts';
import { Cluster, ledBy, newRaft, node, ofKind, sent } from './cluster.ts';

/** Returns the number of ticks until a replica without leader contact starts an election. */
function ticksUntilCampaign(raft: Raft): number {
  for (let ticks = 1; ticks < 100; ticks++) {
    raft.tick();
    if (raft.role !== 'follower') return ticks;
  }
  return Number.POSITIVE_INFINITY;
}

describe('an election timeout', () => {
  test('E6 is redrawn on each role change, and can be set through `drawElectionTimeout`', () => {
    const draws: number[] = [];
    const drawElectionTimeout = (electionTicks: number): number => {
      draws.push(electionTicks);
      return 3;
    };
    const raft = newRaft({
      id: node('a'),
      persistent: emptyState(['a', 'b'].map(node)),
      random: seededRandom(1),
      options: { electionTicks: 7, preVote: false },
      drawElectionTimeout,
    });
    expect(draws).toEqual([7]);
    expect(ticksUntilCampaign(raft)).toBe(3);
    expect(draws).toEqual([7, 7]);
    for (let i = 0; i < 3; i++) raft.tick();
    expect(raft.status()).toMatchObject({ role: 'candidate', term: 2 });
    expect(draws).toEqual([7, 7, 7]);
    raft.step(sent('b>a', 'Heartbeat', 2));
    expect(draws).toEqual([7, 7, 7, 7]);
  });

  test('E6 differs between replicas with different random seeds', () => {
    const waits = Array.from({ length: 20 }, (_, seed) => {
      const persistent = emptyState(['a', 'b'].map(node));
      return ticksUntilCampaign(newRaft({ id: node('a'), persistent, random: seededRandom(seed) }));
    });
    expect(new Set(waits).size).toBeGreaterThan(4);
  });

  test.each([
    [{ electionTicks: 10, campaignDelayTicks: 10 }, 'electionTicks (10) must be greater than campaignDelayTicks (10)'],
    [{ electionTicks: 10, campaignDelayTicks: -1 }, 'campaignDelayTicks must be a whole number of at least 0, not -1'],
    [{ electionTicks: 0.5 }, 'electionTicks must be a whole number of at least 1, not 0.5'],
  ])('E18 with invalid options throws at construction: %o', (options, message) => {
    const persistent = emptyState([node('a')]);
    expect(() => newRaft({ id: node('a'), persistent, random: seededRandom(1), options })).toThrow(message);
  });
});

describe('E19 a replica with `campaignDelayTicks`', () => {
  const drawElectionTimeout = (electionTicks: number): number => electionTicks;

  test('loses the election to a replica without a delay', () => {
    for (let seed = 1; seed < 20; seed++) {
      const optionsOf = { a: { campaignDelayTicks: 9 }, b: { campaignDelayTicks: 9 } };
      const cluster = new Cluster({ seed, optionsOf, drawElectionTimeout });
      cluster.tick(15);
      expect(cluster.leader).toBe('c');
    }
  });

  test('becomes leader when no other reachable voter can win', () => {
    const optionsOf = { a: { campaignDelayTicks: 9 } };
    const cluster = new Cluster({ optionsOf, disks: { a: { log: '1:x', term: 1 }, b: { log: '1:x', term: 1 } } });
    cluster.isolate('b');
    cluster.tick(60);
    expect(cluster.leader).toBe('a');
    expect(cluster.member('c').commands).toEqual(['x']);
  });
});

describe('a campaign', () => {
  test('E7 gets no pre-vote or vote from a follower with recent leader contact, unless it is a leadership transfer', () => {
    const cluster = ledBy('a');
    const ask = { from: node('c'), to: node('b'), term: 2, lastIndex: 1, lastTerm: 1 } as const;
    cluster.deliver(
      { ...ask, kind: 'RequestPreVote', time: 0 },
      { ...ask, kind: 'RequestVote', roundTrip: 0, transfer: false },
    );
    expect(cluster.take()).toMatchObject([
      { kind: 'RequestPreVoteResponse', granted: false, term: 1 },
      { kind: 'RequestVoteResponse', granted: false, term: 1 },
    ]);
    expect(cluster.member('b').status).toMatchObject({ term: 1, leader: 'a' });
    cluster.deliver({ ...ask, kind: 'RequestVote', roundTrip: 0, transfer: true });
    expect(cluster.take()).toMatchObject([{ kind: 'RequestVoteResponse', granted: true, term: 2 }]);
  });

  test('E7 gets a pre-vote from a follower that has had no leader contact for an election timeout', () => {
    const cluster = ledBy('a');
    const { raft } = cluster.member('b');
    for (let i = 0; i < 10; i++) raft.tick();
    cluster.take();
    const ask = { from: node('c'), to: node('b'), term: 2, lastIndex: 1, lastTerm: 1 } as const;
    cluster.deliver({ ...ask, kind: 'RequestPreVote', time: 0 });
    expect(cluster.take(ofKind('RequestPreVoteResponse'))).toMatchObject([{ granted: true }]);
  });

  test('starts immediately on `campaign()`, restarts on a candidate, and does not start on a leader', () => {
    const cluster = new Cluster({ options: { preVote: false } });
    cluster.isolate('a');
    const { raft } = cluster.member('a');
    raft.campaign();
    raft.campaign();
    expect(raft.status()).toMatchObject({ role: 'candidate', term: 2 });
    cluster.work('a');
    cluster.take();
    cluster.heal();
    cluster.campaign('a');
    expect(raft.status()).toMatchObject({ role: 'leader', term: 3 });
    raft.campaign();
    expect(raft.status()).toMatchObject({ role: 'leader', term: 3 });
  });

  test('E16 that is rejected advances the commit index of the candidate, but only over matching entries', () => {
    const cluster = new Cluster({
      members: ['a', 'b', 'c'],
      disks: {
        a: { log: '1:x 1:y', term: 1 },
        b: { log: '1:x 1:y 1:z', term: 1, commit: 3 },
        c: { log: '1:x 1:other', term: 1, commit: 1 },
      },
    });
    cluster.cut('a', 'c');
    cluster.campaign('a');
    expect(cluster.member('a').status).toMatchObject({ role: 'pre-candidate', commit: 2 });
    expect(cluster.member('a').commands).toEqual(['x', 'y']);

    const answer = sent('b>c', 'RequestPreVoteResponse', 1, { granted: false });
    cluster.member('c').raft.campaign();
    cluster.deliver({ ...answer, removed: false, committed: { index: 2, term: 2 } });
    expect(cluster.member('c').status).toMatchObject({ role: 'pre-candidate', commit: 1 });
    cluster.deliver({ ...answer, removed: false, committed: { index: 9, term: 1 } });
    expect(cluster.member('c').status).toMatchObject({ role: 'pre-candidate', commit: 1 });
  });

  test('E9 whose pre-vote is rejected with a higher term leaves the replica a follower in that term', () => {
    const cluster = new Cluster({ disks: { b: { term: 7 } } });
    cluster.isolate('c');
    cluster.campaign('a');
    expect(cluster.member('a').status).toMatchObject({ role: 'follower', term: 7, vote: null });
  });
});

describe('`forgetLeader`', () => {
  test('ignores the call on a leader, and on a follower that knows no leader', () => {
    const cluster = new Cluster();
    cluster.member('b').raft.forgetLeader();
    expect(cluster.trace.filter(({ name }) => name === 'BecomeFollower')).toEqual([]);
    cluster.campaign('a');
    cluster.member('a').raft.forgetLeader();
    expect(cluster.member('a').status.role).toBe('leader');
  });

  test('E7 lets a follower vote immediately for a candidate that has also lost the leader', () => {
    const cluster = ledBy('a');
    cluster.isolate('a');
    cluster.member('b').raft.forgetLeader();
    cluster.member('c').raft.forgetLeader();
    cluster.campaign('c');
    expect(cluster.leader).toBe('c');
  });
});
