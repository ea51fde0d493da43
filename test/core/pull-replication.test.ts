/** Pulling committed entries from a replica other than the leader: rules F1 to F6. */
import { describe, expect, test } from 'vitest';
import { InvariantViolation } from '../../src/core/invariant-violation.ts';
import { raftOptions } from '../../src/core/options.ts';
import type { CommittedEntries } from '../../src/core/types.ts';
import { Cluster, entries, ledBy, node, ofKind } from './cluster.ts';

/** Creates a cluster in which `a` is the leader and `c` has had no link to `a` for 30 ticks. */
function partlyLinked(init: ConstructorParameters<typeof Cluster>[0] = {}): Cluster {
  const cluster = ledBy('a', init);
  cluster.cut('a', 'c');
  cluster.tick(30);
  return cluster;
}

function fetch(cluster: Cluster, name: string, source: string): void {
  cluster.member(name).raft.fetchFrom(node(source));
  cluster.settle();
}

/** Builds a message in which `b` reports the entries of `story`, after `prevIndex`, as committed. */
function facts(term: number, prevIndex: number, prevTerm: number, story: string): CommittedEntries {
  const following = entries(story, prevIndex + 1);
  return {
    kind: 'CommittedEntries',
    question: 1,
    from: node('b'),
    to: node('a'),
    term,
    prevIndex,
    prevTerm,
    entries: following,
    contact: null,
  };
}

describe('a replica without a link to the leader', () => {
  test('F1 pulls entries from a reachable member as soon as that member knows that they are committed', () => {
    const cluster = partlyLinked();
    cluster.replicate('a', 'x', 'y');
    expect(cluster.member('c').commands).toEqual([]);
    fetch(cluster, 'c', 'b');
    expect(cluster.member('c').commands).toEqual(['x', 'y']);
    cluster.replicate('a', 'z');
    expect(cluster.member('c').commands).toEqual(['x', 'y', 'z']);
  });

  test('F1 sends no extra fetch request when a response is duplicated', () => {
    const cluster = partlyLinked();
    fetch(cluster, 'c', 'b');
    const questions = (): number => cluster.trace.filter(({ name }) => name === 'SendFetch').length;
    const before = questions();
    const [answer] = cluster.trace.flatMap((event) =>
      event.name === 'ReceiveCommittedEntries' ? [event.message] : [],
    );
    if (answer === undefined) throw new Error('there was no answer');
    cluster.deliver(answer);
    cluster.settle();
    expect(questions()).toBe(before);
  });

  test('F1 truncates conflicting uncommitted entries, and ignores entries that do not connect to its log', () => {
    const cluster = new Cluster({ disks: { a: { log: '1: 1:x 1:y', term: 1, commit: 1 } } });
    const { raft } = cluster.member('a');
    // A response to a request from before a restart, when the replica had a higher commit index.
    raft.step(facts(2, 3, 2, '2:late'));
    expect(cluster.picture().a).toBe('follower of 2, commit 1, log 1: 1:x 1:y');
    raft.step(facts(2, 1, 1, '2:z'));
    expect(cluster.picture().a).toBe('follower of 2, commit 2, log 1: 2:z');
  });

  test('F1 R3 throws an invariant violation if pulled entries conflict with its committed entries', () => {
    const cluster = new Cluster({ disks: { a: { log: '1: 1:x', term: 1, commit: 2 } } });
    expect(() => cluster.member('a').raft.step(facts(2, 1, 1, '2:z'))).toThrow(InvariantViolation);
    const other = new Cluster({ disks: { a: { log: '1: 1:x', term: 1, commit: 2 } } });
    expect(() => other.member('a').raft.step(facts(2, 2, 2, '2:z'))).toThrow(InvariantViolation);
  });

  test('F1 R3 detects the conflict also if its source has committed less than itself', () => {
    const disks = { a: { log: '1: 1:x 1:y', term: 1, commit: 3 } };
    expect(() => new Cluster({ disks }).member('a').raft.step(facts(2, 2, 2, ''))).toThrow(InvariantViolation);
    expect(() => new Cluster({ disks }).member('a').raft.step(facts(2, 2, 1, ''))).not.toThrow();
  });

  test('F2 adopts the term of its source, and persists the entries in one batch with the commit index', () => {
    const cluster = new Cluster({ disks: { a: { log: '1:', term: 1, vote: node('a') } } });
    const { raft } = cluster.member('a');
    raft.step(facts(4, 1, 1, '1:x 3:y'));
    expect(raft.ready()?.write).toMatchObject({
      hardState: { term: 4, vote: null, commit: 3 },
      entries: [{ index: 2 }, { index: 3 }],
    });
  });

  test('F2 gives up its candidacy when it learns of a change of membership', () => {
    const cluster = partlyLinked();
    cluster.change('a', 'learner d');
    cluster.settle();
    const c = cluster.member('c');
    c.raft.fetchFrom(node('b'));
    cluster.work('c');
    cluster.deliver(...cluster.take(ofKind('Fetch')));
    const answers = cluster.take(ofKind('CommittedEntries'));
    c.slowMachine = true;
    c.raft.campaign();
    expect(c.status.role).toBe('pre-candidate');
    cluster.deliver(...answers);
    expect(c.status).toMatchObject({ role: 'follower', commit: 2 });
  });

  test('F3 sends no acknowledgements while it pulls entries, and still campaigns on election timeout', () => {
    const cluster = partlyLinked();
    const before = cluster.member('a').raft.progressOf(node('c'))?.match;
    fetch(cluster, 'c', 'b');
    cluster.trace.length = 0;
    for (let i = 0; i < 30; i++) {
      cluster.propose('a', String(i));
      cluster.tick(1);
    }
    expect(cluster.member('c').commands).toHaveLength(30);
    expect(cluster.member('a').raft.progressOf(node('c'))?.match).toBe(before);
    const done = cluster.trace.filter((event) => event.node === node('c')).map(({ name }) => name);
    expect(done).toContain('BecomePreCandidate');
    expect(done).not.toContain('SendAppendEntriesResponse');
    // Neither the fetch requests nor the campaigns of `c` have disrupted the leader.
    expect(cluster.member('a').status).toMatchObject({ role: 'leader', term: 1 });
  });

  test('F5 Q6 forwards reads through its source', () => {
    const cluster = partlyLinked();
    expect(cluster.member('c').raft.readIndex()).toMatchObject({ accepted: false, reason: 'no-leader' });
    fetch(cluster, 'c', 'b');
    expect(cluster.member('c').raft).toMatchObject({ upstream: 'b', contact: { leader: 'a', hops: 2 } });
    cluster.propose('a', 'x');
    const context = cluster.read('c');
    cluster.settle();
    expect(cluster.member('c').reads).toMatchObject([{ context, index: 2 }]);
  });

  test('F5 drops a source whose only path to the leader is through the replica itself', () => {
    const cluster = partlyLinked({ configuration: { voters: ['a'], learners: ['b', 'c'] } });
    fetch(cluster, 'c', 'b');
    cluster.cut('a', 'b');
    cluster.member('b').raft.forgetLeader();
    expect(cluster.member('b').raft.leader).toBeNull();
    // `c` still believes that it reaches `a` through `b`.
    expect(cluster.member('c').raft.upstream).toBe('b');
    fetch(cluster, 'b', 'c');
    expect(cluster.member('b').raft).toMatchObject({ source: null, upstream: null });
  });

  test('F5 stops pulling when it has direct leader contact again', () => {
    const cluster = partlyLinked();
    fetch(cluster, 'c', 'b');
    cluster.heal();
    cluster.tick(2);
    expect(cluster.member('c').raft).toMatchObject({ source: null, upstream: 'a' });
  });

  test('F5 drops a source that reports no recent leader contact', () => {
    const cluster = partlyLinked();
    fetch(cluster, 'c', 'b');
    cluster.isolate('b');
    cluster.tick(50, 'c');
    expect(cluster.member('c').raft.source).toBeNull();
  });
});

describe('a replica that others pull from', () => {
  test('F5 when full, redirects new subscribers to a subscriber with capacity, or accepts them if there is none', () => {
    const cluster = ledBy('a', {
      members: ['a'],
      options: { maxSubscribers: 1 },
      optionsOf: { e: { maxSubscribers: 0 } },
    });
    cluster.propose('a', 'x');
    for (const name of ['d', 'e', 'f']) cluster.join(name);
    fetch(cluster, 'd', 'a');
    // `e` sends its first request while `d` has no subscriber of its own.
    fetch(cluster, 'e', 'a');
    expect(cluster.member('e').raft).toMatchObject({ source: null, suggestedSource: 'd' });
    fetch(cluster, 'e', 'd');
    // Now `d` is full, and `e` accepts no subscribers.
    fetch(cluster, 'f', 'd');
    expect([...cluster.member('d').status.subscribers.keys()]).toEqual(['e', 'f']);
    for (const name of ['d', 'e', 'f']) expect(cluster.member(name).commands).toEqual(['x']);
  });

  test('F5 reports the free capacity of its subtree, capped so that it fits in a message', () => {
    const { raft } = new Cluster().member('a');
    const ask = (from: string, room: number): void => {
      const question = { kind: 'Fetch', term: 0, commit: 0, held: null, insists: true, question: 1 } as const;
      raft.step({ ...question, from: node(from), to: node('a'), room });
    };
    const roomToldTo = (source: string): number | undefined => {
      raft.fetchFrom(node(source));
      const messages = raft.ready()?.messages ?? [];
      return messages.find((message) => message.kind === 'Fetch')?.room;
    };
    const { maxSubscribers } = raftOptions({});
    ask('b', 7);
    expect(roomToldTo('c')).toBe(maxSubscribers - 1 + 7);
    // The capacity that the source itself reported is not counted again.
    expect(roomToldTo('b')).toBe(maxSubscribers - 1);
    ask('d', Number.MAX_SAFE_INTEGER);
    ask('e', Number.MAX_SAFE_INTEGER);
    expect(roomToldTo('c')).toBe(1_000_000);
  });

  test('F6 compacts its log regardless of its subscribers, and sends a snapshot to those that lag', () => {
    const cluster = ledBy('a', { members: ['a'], options: { trailingEntries: 0, snapshotPartBytes: 20 } });
    cluster.join('d');
    fetch(cluster, 'd', 'a');
    cluster.cut('a', 'd');
    cluster.replicate('a', 'x', 'y');
    cluster.compact('a');
    expect(cluster.member('a').status.startIndex).toBe(3);
    cluster.heal();
    cluster.tick(25);
    expect(cluster.member('d').commands).toEqual(['x', 'y']);
    expect(cluster.member('d').status.startIndex).toBe(3);
    cluster.replicate('a', 'z');
    expect(cluster.member('d').commands).toEqual(['x', 'y', 'z']);
  });
});

describe('a leader that receives `CommittedEntries`', () => {
  /** Creates a cluster in which `a` is the leader of term 2, with an entry of term 1 that it cannot commit yet. */
  function leading(): Cluster {
    const cluster = new Cluster({ disks: { a: { log: '1:x', term: 1 }, b: { log: '1:x', term: 1 } } });
    cluster.member('a').raft.campaign();
    cluster.work('a');
    for (const kind of ['RequestPreVote', 'RequestPreVoteResponse', 'RequestVote', 'RequestVoteResponse'] as const) {
      cluster.deliver(...cluster.take(ofKind(kind)));
    }
    expect(cluster.picture().a).toBe('leader of 2, commit 0, log 1:x 2:');
    return cluster;
  }

  test('F2 R8 raises its commit index, and changes nothing else', () => {
    const cluster = leading();
    cluster.deliver(facts(1, 0, 0, '1:x'));
    expect(cluster.picture().a).toBe('leader of 2, commit 1, log 1:x 2:');
  });

  test('F2 R8 steps down if the sender has a higher term, even though the entries are from an older term', () => {
    const committed = facts(3, 0, 0, '1:x 1:y');
    const cluster = leading();
    cluster.deliver(committed);
    expect(cluster.picture().a).toBe('follower of 3, commit 2, log 1:x 1:y');
    expect(() => leading().deliver({ ...committed, term: 1 })).toThrow(InvariantViolation);
  });
});
