/** Leadership transfer: dissertation, section 3.10; rules T1 to T4. */
import { describe, expect, test } from 'vitest';
import type { TransferRefusal } from '../../src/core/leadership-transfer.ts';
import type { TimeoutNow } from '../../src/core/types.ts';
import { bytes, Cluster, led, ledBy, node, ofKind, sent } from './cluster.ts';

const timeoutNow = (from: string, to: string, term: number): TimeoutNow => sent(`${from}>${to}`, 'TimeoutNow', term);

function transfer(cluster: Cluster, from: string, to: string): TransferRefusal | 'accepted' {
  const result = cluster.member(from).raft.transferLeadership(node(to));
  return result.accepted ? 'accepted' : result.reason;
}

describe('a leadership transfer', () => {
  test('makes the target leader without waiting for a timeout, and loses no command', () => {
    const cluster = led();
    cluster.propose('a', 'x');
    expect(transfer(cluster, 'a', 'b')).toBe('accepted');
    cluster.settle();
    expect(cluster.leader).toBe('b');
    for (const member of cluster.members.values()) expect(member.status).toMatchObject({ term: 2, leader: 'b' });
    cluster.replicate('b', 'y');
    expect(cluster.member('c').commands).toEqual(['x', 'y']);
  });

  test.each<[TransferRefusal, string, string]>([
    ['not-leader', 'b', 'c'],
    ['is-leader', 'a', 'a'],
    ['cannot-lead', 'a', 'x'],
    ['cannot-lead', 'a', 'l'],
  ])('T1 is refused with a reason: %s (%s to %s)', (reason, from, to) => {
    const cluster = led({ members: ['a', 'b', 'c', 'l'], configuration: { voters: ['a', 'b', 'c'], learners: ['l'] } });
    expect(transfer(cluster, from, to)).toBe(reason);
    expect(cluster.member('a').status.transferTarget).toBeNull();
  });

  test('T1 can target a voter of the outgoing half of a joint configuration', () => {
    const cluster = led({ configuration: { voters: ['a', 'b'], outgoing: ['a', 'c'] } });
    expect(transfer(cluster, 'a', 'c')).toBe('accepted');
    cluster.settle();
    expect(cluster.leader).toBe('c');
  });

  test('T1 waits until the target holds the whole log', () => {
    const cluster = led();
    cluster.isolate('b');
    cluster.propose('a', 'x', 'y');
    cluster.tick(3);
    transfer(cluster, 'a', 'b');
    cluster.settle();
    expect(cluster.trace.filter(({ name }) => name === 'SendTimeoutNow')).toEqual([]);
    cluster.heal();
    cluster.tick(2);
    expect(cluster.leader).toBe('b');
    expect(cluster.member('b').log).toBe('1: 1:x 1:y 2:');
  });

  test('T1 resends a lost TimeoutNow', () => {
    const cluster = led({ options: { heartbeatTicks: 2, electionTicks: 10 } });
    transfer(cluster, 'a', 'b');
    cluster.work('a');
    expect(cluster.take(ofKind('TimeoutNow'))).toHaveLength(1);
    cluster.tick(1);
    expect(cluster.leader).toBe('a');
    cluster.tick(1);
    expect(cluster.leader).toBe('b');
  });

  test('T2 blocks proposals and membership changes, and is aborted after an election timeout', () => {
    const cluster = led();
    cluster.isolate('b');
    transfer(cluster, 'a', 'b');
    const { raft } = cluster.member('a');
    for (let i = 0; i < 9; i++) {
      expect(raft.propose(bytes('x'))).toEqual({ accepted: false, reason: 'transferring' });
      expect(raft.proposeMembership([])).toEqual({ accepted: false, reason: 'transferring' });
      expect(raft.leaveJoint()).toEqual({ accepted: false, reason: 'transferring' });
      cluster.tick(1);
    }
    expect(cluster.member('a').status.transferTarget).toBe('b');
    cluster.tick(1);
    expect(cluster.member('a').status).toMatchObject({ role: 'leader', transferTarget: null });
    expect(raft.propose(bytes('x')).accepted).toBe(true);
    cluster.settle();
    expect(cluster.member('c').commands).toEqual(['x']);
  });

  test('T2 that timed out cannot be retried until the target responds', () => {
    const cluster = led();
    cluster.isolate('b');
    transfer(cluster, 'a', 'b');
    cluster.tick(10);
    expect(transfer(cluster, 'a', 'b')).toBe('silent');
    cluster.heal();
    cluster.tick(2);
    transfer(cluster, 'a', 'b');
    cluster.settle();
    expect(cluster.leader).toBe('b');
  });

  test('T2 is aborted when the leader steps down', () => {
    const cluster = led();
    cluster.isolate('b');
    transfer(cluster, 'a', 'b');
    cluster.deliver({ kind: 'HeartbeatResponse', from: node('c'), to: node('a'), term: 5, round: 0 });
    expect(cluster.member('a').status).toMatchObject({ role: 'follower', transferTarget: null });
    cluster.heal();
    cluster.campaign('a');
    expect(cluster.member('a').status).toMatchObject({ role: 'leader', transferTarget: null });
    expect(cluster.member('a').raft.propose(bytes('x')).accepted).toBe(true);
  });

  test.each(['remove b', 'learner b'])('T3 is aborted when its target stops being a voter: %s', (change) => {
    const cluster = led();
    cluster.cut('a', 'b');
    cluster.change('a', change);
    transfer(cluster, 'a', 'b');
    cluster.settle();
    expect(cluster.member('a').status).toMatchObject({ role: 'leader', commit: 3, transferTarget: null });
    expect(transfer(cluster, 'a', 'b')).toBe('cannot-lead');
    expect(cluster.member('a').raft.propose(bytes('x')).accepted).toBe(true);
  });

  test('T3 requested again for the same target does not restart or extend the transfer', () => {
    const cluster = led();
    cluster.isolate('b');
    transfer(cluster, 'a', 'b');
    cluster.tick(5);
    expect(transfer(cluster, 'a', 'b')).toBe('accepted');
    expect(cluster.trace.filter(({ name }) => name === 'TransferStart')).toHaveLength(1);
    cluster.tick(5);
    expect(cluster.member('a').status.transferTarget).toBeNull();
  });

  test('T3 to another target replaces the pending transfer', () => {
    const cluster = led();
    cluster.isolate('b');
    transfer(cluster, 'a', 'b');
    cluster.tick(5);
    expect(transfer(cluster, 'a', 'c')).toBe('accepted');
    expect(cluster.member('a').status.transferTarget).toBe('c');
    cluster.settle();
    expect(cluster.leader).toBe('c');
    cluster.heal();
    cluster.tick(20);
    for (const member of cluster.members.values()) expect(member.status).toMatchObject({ term: 2, leader: 'c' });
  });

  test('T4 skips the pre-vote, and gets votes from followers that still have leader contact', () => {
    const cluster = led();
    cluster.tick(3);
    cluster.trace.length = 0;
    transfer(cluster, 'a', 'c');
    cluster.settle();
    expect(cluster.leader).toBe('c');
    expect(cluster.trace.filter(({ name }) => name === 'SendRequestPreVote')).toEqual([]);
    const requests = cluster.trace.filter((event) => event.name === 'SendRequestVote');
    expect(requests.length).toBeGreaterThan(0);
    for (const event of requests) expect(event).toMatchObject({ message: { transfer: true } });
  });
});

describe('a TimeoutNow message', () => {
  test('T1 with a stale term starts no election, and gets a response with the current term', () => {
    const cluster = led({ disks: { a: { term: 4 }, b: { term: 4 }, c: { term: 4 } } });
    cluster.take();
    cluster.deliver(timeoutNow('a', 'b', 3));
    expect(cluster.member('b').status).toMatchObject({ role: 'follower', term: 5, leader: 'a' });
    expect(cluster.take()).toMatchObject([{ kind: 'HeartbeatResponse', to: 'a', term: 5 }]);
  });

  test.each([
    ['is not the leader', 'c', 1],
    ['is not a member', 'x', 1],
    ['claims a higher term that has no known leader', 'c', 7],
  ])('T1 is ignored if its sender %s', (_, from, term) => {
    const cluster = led();
    cluster.deliver(timeoutNow(from, 'b', term));
    expect(cluster.member('b').status.role).toBe('follower');
    expect(cluster.trace.filter(({ name, node: at }) => name === 'BecomeCandidate' && at === node('b'))).toEqual([]);
  });

  test('T1 R20 that is duplicated starts only one election', () => {
    const cluster = led();
    transfer(cluster, 'a', 'b');
    cluster.work('a');
    const [request] = cluster.take(ofKind('TimeoutNow'));
    if (request === undefined) throw new Error('nobody was asked');
    cluster.deliver(request, request);
    cluster.settle();
    cluster.deliver(request);
    cluster.settle();
    expect(cluster.member('b').status).toMatchObject({ role: 'leader', term: 2 });
    expect(cluster.trace.filter(({ name, node: at }) => name === 'BecomeCandidate' && at === node('b'))).toHaveLength(
      1,
    );
  });

  test('T1 consul#7031 that arrives late does not elect a member that lacks newer entries', () => {
    const cluster = led();
    transfer(cluster, 'a', 'b');
    cluster.work('a');
    const late = cluster.take(ofKind('TimeoutNow'));
    cluster.cut('a', 'b');
    cluster.tick(10);
    cluster.take();
    cluster.replicate('a', 'x');
    expect(cluster.member('c').commands).toEqual(['x']);
    cluster.heal();
    cluster.deliver(...late);
    cluster.tick(40);
    expect(cluster.leader).not.toBe('b');
    for (const member of cluster.members.values()) expect(member.commands).toEqual(['x']);
  });

  test('T1 is ignored by a leader and by a pre-candidate', () => {
    const cluster = led();
    cluster.deliver(timeoutNow('b', 'a', 1));
    expect(cluster.member('a').status).toMatchObject({ role: 'leader', term: 1 });
    cluster.isolate('b');
    cluster.member('b').raft.campaign();
    cluster.work('b');
    cluster.member('b').raft.step(timeoutNow('a', 'b', 1));
    expect(cluster.member('b').status).toMatchObject({ role: 'pre-candidate', term: 1 });
  });
});

test('T1 the successor of a departing leader takes over as soon as the last entries have arrived', () => {
  const cluster = ledBy('a');
  cluster.settle();
  cluster.propose('a', 'x');
  cluster.work('a');
  cluster.member('a').raft.leave();
  cluster.work('a');
  const [request] = cluster.take(ofKind('TimeoutNow'));
  if (request === undefined) throw new Error('the leader has left without a word');
  // The TimeoutNow message is small, and overtakes the entries.
  cluster.deliver(request);
  const successor = cluster.member('b');
  expect(successor.status.role).toBe('follower');
  cluster.settle();
  expect(successor.status.role).toBe('leader');
  expect(successor.commands).toEqual(['x']);
});

test('T1 the TimeoutNow of a departing leader has no effect once another member is leader', () => {
  const cluster = led();
  cluster.propose('a', 'x');
  cluster.member('a').raft.leave();
  cluster.work('a');
  const asked = cluster.take(ofKind('TimeoutNow'));
  cluster.take();
  cluster.deliver(...asked);
  cluster.isolate('a');
  cluster.member('b').raft.forgetLeader();
  cluster.campaign('c');
  cluster.tick(3);
  expect(cluster.member('c').status).toMatchObject({ role: 'leader', term: 2, commit: 2 });
});

test('the remaining voters elect a leader if the old leader fails during a transfer', () => {
  const cluster = led();
  cluster.isolate('b');
  transfer(cluster, 'a', 'b');
  cluster.isolate('a');
  cluster.heal();
  cluster.isolate('a');
  cluster.tick(40, 'b', 'c');
  expect(['b', 'c']).toContain(cluster.leader);
});

describe('a replica after `standAside`', () => {
  test('transfers leadership and stops campaigning, but still votes', () => {
    const cluster = led();
    cluster.member('a').raft.standAside();
    cluster.settle();
    expect(cluster.leader).toBe('b');
    cluster.isolate('b');
    cluster.tick(40, 'a');
    expect(cluster.member('a').status.role).toBe('follower');
    cluster.tick(40, 'a', 'c');
    expect(cluster.leader).toBe('c');
    expect(cluster.member('a').status).toMatchObject({ role: 'follower', leader: 'c' });
  });

  test('steps down after an election timeout when no voter takes over', () => {
    const cluster = led({ options: { checkQuorum: false } });
    cluster.isolate('a');
    cluster.member('a').raft.standAside();
    cluster.tick(9, 'a');
    expect(cluster.member('a').status.role).toBe('leader');
    cluster.tick(1, 'a');
    expect(cluster.member('a').status).toMatchObject({ role: 'follower', leader: null, removed: false });
  });

  test('abandons its campaign, and does not take over in a leadership transfer', () => {
    const cluster = new Cluster();
    cluster.isolate('a');
    cluster.campaign('a');
    cluster.member('a').raft.standAside();
    expect(cluster.member('a').status.role).toBe('follower');
    cluster.heal();
    cluster.campaign('b');
    cluster.settle();
    expect(transfer(cluster, 'b', 'a')).toBe('accepted');
    cluster.settle();
    cluster.tick(5);
    expect(cluster.leader).toBe('b');
  });
});

describe('C28 a caretaker', () => {
  test('appends no commands, and ignores the offer of a leader that stays', () => {
    const cluster = led();
    for (const id of ['a', 'b']) cluster.member(id).raft.becomeCaretaker();
    expect(cluster.member('a').raft.propose(bytes('x')).accepted).toBe(false);
    transfer(cluster, 'a', 'b');
    cluster.settle();
    expect(cluster.leader).toBe('a');
  });

  test('campaigns only after the other voters have had three election timeouts', () => {
    const cluster = new Cluster();
    cluster.member('a').raft.becomeCaretaker();
    cluster.tick(39, 'a');
    expect(cluster.member('a').status.role).toBe('follower');
    cluster.tick(11, 'a');
    expect(cluster.leader).toBe('a');
  });
});
