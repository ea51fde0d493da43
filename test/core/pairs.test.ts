/** Groups of two voters: an election takes both, and a leader whose other voter is silent decides alone (W1 to W5). */
import { describe, expect, test } from 'vitest';
import type { Message } from '../../src/core/types.ts';
import { type Cluster, type ClusterInit, ledBy, node, ofKind, steps } from './cluster.ts';

const options = { heartbeatTicks: 1, electionTicks: 10 };

/** Two voters, led by a. */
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

describe('a leader of two', () => {
  test('W1 commits alone once the other has been silent for an election timeout, and not before', () => {
    const cluster = pair();
    cluster.isolate('b');
    cluster.replicate('a', 'x');
    expect(cluster.member('a').commands).toEqual([]);
    cluster.tick(2 * options.electionTicks);
    expect(cluster.member('a').commands).toEqual(['x']);
    expect(cluster.leader).toBe('a');
  });

  test('W1 commits alone at once when the link to the other closes', () => {
    const cluster = pair();
    cluster.isolate('b');
    cluster.replicate('a', 'x');
    cluster.member('a').raft.reportUnreachable(node('b'));
    cluster.settle();
    expect(cluster.member('a').commands).toEqual(['x']);
  });

  test('W2 commits nothing alone behind a change that is not applied', () => {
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

  test('W2 commits alone what a quorum of the next configuration holds, before that is in force', () => {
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

  test('W2 keeps its vote while the other, which would be left, is silent', () => {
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

  test('W2 gives up its vote only when the other holds that change, also if that falls silent just then', () => {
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

  test('W1 goes on alone when it takes in a learner', () => {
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

  test('W1 needs the other again as soon as that answers', () => {
    const cluster = pair();
    cluster.isolate('b');
    cluster.tick(2 * options.electionTicks);
    cluster.heal();
    cluster.tick(2);
    cluster.isolate('b');
    cluster.replicate('a', 'x');
    expect(cluster.member('a').commands).toEqual([]);
  });

  test('W1 does not commit alone before both have an entry from under this configuration', () => {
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

  test('W1 decides alone when its second voter vanishes before it has answered', () => {
    const cluster = ledBy('a', { members: ['a', 'b'], options, configuration: { voters: ['a'], learners: ['b'] } });
    cluster.tick(3 * options.electionTicks);
    cluster.cut('a', 'b');
    cluster.member('a').raft.proposeMembership(steps('voter b'));
    cluster.work('a');
    cluster.propose('a', 'x');
    cluster.tick(3 * options.electionTicks);
    expect(cluster.member('a').commands).toEqual(['x']);
  });

  test('W1 decides alone at once when its second voter has left just before it got the vote', () => {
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

  test('W3 answers reads alone while the other is silent', () => {
    const cluster = pair();
    cluster.isolate('b');
    cluster.tick(2 * options.electionTicks);
    cluster.member('a').raft.readIndex();
    cluster.tick(2);
    expect(cluster.member('a').reads).toHaveLength(1);
  });

  test('W3 answers no read alone while others may have elected another by a change that it has not applied', () => {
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

  test('W1 stays where it is when the other comes back, which takes over all that was committed meanwhile', () => {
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

describe('a leader of two that decides alone, and is restarted', () => {
  function alone(): Cluster {
    const cluster = pair();
    cluster.isolate('b');
    cluster.tick(2 * options.electionTicks);
    cluster.replicate('a', 'x');
    return cluster;
  }

  test('W6 leads again without the other, with all that it has committed', () => {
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

  test('W6 does so as often as it is restarted, also as a candidate', () => {
    const cluster = alone();
    for (let i = 0; i < 3; i++) {
      cluster.member('a').restart();
      cluster.campaign('a');
    }
    cluster.settle();
    expect(cluster.member('a').status.role).toBe('leader');
  });

  test('W6 does so while the change that takes the vote of the other is not known as committed', () => {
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

  test.each([false, true])('W6 does so beside the other, if it leaves no vote: restarted before: %s', (isAgain) => {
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
  });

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

  test('W6 needs the other when that has answered before', () => {
    const cluster = alone();
    cluster.heal();
    cluster.tick(2 * options.electionTicks);
    cluster.isolate('b');
    cluster.member('a').restart();
    expect(cluster.member('a').raft.electsItself).toBe(false);
  });

  test('W6 needs the other when a change in its log lets others elect without it', () => {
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

  test('W6 ends with a vote for the other', () => {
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

describe('the follower of two', () => {
  test('W1 is not elected without the other', () => {
    const cluster = pair();
    cluster.isolate('a');
    cluster.tick(10 * options.electionTicks);
    expect(cluster.member('b').status.role).not.toBe('leader');
  });

  test('W4 leads at once when the leader leaves, and commits alone', () => {
    const cluster = pair();
    cluster.replicate('a', 'x');
    leave(cluster, 'a');
    cluster.settle();
    expect(cluster.member('b').status).toMatchObject({ role: 'leader', term: 2 });
    cluster.replicate('b', 'y');
    expect(cluster.member('b').commands).toEqual(['x', 'y']);
  });

  test('W4 leads at once when it wants to, also if the leader leaves before it has heard a word', () => {
    const cluster = pair();
    cluster.replicate('a', 'x');
    const { raft } = cluster.member('a');
    raft.transferLeadership(node('b'), true);
    cluster.work('a');
    // The message is slow: meanwhile the first decides nothing that the other would lack.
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

  test('W5 leads once the store of the leader says no more that it may lead alone', () => {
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

  test('W4 leads when the leader leaves right after it gave the vote, before anything was answered', () => {
    const cluster = ledBy('a', { members: ['a', 'b'], options, configuration: { voters: ['a'], learners: ['b'] } });
    cluster.propose('a', 'x');
    cluster.tick(3);
    cluster.change('a', 'voter b');
    cluster.work('a');
    leave(cluster, 'a');
    // The request to take over is short, and overtakes the entries.
    cluster.deliver(...cluster.take(isTimeoutNow));
    expect(cluster.member('b').status.role).toBe('follower');
    cluster.settle();
    expect(cluster.member('b').status).toMatchObject({ role: 'leader', term: 2 });
    expect(cluster.member('b').commands).toEqual(['x']);

    // The store of the first knows that there are two, so it does not lead alone when it returns.
    cluster.isolate('a');
    cluster.member('a').restart();
    cluster.work('a');
    expect(cluster.member('a').raft.electsItself).toBe(false);
  });

  test('W4 leads when the leader leaves while a snapshot with the vote is applied', () => {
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

  test.each(['learner c', 'voter c'])('W4 goes on when the leader leaves amid a change: %s', (change) => {
    const learners = change === 'voter c' ? ['c'] : [];
    const cluster = ledBy('a', { members: ['a', 'b', 'c'], options, configuration: { voters: ['a', 'b'], learners } });
    cluster.settle();
    cluster.change('a', change);
    cluster.work('a');
    // The others have the change, and the leader goes before it hears so.
    cluster.deliver(...cluster.take(({ kind }) => kind === 'AppendEntries'));
    cluster.take(({ kind }) => kind === 'AppendEntriesResponse');
    leave(cluster, 'a');
    cluster.settle();
    cluster.isolate('a');
    cluster.tick(options.electionTicks);
    cluster.replicate('b', 'x');
    expect(cluster.member('b').commands).toEqual(['x']);
    expect(cluster.member('c').commands).toEqual(['x']);
  });

  test('W4 keeps leading when the other returns, which has forgotten its vote', () => {
    const cluster = pair();
    leave(cluster, 'a');
    cluster.settle();
    cluster.replicate('b', 'x');
    cluster.member('a').restart();
    cluster.tick(5 * options.electionTicks);
    expect(cluster.leader).toBe('b');
    expect(cluster.member('a').commands).toEqual(['x']);
  });

  test.each([false, true])('W4 does not lead by the vote of one that had committed more: restarted %s', (isNew) => {
    const cluster = pair();
    cluster.isolate('b');
    cluster.tick(2 * options.electionTicks);
    cluster.replicate('a', 'x');
    cluster.heal();
    if (isNew) {
      // It leads again, and hears of the other before it knows that the entry is committed.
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
  });

  test.each([false, true])(
    'W5 gets no vote of a leader whose store says that it may lead alone, or will: %s',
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

  test('W5 counts the vote in the next term only', () => {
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

test('W4 a run that has left says nothing, whatever it is told', () => {
  const cluster = pair();
  leave(cluster, 'b');
  cluster.replicate('a', 'x');
  cluster.tick(3);
  expect(cluster.member('b').raft.hasReady()).toBe(false);
  expect(cluster.member('b').log).toBe('1:');
  expect(cluster.member('b').raft.propose(new Uint8Array(1)).accepted).toBe(false);
});
