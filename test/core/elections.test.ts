/** Leader election: Raft paper, sections 5.2 and 5.4.1; dissertation, sections 4.2.3, 6.2 and 9.6. */
import { describe, expect, test } from 'vitest';
import { InvariantViolation } from '../../src/core/invariant-violation.ts';
import { emptyState } from '../../src/core/initial-state.ts';
import { seededRandom } from '../../src/core/random.ts';
import { standardRules } from '../../src/core/safety-rules.ts';
import type { Message } from '../../src/core/types.ts';
import { Cluster, ledBy, newRaft, node, ofKind, sent } from './cluster.ts';

const from = (name: string) => (message: Message) => message.from === node(name);
describe('a group without a leader', () => {
  test('elects a leader after an election timeout, and all members agree on it', () => {
    const cluster = new Cluster();
    cluster.tick(20);

    const leader = cluster.leader;
    expect(leader).toBeDefined();
    for (const member of cluster.members.values()) {
      expect(member.status).toMatchObject({ leader, term: 1, commit: 1 });
    }
  });

  test('I7 picks random terms with `termSpread`, so that separate groups rarely have leaders in the same term', () => {
    const terms = [1, 2, 3].map((seed) => {
      const options = { termSpread: 4096 };
      const raft = newRaft({ id: node('a'), persistent: emptyState([node('a')]), random: seededRandom(seed), options });
      raft.campaign();
      return raft.term;
    });
    expect(new Set(terms).size).toBe(3);
    for (const term of terms) expect(term).toBeLessThanOrEqual(4096);
  });

  test('E17 elects a leader that starts its term with an empty entry', () => {
    const cluster = ledBy('a');
    cluster.isolate('a');
    cluster.tick(20, 'b', 'c');

    expect(cluster.member('b').log).toBe('1: 2:');
  });

  test('E11 a single voter elects itself at once, but only when its vote is durable', () => {
    const cluster = new Cluster({ members: ['a'] });
    const a = cluster.withSlowDisk('a');

    cluster.campaign('a');
    expect(a.status).toMatchObject({ role: 'candidate', term: 1 });
    a.flush();
    expect(a.status.role).toBe('leader');
  });

  test('E14 a non-voter never campaigns', () => {
    const random = seededRandom(1);
    const outsider = newRaft({ id: node('x'), persistent: emptyState(['a', 'b'].map(node)), random });
    for (let i = 0; i < 100; i++) outsider.tick();
    outsider.campaign();

    expect(outsider.status()).toMatchObject({ role: 'follower', term: 0 });
    expect(outsider.ready()).toBeNull();
  });

  test('E6 election timeouts are drawn from [n, 2n) with the injected random source', () => {
    const waits: Set<number> = new Set();
    for (let seed = 0; seed < 200; seed++) {
      const persistent = emptyState(['a', 'b'].map(node));
      const raft = newRaft({ id: node('a'), persistent, random: seededRandom(seed), options: { electionTicks: 10 } });
      let ticks = 0;
      while (raft.status().role === 'follower') {
        raft.tick();
        ticks++;
      }
      waits.add(ticks);
    }
    expect([...waits].sort((x, y) => x - y)).toEqual([10, 11, 12, 13, 14, 15, 16, 17, 18, 19]);
  });

  test('E14 a non-voter clears its leader after an election timeout without a heartbeat', () => {
    const outsider = newRaft({
      id: node('x'),
      persistent: emptyState(['a', 'b'].map(node)),
      random: seededRandom(1),
      options: { electionTicks: 10 },
    });
    const heartbeat = sent('a>x', 'Heartbeat', 1);
    outsider.step({ ...heartbeat, round: 1 });
    for (let i = 0; i < 9; i++) outsider.tick();
    expect(outsider.leader).toBe(node('a'));
    for (let i = 0; i < 11; i++) outsider.tick();
    expect(outsider).toMatchObject({ role: 'follower', leader: null });
    outsider.step({ ...heartbeat, round: 2 });
    expect(outsider.leader).toBe(node('a'));
  });

  test('E18 an election timeout that is not above the heartbeat interval is refused at construction', () => {
    const persistent = emptyState([node('a')]);
    const options = { electionTicks: 3, heartbeatTicks: 3 };
    expect(() => newRaft({ id: node('a'), persistent, random: seededRandom(1), options })).toThrow(
      'electionTicks (3) must be greater than heartbeatTicks (3)',
    );
    expect(() =>
      newRaft({ id: node('a'), persistent, random: seededRandom(1), options: { maxInflightMessages: 0 } }),
    ).toThrow(RangeError);
  });
});

/** Builds a vote request to `c` from a candidate with an empty log. */
const request = (from: string): Message => sent(`${from}>c`, 'RequestVote', 1);

describe('a vote', () => {
  test.each([
    ['a longer log of the same term', '1:x 1:y', '1:x', true],
    ['the same log', '1:x', '1:x', true],
    ['a shorter log of the same term', '1:x', '1:x 1:y', false],
    ['a shorter log of a later term', '2:x', '1:x 1:y', true],
    ['a longer log of an earlier term', '1:x 1:y 1:z', '2:x', false],
  ])(
    'E3 is granted only if the log of the candidate is up to date: candidate with %s',
    (_, candidate, voter, granted) => {
      const term = 2;
      const cluster = ledBy('a', {
        members: ['a', 'b'],
        options: { preVote: false },
        disks: { a: { log: candidate, term }, b: { log: voter, term } },
      });
      expect(cluster.member('a').status.role).toBe(granted ? 'leader' : 'follower');
    },
  );

  test('E3 does not depend on the commit index', () => {
    const cluster = ledBy('a', {
      members: ['a', 'b'],
      disks: { a: { log: '1:x 1:y', term: 1, commit: 0 }, b: { log: '1:x', term: 1, commit: 1 } },
    });
    expect(cluster.leader).toBe('a');
  });

  test('E4 is granted to one candidate per term, and again if that candidate repeats its request', () => {
    const cluster = new Cluster({ options: { preVote: false } });
    const { raft } = cluster.member('c');
    for (const candidate of ['a', 'b', 'a']) raft.step(request(candidate));
    cluster.work('c');

    expect(cluster.wire).toMatchObject([
      { kind: 'RequestVoteResponse', removed: false, to: 'a', granted: true },
      { kind: 'RequestVoteResponse', removed: false, to: 'b', granted: false },
      { kind: 'RequestVoteResponse', removed: false, to: 'a', granted: true },
    ]);
  });

  test('E4 survives a restart', () => {
    const cluster = new Cluster({ options: { preVote: false } });
    cluster.deliver(request('a'));
    cluster.member('c').restart();
    cluster.take();

    cluster.deliver(request('b'));
    expect(cluster.wire).toMatchObject([{ kind: 'RequestVoteResponse', removed: false, to: 'b', granted: false }]);
  });

  test('E7 is refused by a follower that had leader contact within the election timeout', () => {
    const cluster = ledBy('a', { options: { preVote: false } });
    cluster.cut('a', 'c');
    cluster.tick(5, 'a', 'b');

    cluster.campaign('c');
    expect(cluster.member('b').status).toMatchObject({ term: 1, leader: 'a', vote: 'a' });
    expect(cluster.member('c').status).toMatchObject({ role: 'candidate', term: 2 });
  });

  test('E10 is ignored if it is for an earlier term or arrives after the election is won', () => {
    const cluster = new Cluster({ members: ['a', 'b', 'c', 'd', 'e'], options: { preVote: false } });
    for (const other of ['b', 'c', 'd', 'e']) cluster.cut(other, 'a', 'one-way');
    cluster.campaign('a');
    cluster.campaign('a');
    const { raft } = cluster.member('a');
    const vote = { kind: 'RequestVoteResponse', removed: false, to: node('a'), granted: true } as const;

    raft.step({ ...vote, from: node('b'), term: 1 });
    raft.step({ ...vote, from: node('c'), term: 1 });
    expect(raft.status()).toMatchObject({ role: 'candidate', term: 2 });
    raft.step({ ...vote, from: node('b'), term: 2 });
    raft.step({ ...vote, from: node('c'), term: 2 });
    expect(raft.status().role).toBe('leader');
    raft.step({ ...vote, from: node('d'), term: 2, granted: false });
    raft.step({ ...vote, from: node('d'), term: 2, granted: false });
    expect(raft.status().role).toBe('leader');
  });

  test('M17 from a non-member is ignored', () => {
    const cluster = new Cluster({ options: { preVote: false } });
    const { raft } = cluster.member('a');
    raft.campaign();
    cluster.work('a');
    raft.step(sent('x>a', 'RequestVoteResponse', 1, { granted: true }));
    raft.step(sent('y>a', 'RequestVoteResponse', 9, { granted: false }));
    expect(raft.status()).toMatchObject({ role: 'candidate', term: 1 });
  });
});

describe('a pre-vote', () => {
  test('E8 changes neither term, vote, timer nor role of the voter', () => {
    const cluster = new Cluster();
    const { raft } = cluster.member('b');
    for (let i = 0; i < 9; i++) raft.tick();
    const before = raft.status();

    raft.step(sent('a>b', 'RequestPreVote', 1));
    cluster.work('b');

    expect(cluster.wire).toMatchObject([{ kind: 'RequestPreVoteResponse', removed: false, granted: true, term: 1 }]);
    expect(raft.status()).toEqual(before);
    for (let i = 0; i < 10; i++) raft.tick();
    expect(raft.status().role).toBe('pre-candidate');
  });

  test('prevents a partitioned member from raising its term and disrupting the group', () => {
    const cluster = ledBy('a');
    cluster.isolate('c');
    cluster.tick(100);
    expect(cluster.member('c').status.term).toBe(1);

    cluster.heal();
    cluster.tick(20);
    for (const member of cluster.members.values()) expect(member.status).toMatchObject({ term: 1, leader: 'a' });
  });

  test('E9 refused with a later term makes the candidate enter that term (openraft#1796)', () => {
    const cluster = ledBy('a', { disks: { b: { term: 5 }, c: { term: 5 } } });
    expect(cluster.member('a').status).toMatchObject({ role: 'follower', term: 5 });
    cluster.campaign('a');
    expect(cluster.member('a').status).toMatchObject({ role: 'leader', term: 6 });
  });

  test('E10 granted for an earlier campaign does not count in the current campaign', () => {
    const cluster = new Cluster({ disks: { a: { term: 3 } } });
    const { raft } = cluster.member('a');
    raft.campaign();
    for (const voter of ['b', 'c']) {
      raft.step(sent(`${voter}>a`, 'RequestPreVoteResponse', 3, { granted: true }));
    }
    expect(raft.status()).toMatchObject({ role: 'pre-candidate', term: 3 });
  });

  test('rejected by a majority turns the pre-candidate back into a follower', () => {
    const cluster = ledBy('a', { disks: { b: { log: '1:x', term: 1 }, c: { log: '1:x', term: 1 }, a: { term: 1 } } });
    expect(cluster.member('a').status).toMatchObject({ role: 'follower', term: 1 });
  });
});

describe('the term of a message', () => {
  test('E1 if higher, makes even a leader a follower in that term, with vote and leader cleared', () => {
    const cluster = ledBy('a', { options: { checkQuorum: false } });
    const { raft } = cluster.member('a');
    raft.step(sent('b>a', 'RequestVote', 7));
    expect(raft.status()).toMatchObject({ role: 'follower', term: 7, vote: null, leader: null });
  });

  test('E5 if higher, does not reset the election timer when the vote is refused', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x', term: 1 } } });
    const { raft } = cluster.member('b');
    let term = 1;
    let ticks = 0;
    while (raft.status().role === 'follower' && ticks < 50) {
      raft.tick();
      ticks++;
      term++;
      const request = sent('a>b', 'RequestVote', term);
      if (raft.status().role === 'follower') raft.step(request);
    }
    expect(ticks).toBeLessThan(20);
  });

  test.each(['AppendEntries', 'Heartbeat'] as const)(
    'E2 N2 if stale, in %s, does not reset the election timer',
    (kind) => {
      const cluster = new Cluster({ disks: { b: { term: 5 } } });
      const { raft } = cluster.member('b');
      for (let i = 0; i < 25 && raft.status().role === 'follower'; i++) {
        const envelope = { from: node('a'), to: node('b'), term: 4, commit: 0, round: 1, roundTrip: 0 };
        raft.step(
          kind === 'Heartbeat' ? { ...envelope, kind } : { ...envelope, kind, prevIndex: 0, prevTerm: 0, entries: [] },
        );
        raft.tick();
      }
      cluster.work('b');
      expect(cluster.wire.find((message) => message.kind === `${kind}Response`)).toMatchObject({ term: 5 });
      expect(raft.status()).toMatchObject({ role: 'pre-candidate', leader: null });
    },
  );

  test('E2 if stale, in a vote request, causes a rejection that carries the current term', () => {
    const cluster = ledBy('a', { disks: { b: { term: 5 }, c: { term: 5 } }, options: { preVote: false } });
    expect(cluster.member('a').status).toMatchObject({ role: 'follower', term: 5 });
  });

  test('E13 if claimed by two leaders, is an invariant violation that stops the replica permanently (NuRaft#531)', () => {
    const cluster = new Cluster();
    const { raft } = cluster.member('c');
    raft.step(sent('a>c', 'Heartbeat', 1));
    const second = sent('b>c', 'Heartbeat', 1);

    expect(() => raft.step(second)).toThrow(InvariantViolation);
    expect(() => raft.step(second)).toThrow('E13: b and a both claim to be the leader of term 1');
    expect(() => raft.tick()).toThrow('E13');
    expect(() => raft.ready()).toThrow('E13');
  });

  test('E12 changes term, role, vote and leader atomically: no trace event shows a partial change', () => {
    const cluster = ledBy('a');
    cluster.isolate('a');
    cluster.tick(40);
    cluster.heal();
    cluster.tick(20);

    for (const event of cluster.trace) {
      if (event.name === 'BecomeCandidate') expect(event.state.vote).toBe(event.node);
      if (event.name === 'BecomeLeader') expect(event).toMatchObject({ role: 'leader', state: { vote: event.node } });
    }
    const leaders = cluster.trace.filter(({ name }) => name === 'BecomeLeader').map(({ state }) => state.term);
    expect(new Set(leaders).size).toBe(leaders.length);
  });
});

describe('a leader', () => {
  test('steps down after losing contact with a majority', () => {
    const cluster = ledBy('a');
    cluster.isolate('a');
    cluster.tick(20, 'a');
    expect(cluster.member('a').status).toMatchObject({ role: 'follower', term: 1, leader: null });
  });

  test('stays leader while a majority is reachable', () => {
    const cluster = ledBy('a');
    cluster.isolate('c');
    cluster.tick(50, 'a', 'b');
    expect(cluster.member('a').status.role).toBe('leader');
  });

  test('is not deposed by the repeated campaigns of a member that cannot receive its messages', () => {
    const cluster = ledBy('a');
    cluster.cut('a', 'c', 'one-way');
    cluster.tick(100);
    expect(cluster.member('a').status).toMatchObject({ role: 'leader', term: 1 });
  });

  test('that reaches only a minority is replaced, and that minority follows the new leader (openraft#2080)', () => {
    const cluster = ledBy('a', { members: ['a', 'b', 'c', 'd', 'e'] });
    for (const name of ['c', 'd', 'e']) cluster.cut('a', name);
    cluster.tick(60);

    expect(['c', 'd', 'e']).toContain(cluster.leader);
    expect(cluster.member('b').status.leader).toBe(cluster.leader);
  });
});

describe('a follower after `forgetLeader`', () => {
  test('campaigns before the election timeout, without a split vote among the remaining voters', () => {
    const cluster = ledBy('a', { options: { electionTicks: 20, heartbeatTicks: 2 } });
    cluster.isolate('a');
    cluster.member('b').raft.forgetLeader();
    cluster.member('c').raft.forgetLeader();
    expect(cluster.member('b').status.leader).toBeNull();

    cluster.tick(2, 'b', 'c');
    expect(cluster.leader).toBe('b');
    expect(cluster.member('b').status.term).toBe(2);
  });

  test('cannot win an election while the other voters still have leader contact', () => {
    const cluster = ledBy('a');
    cluster.member('b').raft.forgetLeader();
    cluster.tick(3);
    expect(cluster.member('a').status).toMatchObject({ role: 'leader', term: 1 });
    expect(cluster.member('b').status).toMatchObject({ role: 'follower', leader: 'a' });
  });

  test('uses the full election timeout again once it has a leader', () => {
    const cluster = ledBy('a');
    cluster.member('b').raft.forgetLeader();
    cluster.tick(3);
    cluster.isolate('a');
    cluster.tick(9, 'b');
    expect(cluster.member('b').status.role).toBe('follower');
  });
});

describe('a leaderless replica after `campaignSoon`', () => {
  test('campaigns within a few ticks, staggered with the other replicas', () => {
    const cluster = new Cluster({ options: { electionTicks: 20, heartbeatTicks: 2 } });
    for (const name of ['a', 'b', 'c']) cluster.isolate(name);
    cluster.tick(60);
    expect(cluster.leader).toBeUndefined();
    cluster.heal();
    for (const member of cluster.members.values()) member.raft.campaignSoon();
    cluster.tick(3);
    expect(cluster.leader).toBe('a');
  });

  test('follows an existing leader instead of campaigning', () => {
    const cluster = ledBy('b', { options: { electionTicks: 20, heartbeatTicks: 2 } });
    const a = cluster.member('a');
    a.restart();
    a.raft.campaignSoon();
    cluster.tick(3);
    expect(a.status).toMatchObject({ role: 'follower', term: 1, leader: 'b' });
    const campaigns = cluster.trace.filter(({ name, node: at }) => name === 'BecomePreCandidate' && at === a.id);
    expect(campaigns).toEqual([]);
  });
});

test('a message addressed to another replica, or sent under the id of the receiver, throws and has no effect', () => {
  const cluster = new Cluster();
  const { raft } = cluster.member('a');
  const heartbeat = { kind: 'Heartbeat', roundTrip: 0, round: 1, term: 3, commit: 0 } as const;
  expect(() => raft.step({ ...heartbeat, from: node('b'), to: node('c') })).toThrow(RangeError);
  expect(() => raft.step({ ...heartbeat, from: node('a'), to: node('a') })).toThrow(RangeError);
  expect(raft.status().term).toBe(0);
});

test('rules are replaceable: allowing two votes per term produces two leaders', () => {
  const rules = { ...standardRules, mayVoteInTerm: () => true };
  const cluster = new Cluster({ rules, options: { preVote: false } });
  cluster.isolate('a');
  cluster.isolate('b');
  cluster.member('a').raft.campaign();
  cluster.member('b').raft.campaign();
  cluster.settle();
  cluster.heal();
  cluster.deliver(request('a'), request('b'));
  cluster.deliver(...cluster.take(from('c')));
  expect(cluster.member('a').status).toMatchObject({ role: 'leader', term: 1 });
  expect(cluster.member('b').status).toMatchObject({ role: 'leader', term: 1 });
  expect(cluster.take(ofKind('AppendEntries'))).not.toHaveLength(0);
});
