/**
 * Groups of two voters (rules W1 to W5). An election needs both votes, so a leader can safely commit alone while the
 * other voter is unreachable.
 */
import { describe, expect, test } from 'vitest';
import type { Message } from '../../src/core/types.ts';
import { type Cluster, type ClusterInit, ledBy, node, ofKind, sent, steps, bytes } from './cluster.ts';

const options = { heartbeatTicks: 1, electionTicks: 10 };

/** Creates a cluster of two voters with `a` as the leader. */
function pair(init: ClusterInit = {}): Cluster {
  const cluster = ledBy('a', { members: ['a', 'b'], options, ...init });
  cluster.settle();
  return cluster;
}

function leave(cluster: Cluster, name: string): void {
  cluster.member(name).raft.leave();
  cluster.work(name);
}

const isTimeoutNow = ({ kind }: Message): boolean => kind === 'TimeoutNow';

describe('the leader of a two-voter group', () => {
  test('W1 commits alone only after the follower has been unresponsive for an election timeout', () => {
    const cluster = pair();
    cluster.isolate('b');
    cluster.replicate('a', 'x');
    expect(cluster.member('a').commands).toEqual([]);
    cluster.tick(2 * options.electionTicks);
    expect(cluster.member('a').commands).toEqual(['x']);
    expect(cluster.leader).toBe('a');
  });

  test('W1 commits alone immediately when the link to the follower closes', () => {
    const cluster = pair();
    cluster.isolate('b');
    cluster.replicate('a', 'x');
    cluster.member('a').raft.reportUnreachable(node('b'));
    cluster.settle();
    expect(cluster.member('a').commands).toEqual(['x']);
  });

  test('W2 does not commit alone past an unapplied membership change', () => {
    const cluster = ledBy('a', { members: ['a', 'b', 'c'], options, configuration: { voters: ['a', 'b'] } });
    cluster.isolate('b');
    cluster.isolate('c');
    cluster.tick(2 * options.electionTicks);
    const a = cluster.member('a');
    a.slowMachine = true;
    const change = cluster.change('a', 'voter c');
    cluster.propose('a', 'x');
    cluster.tick(2 * options.electionTicks);
    expect(a.status.commit).toBe(change);
    a.apply();
    cluster.tick(2 * options.electionTicks);
    expect(a.commands).toEqual([]);
  });

  test('W2 commits entries past an unapplied change if a quorum of the next configuration has them', () => {
    const cluster = ledBy('a', {
      members: ['a', 'b', 'c'],
      options,
      configuration: { voters: ['a', 'b'], learners: ['c'] },
    });
    cluster.settle();
    cluster.isolate('b');
    cluster.tick(2 * options.electionTicks);
    const a = cluster.member('a');
    a.slowMachine = true;
    const change = cluster.change('a', 'voter c');
    cluster.replicate('a', 'x');
    expect(a.status.commit).toBe(change + 1);
  });

  test('W2 cannot remove or demote itself while the other voter is unreachable', () => {
    const cluster = pair();
    cluster.isolate('b');
    cluster.tick(2 * options.electionTicks);
    expect(() => cluster.change('a', 'remove a')).toThrow('no-voter-left');
    expect(() => cluster.change('a', 'learner a')).toThrow('no-voter-left');
    cluster.heal();
    cluster.tick(2 * options.electionTicks);
    cluster.change('a', 'remove a');
    cluster.tick(2 * options.electionTicks);
    expect([cluster.leader, cluster.shape('b')]).toEqual(['b', 'b']);
  });

  test('W2 commits its own removal only after the other voter has that entry', () => {
    const cluster = pair();
    cluster.isolate('b');
    const change = cluster.change('a', 'remove a');
    cluster.tick(2 * options.electionTicks);
    expect(cluster.member('a').status.commit).toBe(change - 1);
    cluster.member('a').restart();
    cluster.heal();
    cluster.tick(8 * options.electionTicks);
    expect([cluster.leader, cluster.shape('b')]).toEqual(['b', 'b']);
  });

  test('W2 steps down if the other voter is lost before it has stored the demotion of the leader', () => {
    const cluster = pair();
    cluster.isolate('b');
    cluster.change('a', 'learner a');
    cluster.tick(8 * options.electionTicks);
    expect(cluster.member('a').status.role).not.toBe('leader');
    cluster.heal();
    cluster.tick(12 * options.electionTicks);
    expect(cluster.leader).toBe('b');
  });

  test('W1 continues to commit alone after adding a learner', () => {
    const cluster = ledBy('a', { members: ['a', 'b', 'c'], options, configuration: { voters: ['a', 'b'] } });
    cluster.settle();
    cluster.isolate('b');
    cluster.tick(2 * options.electionTicks);
    cluster.change('a', 'learner c');
    cluster.tick(3 * options.electionTicks);
    cluster.replicate('a', 'x');
    expect(cluster.leader).toBe('a');
    expect(cluster.member('c').commands).toEqual(['x']);
  });

  test('W1 stops committing alone as soon as the follower responds again', () => {
    const cluster = pair();
    cluster.isolate('b');
    cluster.tick(2 * options.electionTicks);
    cluster.heal();
    cluster.tick(2);
    cluster.isolate('b');
    cluster.replicate('a', 'x');
    expect(cluster.member('a').commands).toEqual([]);
  });

  test('W1 does not commit alone until both voters have an entry from the current configuration', () => {
    const cluster = ledBy('a', { members: ['a', 'b', 'c'], options });
    cluster.settle();
    cluster.cut('a', 'b');
    cluster.change('a', 'learner c');
    cluster.settle();
    expect(cluster.shape('a')).toBe('a b | c');
    cluster.propose('a', 'x');
    cluster.tick(3 * options.electionTicks, 'a', 'c');
    expect(cluster.member('a').commands).toEqual([]);
    cluster.heal();
    cluster.tick(3 * options.electionTicks);
    expect(cluster.member('a').commands).toEqual(['x']);
  });

  test('W1 commits alone if the newly promoted voter becomes unreachable before it responds', () => {
    const cluster = ledBy('a', { members: ['a', 'b'], options, configuration: { voters: ['a'], learners: ['b'] } });
    cluster.tick(3 * options.electionTicks);
    cluster.cut('a', 'b');
    cluster.member('a').raft.proposeMembership(steps('voter b'));
    cluster.work('a');
    cluster.propose('a', 'x');
    cluster.tick(3 * options.electionTicks);
    expect(cluster.member('a').commands).toEqual(['x']);
  });

  test('W1 commits alone immediately if the second voter disconnected just before its promotion', () => {
    const cluster = ledBy('a', { members: ['a', 'b'], options, configuration: { voters: ['a'], learners: ['b'] } });
    cluster.tick(3);
    const a = cluster.member('a');
    a.slowMachine = true;
    cluster.change('a', 'voter b');
    cluster.work('a');
    cluster.isolate('b');
    a.raft.reportUnreachable(node('b'));
    a.slowMachine = false;
    a.apply();
    cluster.replicate('a', 'x');
    expect(a.commands).toEqual(['x']);
  });

  test('W3 serves reads alone while the follower is unreachable', () => {
    const cluster = pair();
    cluster.isolate('b');
    cluster.tick(2 * options.electionTicks);
    cluster.member('a').raft.readIndex();
    cluster.tick(2);
    expect(cluster.member('a').reads).toHaveLength(1);
  });

  test.each(['silent', 'disconnected'])('W3 serves a read that began before the follower was found %s', (how) => {
    const cluster = pair();
    cluster.isolate('b');
    cluster.read('a');
    cluster.settle();
    expect(cluster.member('a').reads).toEqual([]);
    if (how === 'disconnected') cluster.member('a').raft.reportUnreachable(node('b'));
    cluster.tick(how === 'silent' ? 2 * options.electionTicks + 1 : 1);
    expect(cluster.member('a').reads).toHaveLength(1);
  });

  test('W3 serves no read alone while an unapplied change could let the others elect a leader', () => {
    const cluster = ledBy('a', { members: ['a', 'b', 'c'], options, configuration: { voters: ['a', 'b'] } });
    cluster.isolate('b');
    cluster.tick(2 * options.electionTicks);
    const a = cluster.member('a');
    a.slowMachine = true;
    cluster.change('a', 'voter c');
    cluster.settle();
    cluster.read('a');
    cluster.tick(2);
    cluster.isolate('a');
    a.apply();
    cluster.tick(2);
    expect(a.reads).toEqual([]);
  });

  test('W1 stays leader when the follower reconnects, and replicates the entries that it committed alone', () => {
    const cluster = pair();
    cluster.isolate('b');
    cluster.tick(2 * options.electionTicks);
    cluster.replicate('a', 'x', 'y');
    cluster.heal();
    cluster.tick(2 * options.electionTicks);
    expect(cluster.leader).toBe('a');
    expect(cluster.member('b').commands).toEqual(['x', 'y']);
  });
});

describe('the leader of a two-voter group that restarts after committing alone', () => {
  function alone(): Cluster {
    const cluster = pair();
    cluster.isolate('b');
    cluster.tick(2 * options.electionTicks);
    cluster.replicate('a', 'x');
    return cluster;
  }

  test('W6 re-elects itself without the other voter, and retains all committed entries', () => {
    const cluster = alone();
    cluster.member('a').restart();
    expect(cluster.member('a').raft.electsItself).toBe(true);
    cluster.campaign('a');
    cluster.settle();
    expect(cluster.member('a').status).toMatchObject({ role: 'leader', term: 2 });
    expect(cluster.member('a').commands).toEqual(['x']);
    cluster.replicate('a', 'y');
    expect(cluster.member('a').commands).toEqual(['x', 'y']);
  });

  test('W6 re-elects itself after repeated restarts', () => {
    const cluster = alone();
    for (let i = 0; i < 3; i++) {
      cluster.member('a').restart();
      cluster.campaign('a');
    }
    cluster.settle();
    expect(cluster.member('a').status.role).toBe('leader');
  });

  test('W6 re-elects itself while the demotion of the other voter is not known to be committed', () => {
    const cluster = alone();
    cluster.member('a').slowMachine = true;
    cluster.change('a', 'learner b');
    cluster.work('a');
    cluster.member('a').slowMachine = false;
    cluster.member('a').restart();
    expect(cluster.member('a').raft.configuration.voters).toHaveLength(2);
    cluster.campaign('a');
    cluster.settle();
    expect(cluster.member('a').raft.configuration.voters).toEqual([node('a')]);
  });

  test.each([false, true])(
    'W6 re-elects itself with `leavesVote: false`, even if the follower was connected (earlier restart: %s)',
    (isAgain) => {
      const cluster = pair({ optionsOf: { a: { leavesVote: false } } });
      const a = cluster.member('a');
      cluster.replicate('a', 'x');
      if (isAgain) {
        a.restart();
        cluster.campaign('a');
      }
      expect(a.raft.hasVoteToLeave).toBe(true);
      cluster.propose('a', 'y');
      cluster.work('a');
      a.restart();
      cluster.isolate('b');
      cluster.campaign('a');
      expect(a.commands).toEqual(['x', 'y']);
      cluster.heal();
      cluster.tick(2 * options.electionTicks);
      expect(cluster.member('b').commands).toEqual(['x', 'y']);

      a.raft.transferLeadership(node('b'));
      cluster.settle();
      expect(cluster.leader).toBe('b');
      cluster.isolate('b');
      a.restart();
      expect(a.raft.electsItself).toBe(false);
    },
  );

  test('W6 keeps the right to lead alone when the other voter has campaigned in a higher term', () => {
    const cluster = pair({ optionsOf: { a: { leavesVote: false } } });
    const a = cluster.member('a');
    cluster.replicate('a', 'x');
    cluster.isolate('b');
    const { term, lastIndex, lastTerm } = a.raft;
    const request = { kind: 'RequestVote', from: node('a'), to: node('b'), transfer: true, roundTrip: 0 } as const;
    cluster.member('b').raft.step({ ...request, term: term + 5, lastIndex, lastTerm });
    cluster.work('b');
    cluster.settle();
    cluster.heal();
    cluster.tick(1);
    expect(a.raft.term).toBeGreaterThan(term + 5);
    cluster.isolate('b');
    a.restart();
    cluster.campaign('a');
    cluster.replicate('a', 'y');
    cluster.tick(2 * options.electionTicks);
    expect(a.commands).toEqual(['x', 'y']);
  });

  test('W6 campaigns at its first tick after a restart, if it leaves no vote', () => {
    const cluster = pair({ optionsOf: { a: { leavesVote: false } } });
    cluster.replicate('a', 'x');
    cluster.isolate('b');
    cluster.member('a').restart();
    cluster.tick(1);
    expect(cluster.member('a').status.role).toBe('leader');
  });

  test('W6 cannot re-elect itself if the other voter responded before the restart', () => {
    const cluster = alone();
    cluster.heal();
    cluster.tick(2 * options.electionTicks);
    cluster.isolate('b');
    cluster.member('a').restart();
    expect(cluster.member('a').raft.electsItself).toBe(false);
  });

  test('W6 cannot re-elect itself if a change in its log lets the others elect a leader without it', () => {
    const cluster = ledBy('a', { members: ['a', 'b', 'c'], options, configuration: { voters: ['a', 'b'] } });
    cluster.settle();
    cluster.isolate('b');
    cluster.isolate('c');
    cluster.tick(2 * options.electionTicks);
    cluster.member('a').slowMachine = true;
    cluster.change('a', 'voter c');
    cluster.work('a');
    cluster.member('a').restart();
    expect(cluster.member('a').raft.electsItself).toBe(false);
  });

  test('W6 cannot re-elect itself after voting for the other voter', () => {
    const cluster = alone();
    cluster.member('a').restart();
    cluster.heal();
    const { lastIndex, lastTerm } = cluster.member('a').raft;
    const vote = {
      kind: 'RequestVote',
      from: node('b'),
      to: node('a'),
      lastIndex,
      lastTerm,
      transfer: false,
      roundTrip: 0,
    } as const;
    cluster.deliver({ ...vote, term: 2 });
    cluster.work('a');
    cluster.member('a').restart();
    expect(cluster.member('a').raft.electsItself).toBe(false);
  });
});

describe('the follower of a two-voter group', () => {
  test('W1 is not elected while the leader is unreachable', () => {
    const cluster = pair();
    cluster.isolate('a');
    cluster.tick(10 * options.electionTicks);
    expect(cluster.member('b').status.role).not.toBe('leader');
  });

  test('W4 takes over immediately when the leader shuts down gracefully, and commits alone', () => {
    const cluster = pair();
    cluster.replicate('a', 'x');
    leave(cluster, 'a');
    cluster.settle();
    expect(cluster.member('b').status).toMatchObject({ role: 'leader', term: 2 });
    cluster.replicate('b', 'y');
    expect(cluster.member('b').commands).toEqual(['x', 'y']);
  });

  test('W4 takes over by a requested transfer, even if the leader shuts down before any response', () => {
    const cluster = pair();
    cluster.replicate('a', 'x');
    const { raft } = cluster.member('a');
    raft.transferLeadership(node('b'), true);
    cluster.work('a');
    // While the message is delayed, the old leader accepts no proposal that its successor would lack.
    const words = cluster.take(isTimeoutNow);
    raft.reportUnreachable(node('b'));
    cluster.tick(5 * options.electionTicks, 'a');
    expect(raft.propose(new Uint8Array(1)).accepted).toBe(false);
    leave(cluster, 'a');
    cluster.take();
    cluster.deliver(...words);
    cluster.settle();
    cluster.replicate('b', 'y');
    expect(cluster.member('b').commands).toEqual(['x', 'y']);
  });

  test.each([
    ['that it has not requested', false, true],
    ['from a server', true, false],
  ])('W4 gets no vote in advance in a transfer %s, so the leader continues if it fails', (_, isWanted, leavesVote) => {
    const cluster = pair({ optionsOf: { a: { leavesVote } } });
    cluster.member('a').raft.transferLeadership(node('b'), isWanted);
    cluster.work('a');
    expect(cluster.take(isTimeoutNow)).toMatchObject([{ vote: null }]);
    cluster.isolate('b');
    cluster.tick(3 * options.electionTicks);
    cluster.replicate('a', 'x');
    expect(cluster.member('a').commands).toEqual(['x']);
  });

  test('W5 takes over only after the leader has durably given up its right to re-elect itself', () => {
    const cluster = pair();
    cluster.isolate('b');
    cluster.tick(2 * options.electionTicks);
    cluster.heal();
    const a = cluster.member('a');
    a.slowDisk = true;
    cluster.tick(3);
    a.raft.transferLeadership(node('b'), true);
    cluster.settle();
    expect(cluster.leader).toBe('a');
    a.slowDisk = false;
    a.flushAll();
    cluster.tick(1);
    expect(cluster.leader).toBe('b');
  });

  test('W4 takes over when the leader shuts down right after promoting it, before any acknowledgement', () => {
    const cluster = ledBy('a', { members: ['a', 'b'], options, configuration: { voters: ['a'], learners: ['b'] } });
    cluster.propose('a', 'x');
    cluster.tick(3);
    cluster.change('a', 'voter b');
    cluster.work('a');
    leave(cluster, 'a');
    // The TimeoutNow message is small, and overtakes the entries.
    cluster.deliver(...cluster.take(isTimeoutNow));
    expect(cluster.member('b').status.role).toBe('follower');
    cluster.settle();
    expect(cluster.member('b').status).toMatchObject({ role: 'leader', term: 2 });
    expect(cluster.member('b').commands).toEqual(['x']);

    // The store of `a` records two voters, so `a` does not elect itself after a restart.
    cluster.isolate('a');
    cluster.member('a').restart();
    cluster.work('a');
    expect(cluster.member('a').raft.electsItself).toBe(false);
  });

  test('W8 does not take over from a leader whose store still records it as the sole voter', () => {
    const cluster = ledBy('a', { members: ['a', 'b'], options, configuration: { voters: ['a'], learners: ['b'] } });
    const a = cluster.member('a');
    cluster.tick(3);
    // A delayed vote request deposes `a` before its next write, so the promotion is stored without its commit index.
    const promotion = cluster.change('a', 'voter b');
    a.raft.step(sent('b>a', 'RequestVote', 2, { transfer: true }));
    cluster.work('a');
    // `a` is elected again. Its first entry becomes durable and commits the promotion, but that write stays in flight.
    a.slowDisk = true;
    a.raft.campaign();
    cluster.work('a');
    while (a.raft.configuration.version < promotion) {
      a.flush();
      cluster.work('a');
    }
    cluster.tick(3);
    expect(cluster.member('b').status.commit).toBe(a.status.commit);
    expect(a.disk.state.hardState.commit).toBeLessThan(promotion);

    leave(cluster, 'a');
    cluster.settle();
    cluster.isolate('a');
    a.restart();
    a.slowDisk = false;
    cluster.tick(5 * options.electionTicks);
    expect(a.status.role).toBe('leader');
    expect(cluster.member('b').status.role).not.toBe('leader');
  });

  test('W4 takes over when the leader shuts down while the snapshot with its promotion is being applied', () => {
    const cluster = ledBy('a', {
      members: ['a', 'b'],
      options: { ...options, trailingEntries: 0 },
      configuration: { voters: ['a'], learners: ['b'] },
    });
    const b = cluster.member('b');
    cluster.isolate('b');
    cluster.replicate('a', 'x');
    cluster.change('a', 'voter b');
    cluster.work('a');
    cluster.compact('a');
    cluster.heal();
    b.slowMachine = true;
    cluster.tick(3);
    expect(b.raft.snapshotPoint()).toBeNull();
    leave(cluster, 'a');
    cluster.settle();
    expect(b.status.role).toBe('follower');
    b.apply();
    cluster.work('b');
    expect(b.status.role).toBe('leader');
    expect(b.commands).toEqual(['x']);
  });

  test.each(['learner c', 'voter c'])(
    'W4 takes over when the leader shuts down during a membership change: %s',
    (change) => {
      const learners = change === 'voter c' ? ['c'] : [];
      const cluster = ledBy('a', {
        members: ['a', 'b', 'c'],
        options,
        configuration: { voters: ['a', 'b'], learners },
      });
      cluster.settle();
      cluster.change('a', change);
      cluster.work('a');
      // The followers have the change, but the leader shuts down before it receives their acknowledgements.
      cluster.deliver(...cluster.take(({ kind }) => kind === 'AppendEntries'));
      cluster.take(({ kind }) => kind === 'AppendEntriesResponse');
      leave(cluster, 'a');
      cluster.settle();
      cluster.isolate('a');
      cluster.tick(options.electionTicks);
      cluster.replicate('b', 'x');
      expect(cluster.member('b').commands).toEqual(['x']);
      expect(cluster.member('c').commands).toEqual(['x']);
    },
  );

  test('W4 stays leader after taking over when the old leader restarts with no record of its vote', () => {
    const cluster = pair();
    leave(cluster, 'a');
    cluster.settle();
    cluster.replicate('b', 'x');
    cluster.member('a').restart();
    cluster.tick(5 * options.electionTicks);
    expect(cluster.leader).toBe('b');
    expect(cluster.member('a').commands).toEqual(['x']);
  });

  test.each([false, true])(
    'W4 does not take over from a departing leader whose committed entries it lacks (leader restarted: %s)',
    (isNew) => {
      const cluster = pair();
      cluster.isolate('b');
      cluster.tick(2 * options.electionTicks);
      cluster.replicate('a', 'x');
      cluster.heal();
      if (isNew) {
        // `a` is re-elected, and gets a response from `b` before it knows that the entry is committed.
        const a = cluster.member('a');
        a.restart();
        a.slowDisk = true;
        a.raft.campaign();
        cluster.work('a');
        a.flush();
        a.raft.tick();
        cluster.work('a');
        cluster.deliver(...cluster.take(ofKind('Heartbeat')));
        cluster.deliver(...cluster.take(ofKind('HeartbeatResponse')));
        cluster.take();
        while (a.disk.tasks.length > 0) {
          a.flushAll();
          cluster.work('a');
        }
        cluster.take();
        expect(a.status).toMatchObject({ role: 'leader', term: 2, commit: 1 });
      }
      leave(cluster, 'a');
      cluster.settle();
      cluster.tick(5 * options.electionTicks);
      expect(cluster.member('b').status.role).not.toBe('leader');
    },
  );

  test.each([false, true])(
    'W5 gets no vote from a departing leader whose store allows it to re-elect itself (write pending: %s)',
    (will) => {
      const cluster = pair();
      const a = cluster.member('a');
      a.slowDisk = will;
      cluster.isolate('b');
      cluster.tick(2 * options.electionTicks);
      cluster.heal();
      a.slowDisk = true;
      cluster.tick(3);
      leave(cluster, 'a');
      expect(cluster.take(isTimeoutNow)).toMatchObject([{ vote: null }]);
    },
  );

  test('W5 counts the vote of a departing leader only in the next term', () => {
    const cluster = pair();
    leave(cluster, 'a');
    const [message] = cluster.take(isTimeoutNow);
    if (message === undefined) throw new Error('the leader has left without a word');
    cluster.member('a').restart();
    cluster.campaign('b');
    cluster.settle();
    const { term } = cluster.member('b').status;
    cluster.member('a').restart();
    cluster.member('b').restart();
    cluster.member('b').raft.step(message);
    cluster.settle();
    expect(cluster.member('b').status).toMatchObject({ role: 'follower', term });
  });
});

test('W4 after `leave`, a replica ignores messages, produces no output and rejects proposals', () => {
  const cluster = pair();
  leave(cluster, 'b');
  cluster.replicate('a', 'x');
  cluster.tick(3);
  expect(cluster.member('b').raft.hasReady()).toBe(false);
  expect(cluster.member('b').log).toBe('1:');
  expect(cluster.member('b').raft.propose(new Uint8Array(1)).accepted).toBe(false);
});

test.each(['before', 'after'])(
  'W8 a deposed sole voter reports no durable commit index that a write undoes, if it calls ready %s its disk responds',
  (when) => {
    const cluster = ledBy('a', { members: ['a', 'b'], options, configuration: { voters: ['a'], learners: ['b'] } });
    const a = cluster.member('a');
    a.slowDisk = true;
    a.raft.propose(bytes('x'));
    cluster.work('a');
    a.raft.step(sent('b>a', 'RequestVote', 2, { transfer: true }));
    if (when === 'before') cluster.work('a');
    a.flushOne();
    const reported = a.raft.durableCommit;
    cluster.work('a');
    a.flush();
    expect(a.disk.state.hardState.commit).toBeGreaterThanOrEqual(reported);
  },
);
