/** Log replication and commitment: Raft paper, sections 5.3 and 5.4. */
import { describe, expect, test } from 'vitest';
import { seededRandom } from '../../src/core/random.ts';
import type { ConflictHint, Entry, Index, Message, Term } from '../../src/core/types.ts';
import { bytes, Cluster, entries, ledBy, node, ofKind, sent } from './cluster.ts';

const to = (name: string) => (message: Message) => message.to === node(name);

/** Builds an AppendEntries message from `a` to `b`. */
const append = (term: Term, prevIndex: Index, prevTerm: Term, log: readonly Entry[], commit: Index): Message =>
  sent('a>b', 'AppendEntries', term, { prevIndex, prevTerm, entries: log, commit });

const response = (from: string, term: Term, index: Index, conflict: ConflictHint | null = null): Message =>
  sent(`${from}>a`, 'AppendEntriesResponse', term, { index, conflict });

describe('a command', () => {
  test('is applied by every member, in the order of the log', () => {
    const cluster = ledBy('a');
    cluster.propose('a', 'x', 'y');
    cluster.replicate('a', 'z');

    for (const member of cluster.members.values()) expect(member.commands).toEqual(['x', 'y', 'z']);
  });

  test('is rejected by a follower', () => {
    const cluster = ledBy('a');
    expect(cluster.member('b').raft.propose([bytes('x')])).toEqual({ accepted: false, reason: 'not-leader' });
  });

  test('commits with a majority and not without one', () => {
    const cluster = ledBy('a', { members: ['a', 'b', 'c', 'd', 'e'] });
    for (const name of ['c', 'd', 'e']) cluster.isolate(name);
    cluster.propose('a', 'x');
    cluster.tick(3);
    expect(cluster.member('a').commands).toEqual([]);

    cluster.heal();
    cluster.tick(3);
    expect(cluster.member('e').commands).toEqual(['x']);
  });

  test('R9 commits with three of four voters, but not with two', () => {
    const cluster = ledBy('a', { members: ['a', 'b', 'c', 'd'], options: { checkQuorum: false } });
    cluster.isolate('c');
    cluster.isolate('d');
    cluster.propose('a', 'x');
    cluster.tick(3);
    expect(cluster.member('a').commands).toEqual([]);
    cluster.heal();
    cluster.isolate('d');
    cluster.tick(3);
    expect(cluster.member('a').commands).toEqual(['x']);
  });

  test('R9 R22 commits once a majority has it, in any order of acknowledgements (openraft#1802)', () => {
    const members = ['a', 'b', 'c', 'd', 'e'];
    for (let seed = 1; seed <= 50; seed++) {
      const random = seededRandom(seed);
      const cluster = ledBy('a', { members });
      const { raft } = cluster.member('a');
      cluster.propose('a', ...Array.from({ length: 9 }, (_, i) => String(i)));
      cluster.work('a');
      const holds: Record<string, number> = { a: 10, b: 1, c: 1, d: 1, e: 1 };
      for (let i = 0; i < 30; i++) {
        const name = members[1 + random.below(4)] ?? 'b';
        const index = 1 + random.below(10);
        holds[name] = Math.max(holds[name] ?? 0, index);
        raft.step(response(name, 1, index));
        const third = Object.values(holds).sort((one, other) => other - one)[2];
        expect(raft.commit).toBe(third);
      }
    }
  });

  test('is batched with all other commands proposed since the last `Ready`', () => {
    const cluster = ledBy('a');
    for (let i = 0; i < 64; i++) cluster.propose('a', `command ${i}`);
    cluster.work('a');

    const appends = cluster.take(ofKind('AppendEntries'));
    expect(appends).toHaveLength(2);
    for (const message of appends) expect(message).toMatchObject({ entries: { length: 64 } });
  });
});

describe('a follower', () => {
  test('R1 rejects an append whose previous entry is not in its log', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x 1:y', term: 1 } } });
    cluster.deliver(append(2, 3, 1, entries('2:z', 4), 0));
    cluster.deliver(append(2, 2, 2, entries('2:z', 3), 0));
    expect(cluster.member('b').log).toBe('1:x 1:y');
    expect(cluster.wire).toMatchObject([
      { index: 3, conflict: { index: 2, term: 1 } },
      { index: 2, conflict: { index: 2, term: 1 } },
    ]);
  });

  test('R1 answers an append from before its commit index with that index (openraft#510)', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x 1:y 1:z', term: 1, commit: 3 } } });
    cluster.deliver(append(1, 1, 1, entries('1:y', 2), 2));
    expect(cluster.wire).toMatchObject([{ index: 3, conflict: null }]);
  });

  test('R2 does not truncate a matching log when a short, stale or duplicate append arrives', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x 1:y 1:z', term: 1 } } });
    cluster.deliver(append(1, 0, 0, entries('1:x'), 0));
    cluster.deliver(append(1, 1, 1, [], 0));
    cluster.deliver(append(1, 0, 0, entries('1:x 1:y'), 0));
    expect(cluster.member('b').log).toBe('1:x 1:y 1:z');
  });

  test('R2 truncates at the first real conflict', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x 1:y 1:z', term: 1 } } });
    cluster.deliver(append(2, 0, 0, entries('1:x 2:p'), 0));
    expect(cluster.member('b').log).toBe('1:x 2:p');
  });

  test('R3 throws an invariant violation on a conflict with a committed entry', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x 1:y', term: 1, commit: 1 } } });
    expect(() => cluster.deliver(append(2, 0, 0, entries('2:p'), 0))).toThrow(
      'R3: entry 1 from a conflicts with a committed entry',
    );
  });

  test('N2 still campaigns while it receives heartbeats with a stale term', () => {
    const cluster = new Cluster({ disks: { b: { term: 3 } } });
    const { raft } = cluster.member('b');
    for (let ticks = 0; raft.role === 'follower'; ticks++) {
      if (ticks > 20) throw new Error('b never campaigned');
      raft.step(sent('a>b', 'Heartbeat', 2));
      expect(raft.leader).toBeNull();
      raft.tick();
    }
    cluster.work('b');
    // E2: the sender of the stale heartbeats learns the current term.
    expect(cluster.wire).toContainEqual(expect.objectContaining({ kind: 'HeartbeatResponse', to: 'a', term: 3 }));
  });

  test('E2 responds to every request of a stale term with its current term', () => {
    const cluster = new Cluster({ disks: { b: { term: 3 } } });
    const { raft } = cluster.member('b');
    const envelope = { from: node('a'), to: node('b'), term: 2 } as const;
    raft.step({ ...envelope, kind: 'AppendEntries', prevIndex: 0, prevTerm: 0, entries: [], commit: 0 });
    raft.step({ ...envelope, kind: 'TimeoutNow', commit: 0, needs: null, vote: null });
    raft.step({ ...envelope, kind: 'ReadIndex', context: 7 });
    raft.step({ ...envelope, kind: 'HeartbeatResponse', round: 1 });
    cluster.work('b');
    expect(cluster.wire.map(({ kind, term }) => `${kind} of ${term}`)).toEqual([
      'AppendEntriesResponse of 3',
      'HeartbeatResponse of 3',
      'ReadIndexResponse of 3',
    ]);
  });

  test('R4 does not commit beyond the last entry that the append has verified (CCF#8172)', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x 1:stale', term: 1 } } });
    cluster.deliver(append(2, 1, 1, [], 2));
    expect(cluster.member('b').status.commit).toBe(1);
  });

  test('R7 stops when a heartbeat shows that it has lost an entry that it acknowledged', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x', term: 1 } } });
    const heartbeat = sent('a>b', 'Heartbeat', 1, { commit: 2 });
    expect(() => cluster.deliver(heartbeat)).toThrow(
      'R7: entry 2 was acknowledged to a, but this log ends at 1: data was lost',
    );
  });

  test('R20 is unaffected by duplicate, late or reordered messages', () => {
    const cluster = ledBy('a');
    const seen: Message[] = [];
    for (const command of ['x', 'y', 'z']) {
      cluster.propose('a', command);
      cluster.work('a');
      seen.push(...cluster.wire.filter(to('b')));
      cluster.settle();
    }
    const before = cluster.picture();
    cluster.deliver(...seen.toReversed(), ...seen);
    cluster.settle();
    expect(cluster.picture()).toEqual(before);
  });
});

describe('a leader', () => {
  test('R5 caps the commit index in a heartbeat at the match index of the follower', () => {
    const cluster = ledBy('a');
    cluster.isolate('c');
    cluster.replicate('a', 'x');
    cluster.member('a').raft.tick();
    cluster.work('a');

    expect(cluster.take(ofKind('Heartbeat'))).toMatchObject([
      { to: 'b', commit: 2 },
      { to: 'c', commit: 1 },
    ]);
  });

  test('R5 sends commit index 0 in heartbeats after a disconnect, until the follower answers a probe', () => {
    const cluster = ledBy('a');
    cluster.replicate('a', 'x');
    const { raft } = cluster.member('a');
    const heartbeats = (): readonly Message[] => {
      raft.tick();
      cluster.work('a');
      return cluster.take(ofKind('Heartbeat'));
    };
    expect(heartbeats()).toContainEqual(expect.objectContaining({ to: 'b', commit: 2 }));
    raft.reportUnreachable(node('b'));
    expect(heartbeats()).toContainEqual(expect.objectContaining({ to: 'b', commit: 0 }));
    raft.tick();
    cluster.settle();
    expect(heartbeats()).toContainEqual(expect.objectContaining({ to: 'b', commit: 2 }));
  });

  test('R6 does not commit an entry of an earlier term by counting replicas (paper, figure 8; logcabin#44)', () => {
    const cluster = new Cluster({
      disks: { a: { log: '1:x 2:y', term: 2 }, b: { log: '1:x', term: 1 }, c: { log: '1:x', term: 1 } },
    });
    const { raft } = cluster.member('a');
    cluster.elect('a');
    expect(raft.status()).toMatchObject({ role: 'leader', term: 3, lastIndex: 3 });

    raft.step(response('b', 3, 2));
    expect(raft.status().commit).toBe(0);
    raft.step(response('b', 3, 3));
    expect(raft.status().commit).toBe(3);
  });

  test('R8 throws instead of rewriting its log when it receives an append of its own term', () => {
    const cluster = ledBy('a');
    const { raft } = cluster.member('a');
    const usurper = { ...append(1, 0, 0, entries('1:p'), 0), from: node('b'), to: node('a') } as Message;
    expect(() => raft.step(usurper)).toThrow('E13');
  });

  test('R10 ignores an acknowledgement of entries that it never sent', () => {
    const cluster = ledBy('a');
    const { raft } = cluster.member('a');
    raft.step(response('b', 1, 99));
    raft.step(response('b', 1, 99, { index: 50, term: 1 }));
    expect(raft.status().commit).toBe(1);
    expect(raft.status().progress.get(node('b'))).toMatchObject({ match: 1, next: 2 });
  });

  test('R11 ignores a stale rejection after a newer acknowledgement (CCF#6016)', () => {
    const cluster = ledBy('a');
    cluster.replicate('a', 'x', 'y');
    const { raft } = cluster.member('a');
    raft.step(response('b', 1, 2, { index: 1, term: 1 }));
    expect(raft.status().progress.get(node('b'))).toMatchObject({ state: 'replicate', match: 3, next: 4 });
  });

  test('R12 finds where a divergent follower log matches with one probe per term, not per entry', () => {
    const long = '1:a 1:b 2:c 2:d 2:e 2:f 2:g 2:h 2:i 2:j';
    const other = '1:a 1:b 3:p 3:q 3:r 3:s 3:t 3:u 3:v 3:w 3:x';
    const cluster = ledBy('a', {
      members: ['a', 'b'],
      disks: { a: { log: other, term: 3 }, b: { log: long, term: 3 } },
    });
    const probes = cluster.trace.filter(({ name, node: at }) => name === 'SendAppendEntries' && at === node('a'));
    expect(cluster.member('b').log).toBe(`${other} 4:`);
    expect(probes.length).toBeLessThan(5);
  });

  test('R13 sends a follower in the probe state one append per acknowledged heartbeat', () => {
    const cluster = new Cluster();
    cluster.cut('b', 'a', 'one-way');
    cluster.campaign('a');
    const { raft } = cluster.member('a');
    expect(raft.status().progress.get(node('b'))).toMatchObject({ state: 'probe', paused: true });

    cluster.propose('a', 'x');
    cluster.propose('a', 'y');
    cluster.work('a');
    expect(cluster.take(to('b'))).toEqual([]);
    const answer = { kind: 'HeartbeatResponse', from: node('b'), to: node('a'), term: 1 } as const;
    raft.tick();
    cluster.work('a');
    const [heartbeat] = cluster.take(to('b'));
    const { round } = heartbeat?.kind === 'Heartbeat' ? heartbeat : { round: 0 };
    // The leader ignores a response to a heartbeat that it has not sent yet, and duplicate responses.
    raft.step({ ...answer, round: round + 1 });
    cluster.work('a');
    expect(cluster.take(to('b'))).toEqual([]);
    for (let i = 0; i < 3; i++) {
      raft.step({ ...answer, round });
      cluster.work('a');
    }
    expect(cluster.take(to('b'))).toMatchObject([{ kind: 'AppendEntries', prevIndex: 0, entries: { length: 3 } }]);
  });

  test.each(['a heartbeat', 'a new link'])('R13 probes an unreachable follower, and streams again after %s', (news) => {
    const cluster = ledBy('a');
    cluster.isolate('b');
    cluster.replicate('a', 'x');
    const { raft } = cluster.member('a');
    raft.reportUnreachable(node('b'));
    expect(raft.status().progress.get(node('b'))).toMatchObject({ state: 'probe', next: 2 });

    cluster.heal();
    if (news === 'a heartbeat') cluster.tick(2);
    else raft.reportReachable(node('b'));
    cluster.settle();
    expect(raft.status().progress.get(node('b'))).toMatchObject({ state: 'replicate', match: 2 });
    expect(cluster.member('b').commands).toEqual(['x']);
  });

  test('R13 resumes at the first append that the transport refused, without resending in-flight entries', () => {
    const cluster = ledBy('a', { options: { maxMessageBytes: 1 } });
    cluster.propose('a', 'p', 'q', 'r', 's');
    cluster.work('a');
    const { raft } = cluster.member('a');
    const [first, second] = cluster.take(to('b')).filter((message) => message.kind === 'AppendEntries');
    if (first === undefined || second === undefined) throw new Error('too few appends');
    raft.reportUnsent(second);
    expect(raft.status().progress.get(node('b'))).toMatchObject({ state: 'replicate', next: 3, paused: true });
    cluster.propose('a', 't');
    cluster.work('a');
    expect(cluster.take(to('b'))).toEqual([]);

    cluster.deliver(first);
    cluster.settle();
    const indexes = cluster.trace.flatMap((event) =>
      event.name === 'ReceiveAppendEntries' && event.node === node('b') && event.message.kind === 'AppendEntries'
        ? event.message.entries.map(({ index }) => index)
        : [],
    );
    expect(indexes).toEqual([1, 2, 3, 4, 5, 6]);
    expect(cluster.member('b').commands).toEqual(['p', 'q', 'r', 's', 't']);
  });

  test('R14 pauses when the in-flight window is full, and resumes on an acknowledgement', () => {
    const cluster = ledBy('a', { options: { maxInflightMessages: 2, maxMessageBytes: 1 } });
    cluster.propose('a', 'p', 'q', 'r', 's');
    cluster.work('a');
    const { raft } = cluster.member('a');
    expect(cluster.take(to('b'))).toMatchObject([{ prevIndex: 1 }, { prevIndex: 2 }]);
    expect(raft.status().progress.get(node('b'))).toMatchObject({ next: 4, paused: true });

    raft.step(response('b', 1, 2));
    cluster.work('a');
    expect(cluster.take(to('b'))).toMatchObject([{ prevIndex: 3 }]);
  });

  test('R15 R16 recovers from a window whose acknowledgements were all lost (etcd#14633)', () => {
    const cluster = ledBy('a', { options: { maxInflightMessages: 1, maxMessageBytes: 1 } });
    cluster.cut('b', 'a', 'one-way');
    cluster.replicate('a', 'x', 'y');
    expect(cluster.member('a').status.progress.get(node('b'))).toMatchObject({ match: 1, paused: true });

    cluster.heal();
    cluster.tick(4);
    expect(cluster.member('a').status.progress.get(node('b'))).toMatchObject({ state: 'replicate', match: 3 });
    expect(cluster.member('b').commands).toEqual(['x', 'y']);
  });

  test('R16 resends lost appends without needing a new proposal', () => {
    const cluster = ledBy('a');
    cluster.isolate('b');
    cluster.propose('a', 'x');
    cluster.propose('a', 'y');
    cluster.tick(2);
    cluster.heal();
    cluster.tick(4);
    expect(cluster.member('b').commands).toEqual(['x', 'y']);
  });

  test('R17 replicates an entry that exceeds the message and in-flight size limits', () => {
    const cluster = ledBy('a', { options: { maxMessageBytes: 10, maxInflightBytes: 10 } });
    cluster.replicate('a', 'x'.repeat(1000), 'y'.repeat(1000));
    expect(cluster.member('c').commands).toHaveLength(2);
  });

  test('R18 rejects proposals over the uncommitted limit except the first, and a later leader starts from zero', () => {
    const cluster = ledBy('a', { options: { maxUncommittedBytes: 100 } });
    cluster.isolate('a');
    const { raft } = cluster.member('a');
    expect(raft.propose([bytes('x'.repeat(500))])).toMatchObject({ accepted: true });
    expect(raft.propose([bytes('y')])).toEqual({ accepted: false, reason: 'too-much-uncommitted' });

    cluster.tick(25, 'a');
    expect(raft.status().role).not.toBe('leader');
    cluster.heal();
    cluster.tick(30);
    const leader = cluster.leader ?? '';
    cluster.replicate(leader, 'z'.repeat(500));
    cluster.replicate(leader, 'z'.repeat(500));
    expect(cluster.member('c').commands.length).toBeGreaterThanOrEqual(2);
  });

  test('R19 broadcasts a new commit index immediately, and again if that message is lost', () => {
    const cluster = ledBy('a');
    cluster.replicate('a', 'x');
    expect(cluster.member('b').status.commit).toBe(2);

    cluster.propose('a', 'y');
    cluster.work('a');
    cluster.deliver(...cluster.take(ofKind('AppendEntries')));
    cluster.deliver(...cluster.take(ofKind('AppendEntriesResponse')));
    expect(cluster.take(ofKind('AppendEntries'))).toMatchObject([{ commit: 3 }, { commit: 3 }]);
    cluster.tick(2);
    expect(cluster.member('b').status.commit).toBe(3);
  });

  test('R19 gets no response to a commit notification, unless the follower detects a log gap (R13)', () => {
    const cluster = ledBy('a');
    cluster.propose('a', 'x');
    cluster.work('a');
    cluster.deliver(...cluster.take(ofKind('AppendEntries')));
    cluster.deliver(...cluster.take(ofKind('AppendEntriesResponse')));
    const news = cluster.take(ofKind('AppendEntries'));
    expect(news).toMatchObject([
      { entries: [], needsNoAnswer: true },
      { entries: [], needsNoAnswer: true },
    ]);
    cluster.deliver(...news);
    expect(cluster.take(ofKind('AppendEntriesResponse'))).toEqual([]);
    expect(cluster.member('b').status.commit).toBe(2);

    // `c` acknowledges `y`, and `b` never receives it. The commit notification reveals the gap.
    cluster.propose('a', 'y');
    cluster.work('a');
    cluster.take(to('b'));
    cluster.deliver(...cluster.take(to('c')));
    cluster.deliver(...cluster.take(ofKind('AppendEntriesResponse')));
    cluster.deliver(...cluster.take(to('b')));
    expect(cluster.take(ofKind('AppendEntriesResponse'))).toMatchObject([{ from: node('b'), conflict: { index: 2 } }]);
  });

  test('R16 always requests a response to a probe, even one that carries a new commit index', () => {
    const cluster = ledBy('a');
    cluster.propose('a', 'x');
    cluster.work('a');
    cluster.deliver(...cluster.take(ofKind('AppendEntries')));
    const acknowledgements = cluster.take(ofKind('AppendEntriesResponse'));
    cluster.deliver(...acknowledgements.filter(({ from }) => from === node('b')));
    cluster.take(to('b'));
    cluster.member('a').raft.reportUnreachable(node('b'));
    cluster.tick(2);
    const probes = cluster.take((message) => message.kind === 'AppendEntries' && message.to === node('b'));
    for (const probe of probes) expect(probe).not.toHaveProperty('needsNoAnswer');
    cluster.tick(4);
    expect(cluster.member('a').status.progress.get(node('b'))).toMatchObject({ state: 'replicate' });
  });
});

describe('a committed entry', () => {
  test('R21 is delivered for applying exactly once and in order, also with a small `maxCommittedBytes`', () => {
    const cluster = ledBy('a', { options: { maxCommittedBytes: 40 } });
    cluster.replicate('a', 'p', 'q', 'r', 's', 't', 'u', 'v', 'w');
    for (const member of cluster.members.values()) {
      expect(member.applied.map(({ index }) => index)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9]);
      expect(member.status.applied).toBe(9);
    }
    expect(() => cluster.member('a').raft.applied(10)).toThrow('R21');
  });

  test('R22 can result from the acknowledgement of any follower, even one that lagged', () => {
    const cluster = ledBy('a');
    cluster.isolate('a');
    cluster.replicate('a', 'x');
    expect(cluster.member('a').status.commit).toBe(1);
    cluster.member('a').raft.step(response('c', 1, 2));
    expect(cluster.member('a').status.commit).toBe(2);
  });

  test('survives the loss of any one member', () => {
    for (const lost of ['a', 'b', 'c']) {
      const cluster = ledBy('a');
      cluster.replicate('a', 'x');
      cluster.isolate(lost);
      cluster.tick(50);
      const leader = cluster.leader ?? '';
      cluster.replicate(leader, 'y');
      expect(cluster.member(leader).commands).toEqual(['x', 'y']);
    }
  });
});

test('a partitioned leader steps down, and the log of the new leader replaces its uncommitted entries', () => {
  const cluster = ledBy('a');
  cluster.replicate('a', 'kept');

  cluster.isolate('a');
  cluster.replicate('a', 'lost');
  cluster.tick(30, 'b', 'c');
  const leader = cluster.leader ?? '';
  cluster.replicate(leader, 'new');

  cluster.heal();
  cluster.tick(30);
  for (const member of cluster.members.values()) {
    expect(member.log).toBe('1: 1:kept 2: 2:new');
    expect(member.commands).toEqual(['kept', 'new']);
  }
});

test('leaders of several groups on one host send their heartbeats together, also after a pause', () => {
  const options = { electionTicks: 10, heartbeatTicks: 4 };
  const beats = [3, 6].map((began) => {
    const cluster = ledBy('a', { options });
    const numbers: number[] = [];
    for (const number of [began, 7, 8, 9, 10, 11, 12, 13, 30, 31, 32, 33]) {
      cluster.member('a').raft.tick(number);
      cluster.work('a');
      if (cluster.take(ofKind('Heartbeat')).length > 0) numbers.push(number);
    }
    return numbers.filter((number) => number > 7);
  });
  expect(beats).toEqual([
    [8, 12, 30, 32],
    [8, 12, 30, 32],
  ]);
});
