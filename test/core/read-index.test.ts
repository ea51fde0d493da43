/** Linearizable reads without a log entry: dissertation, section 6.4. */
import { describe, expect, test } from 'vitest';
import { seededRandom } from '../../src/core/random.ts';
import { type Rules, standardRules } from '../../src/core/safety-rules.ts';
import type { Message } from '../../src/core/types.ts';
import { mutantTest, PinnedSeeds } from '../pinned-seeds.ts';
import { bytes, Cluster, led, node, ofKind, sent } from './cluster.ts';
import { allAsk, withBrokenRule } from './safety.ts';
import { cases } from '../cases.ts';

const from = (name: string) => (message: Message) => message.from === node(name);

describe('a leader', () => {
  test('Q2 serves a read once a majority acknowledges a heartbeat round that started after the read', () => {
    const cluster = led();
    cluster.replicate('a', 'x');
    const context = cluster.read('a');
    cluster.work('a');
    const a = cluster.member('a');
    expect(a.reads).toEqual([]);
    cluster.deliver(...cluster.take(ofKind('Heartbeat')));
    cluster.deliver(...cluster.take(from('b')));
    expect(a.reads).toEqual([{ context, index: 2 }]);
  });

  test('Q2 does not confirm a read with responses to an earlier heartbeat round', () => {
    const cluster = led();
    cluster.member('a').raft.tick();
    cluster.work('a');
    cluster.deliver(...cluster.take(ofKind('Heartbeat')));
    const early = cluster.take(ofKind('HeartbeatResponse'));
    const context = cluster.read('a');
    cluster.work('a');
    cluster.deliver(...early, ...early);
    expect(cluster.member('a').reads).toEqual([]);

    cluster.settle();
    expect(cluster.member('a').reads).toMatchObject([{ context }]);
  });

  test('Q2 that was paused and deposed does not confirm a read with delayed responses (etcd#20418, raft#397)', () => {
    const cluster = led();
    cluster.member('a').raft.tick();
    cluster.work('a');
    cluster.deliver(...cluster.take(ofKind('Heartbeat')));
    const delayed = cluster.take(ofKind('HeartbeatResponse'));

    // The process of `a` is paused, and the others elect a new leader.
    cluster.isolate('a');
    cluster.tick(30, 'b', 'c');
    expect(cluster.leader).not.toBe('a');
    cluster.replicate(cluster.leader ?? '', 'x');

    // `a` resumes, still believes that it is the leader, and receives a read.
    expect(cluster.member('a').status.role).toBe('leader');
    cluster.read('a');
    cluster.work('a');
    cluster.heal();
    cluster.deliver(...delayed);
    expect(cluster.member('a').reads).toEqual([]);
    cluster.heal();
    cluster.settle();
    expect(cluster.member('a').failedReads).toMatchObject([{ reason: 'leader-lost' }]);
  });

  test('Q2 batches waiting reads into one heartbeat round, and defers later reads to the next round', () => {
    const cluster = led();
    const first = Array.from({ length: 50 }, () => cluster.read('a'));
    cluster.work('a');
    expect(cluster.wire.filter(ofKind('Heartbeat'))).toHaveLength(2);
    const second = Array.from({ length: 50 }, () => cluster.read('a'));
    cluster.work('a');
    expect(cluster.wire.filter(ofKind('Heartbeat'))).toHaveLength(2);

    cluster.deliver(...cluster.take(ofKind('Heartbeat')));
    cluster.deliver(...cluster.take(from('b')));
    expect(cluster.member('a').reads.map(({ context }) => context)).toEqual(first);
    expect(cluster.wire.filter(ofKind('Heartbeat'))).toHaveLength(2);
    cluster.settle();
    expect(cluster.member('a').reads.map(({ context }) => context)).toEqual([...first, ...second]);
  });

  test('Q2 retries a lost read round with its next heartbeat', () => {
    const cluster = led();
    const contexts = [cluster.read('a')];
    cluster.work('a');
    cluster.take();
    contexts.push(cluster.read('a'));
    cluster.work('a');
    expect(cluster.wire).toEqual([]);
    cluster.tick(1);
    expect(cluster.member('a').reads.map(({ context }) => context)).toEqual(contexts);
  });

  test('Q1 delays reads until the first entry of its term is committed (etcd#7331)', () => {
    const cluster = led();
    cluster.replicate('a', 'x', 'y');
    cluster.isolate('a');
    for (let i = 0; i < 20; i++) {
      cluster.member('b').raft.tick();
      cluster.member('c').raft.tick();
    }
    cluster.elect('b');
    const b = cluster.member('b');
    expect(b.status).toMatchObject({ role: 'leader', term: 2 });
    // A quorum acknowledges the heartbeats of `b`, but not yet its append.
    const appends = cluster.take(ofKind('AppendEntries'));
    const context = cluster.read('b');
    b.raft.tick();
    cluster.work('b');
    cluster.deliver(...cluster.take(ofKind('Heartbeat')));
    cluster.deliver(...cluster.take(ofKind('HeartbeatResponse')));
    cluster.take();
    expect(b.reads).toEqual([]);

    cluster.deliver(...appends);
    cluster.settle();
    expect(b.reads).toEqual([{ context, index: 4 }]);
  });

  test('Q3 records the read index when the request arrives, not when it is confirmed', () => {
    const cluster = led();
    const context = cluster.read('a');
    cluster.work('a');
    const round = cluster.take();
    cluster.replicate('a', 'x');
    cluster.deliver(...round);
    cluster.settle();
    expect(cluster.member('a').reads).toEqual([{ context, index: 1 }]);
  });

  test('Q3 does not confirm a read with heartbeat responses from an earlier term of its own', () => {
    const cluster = led();
    cluster.tick(20);
    const a = cluster.member('a');
    const old = { kind: 'HeartbeatResponse', from: node('b'), to: node('a'), term: 1, round: 20 } as const;
    cluster.campaign('b');
    cluster.isolate('a');
    cluster.tick(30, 'b', 'c');
    cluster.heal();
    cluster.tick(2);
    cluster.member(cluster.leader ?? '').raft.transferLeadership(node('a'));
    cluster.settle();
    expect(a.status.role).toBe('leader');
    expect(a.status.term).toBeGreaterThan(1);

    cluster.read('a');
    cluster.work('a');
    cluster.take();
    cluster.deliver(old);
    expect(a.reads).toEqual([]);
  });

  test('Q4 fails queued, in-flight and forwarded reads when it steps down', () => {
    const cluster = led();
    const onItsWay = cluster.read('a');
    cluster.work('a');
    const queued = cluster.read('a');
    const a = cluster.member('a');
    a.raft.step({ kind: 'ReadIndex', from: node('b'), to: node('a'), term: 1, context: 7 });
    cluster.work('a');
    cluster.take();
    a.raft.step({ kind: 'HeartbeatResponse', from: node('c'), to: node('a'), term: 2, round: 0 });
    cluster.work('a');
    expect(a.failedReads).toEqual(
      expect.arrayContaining([onItsWay, queued].map((context) => ({ context, reason: 'leader-lost' }))),
    );
    expect(a.failedReads).toHaveLength(2);
    expect(cluster.take(ofKind('ReadIndexResponse'))).toMatchObject([{ to: 'b', context: 7, index: null }]);
  });

  test('Q4 fails reads that wait for the first commit of its term when it steps down', () => {
    const cluster = new Cluster();
    const a = cluster.member('a');
    cluster.elect('a');
    const context = cluster.read('a');
    a.raft.step({ kind: 'HeartbeatResponse', from: node('c'), to: node('a'), term: 2, round: 0 });
    cluster.work('a');
    expect(a.failedReads).toEqual([{ context, reason: 'leader-lost' }]);
  });

  test('Q4 that has lost its quorum fails its pending reads', () => {
    const cluster = led();
    cluster.isolate('a');
    const context = cluster.read('a');
    cluster.tick(20, 'a');
    expect(cluster.member('a').failedReads).toEqual([{ context, reason: 'leader-lost' }]);
    expect(cluster.member('a').reads).toEqual([]);
  });

  test('Q8 that is the only voter serves reads immediately', () => {
    const cluster = led({ members: ['a'] });
    const context = cluster.read('a');
    cluster.work('a');
    expect(cluster.member('a').reads).toEqual([{ context, index: 1 }]);
  });

  test.each([
    ['alone', ['a']],
    ['with one of two others', ['a', 'b', 'c']],
  ])('D13 serves a read (%s) only after a write has confirmed that it still owns its store', (_, members) => {
    const cluster = led({ members });
    if (members.length > 1) cluster.isolate('c');
    const a = cluster.withSlowDisk('a');
    cluster.read('a');
    cluster.settle();
    expect(a.reads).toEqual([]);
    a.flushAll();
    cluster.settle();
    expect(a.reads).toHaveLength(1);
  });

  test('D13 confirms a read only after the responding follower has verified that it still owns its store', () => {
    const cluster = led({ members: ['a', 'b', 'c'] });
    cluster.isolate('c');
    const a = cluster.member('a');
    const b = cluster.member('b');
    b.slowDisk = true;
    cluster.read('a');
    cluster.settle();
    // A response to the next round would also confirm the read, so it must wait for the disk too.
    cluster.tick(1, 'a');
    cluster.settle();
    expect(a.reads).toEqual([]);
    b.flushAll();
    cluster.settle();
    expect(a.reads).toHaveLength(1);
  });

  test('Q8 does not count responses of learners when confirming a read (openraft d60f1e85)', () => {
    const cluster = led({
      members: ['a', 'b', 'c', 'd', 'e'],
      configuration: { voters: ['a', 'b', 'c'].map(node), learners: ['d', 'e'].map(node) },
    });
    cluster.isolate('b');
    cluster.isolate('c');
    cluster.read('a');
    cluster.settle();
    expect(cluster.member('a').reads).toEqual([]);
    cluster.heal();
    cluster.tick(1);
    expect(cluster.member('a').reads).toHaveLength(1);
  });

  test('Q8 confirms a read only with a majority of both halves of a joint configuration', () => {
    const cluster = led({
      members: ['a', 'b', 'c', 'd', 'e'],
      configuration: { voters: ['a', 'b', 'c'].map(node), outgoing: ['a', 'd', 'e'].map(node) },
    });
    const a = cluster.member('a');
    const context = cluster.read('a');
    cluster.work('a');
    cluster.deliver(...cluster.take(ofKind('Heartbeat')));
    const answers = cluster.take(ofKind('HeartbeatResponse'));
    cluster.deliver(...answers.filter(({ from: id }) => id === node('b') || id === node('c')));
    expect(a.reads).toEqual([]);
    cluster.deliver(...answers.filter(from('d')));
    expect(a.reads).toEqual([{ context, index: 1 }]);
  });

  test('C5 immediately rejects reads beyond `maxPendingReads` with `too-many`', () => {
    const cluster = led({ options: { maxPendingReads: 2 } });
    cluster.read('a');
    cluster.read('a');
    const { raft } = cluster.member('a');
    expect(raft.readIndex()).toEqual({ accepted: false, reason: 'too-many' });
    cluster.settle();
    expect(raft.readIndex()).toMatchObject({ accepted: true });
  });

  test('Q2 still serves a read after hundreds of unanswered heartbeat rounds', () => {
    const cluster = led({ options: { checkQuorum: false } });
    cluster.isolate('a');
    cluster.tick(200, 'a');
    const { raft } = cluster.member('a');
    expect(raft.status().role).toBe('leader');
    const context = cluster.read('a');
    cluster.tick(200, 'a');
    cluster.heal();
    cluster.tick(1);
    expect(cluster.member('a').reads).toMatchObject([{ context }]);
  });
});

describe('a read on a replica that is not the leader', () => {
  test('Q5 waits until the replica has applied the read index', () => {
    const cluster = led();
    const b = cluster.withSlowDisk('b');
    cluster.replicate('a', 'x');
    const context = cluster.read('b');
    cluster.settle();
    expect(b.reads).toEqual([]);
    expect(b.status.applied).toBe(1);

    b.flushAll();
    cluster.settle();
    expect(b.reads).toEqual([{ context, index: 2 }]);
    expect(b.commands).toEqual(['x']);
  });

  test('Q6 shares one ReadIndex request with the other reads since the last request', () => {
    const cluster = led();
    cluster.replicate('a', 'x');
    const contexts = [cluster.read('b'), cluster.read('b'), cluster.read('b')];
    cluster.work('b');
    expect(cluster.wire).toMatchObject([{ kind: 'ReadIndex', to: 'a' }]);
    cluster.settle();
    expect(cluster.member('b').reads).toEqual(contexts.map((context) => ({ context, index: 2 })));
  });

  test('Q6 works on a learner', () => {
    const cluster = led({ configuration: { voters: ['a', 'b'].map(node), learners: [node('c')] } });
    const context = cluster.read('c');
    cluster.settle();
    expect(cluster.member('c').reads).toEqual([{ context, index: 1 }]);
  });

  test('Q6 is rejected immediately if no leader is known', () => {
    const { raft } = new Cluster().member('a');
    expect(raft.readIndex()).toEqual({ accepted: false, reason: 'no-leader' });
    raft.campaign();
    expect(raft.readIndex()).toEqual({ accepted: false, reason: 'no-leader' });
  });

  test('Q6 fails if the presumed leader has stepped down', () => {
    const cluster = led();
    const a = cluster.member('a');
    const context = cluster.read('b');
    cluster.work('b');
    const question = cluster.take(ofKind('ReadIndex'));
    cluster.isolate('a');
    cluster.tick(20, 'a');
    expect(a.status.role).not.toBe('leader');
    cluster.heal();
    cluster.deliver(...question);
    cluster.deliver(...cluster.take(ofKind('ReadIndexResponse')));
    expect(cluster.member('b').failedReads).toEqual([{ context, reason: 'refused' }]);
  });

  test('Q6 fails if the leader has too many pending reads', () => {
    const cluster = led({ options: { maxPendingReads: 1 } });
    cluster.read('a');
    const context = cluster.read('b');
    cluster.work('b');
    cluster.deliver(...cluster.take(ofKind('ReadIndex')));
    cluster.settle();
    expect(cluster.member('b').failedReads).toEqual([{ context, reason: 'refused' }]);
  });

  test('C5 is rejected immediately if the replica has too many pending reads', () => {
    const cluster = led({ options: { maxPendingReads: 3 } });
    cluster.read('b');
    cluster.read('b');
    cluster.work('b');
    cluster.read('b');
    expect(cluster.member('b').raft.readIndex()).toEqual({ accepted: false, reason: 'too-many' });
  });

  test('Q6 times out after an election timeout if the request is lost', () => {
    const cluster = led();
    const context = cluster.read('b');
    cluster.work('b');
    cluster.take();
    cluster.tick(9);
    expect(cluster.member('b').failedReads).toEqual([]);
    cluster.tick(1);
    expect(cluster.member('b').failedReads).toEqual([{ context, reason: 'timed-out' }]);
  });

  test('Q4 fails on a leader change, whether or not it was sent, and a late response is ignored', () => {
    const cluster = led();
    const b = cluster.member('b');
    const asked = cluster.read('b');
    cluster.work('b');
    const question = cluster.take(ofKind('ReadIndex'));
    const newer = cluster.read('b');
    b.raft.step(sent('c>b', 'Heartbeat', 2));
    cluster.work('b');
    expect(b.failedReads).toEqual([asked, newer].map((context) => ({ context, reason: 'leader-lost' })));
    cluster.take();
    cluster.deliver(...question);
    cluster.work('a');
    cluster.settle();
    expect(b.reads).toEqual([]);
  });

  test('Q2 is not confirmed by a response to a read from before a restart', () => {
    const cluster = led();
    const b = cluster.member('b');
    const before = cluster.read('b');
    cluster.work('b');
    cluster.deliver(...cluster.take(ofKind('ReadIndex')));
    cluster.deliver(...cluster.take(ofKind('Heartbeat')));
    cluster.deliver(...cluster.take(ofKind('HeartbeatResponse')));
    const late = cluster.take(ofKind('ReadIndexResponse'));
    expect(late).toHaveLength(1);

    b.restart();
    cluster.tick(2);
    const after = cluster.read('b');
    expect(after).not.toBe(before);
    cluster.work('b');
    cluster.take();
    cluster.deliver(...late, ...late);
    expect(b.reads).toEqual([]);
  });

  test('Q3 is not confirmed by a response from any member but the leader that was asked', () => {
    const cluster = led();
    const context = cluster.read('b');
    cluster.work('b');
    cluster.take();
    cluster.deliver({ kind: 'ReadIndexResponse', from: node('c'), to: node('b'), term: 1, context, index: 1 });
    expect(cluster.member('b').reads).toEqual([]);
  });
});

/** Runs one random schedule and returns the number of reads served. Throws on a stale read. */
function readAtRandom(seed: number, rules: Rules = standardRules, offers = {}): number {
  const random = seededRandom(seed, 99);
  const chance = (percent: number): boolean => random.below(100) < percent;
  const names = ['a', 'b', 'c', 'd', 'e'].slice(0, 3 + 2 * random.below(2));
  const cluster = new Cluster({
    members: names,
    seed,
    rules,
    offers,
    options: { electionTicks: 5, preVote: chance(50) },
    isSilent: true,
  });
  const anybody = (): string => names[random.below(names.length)] ?? 'a';
  const pending: Map<string, number> = new Map();
  const loss = random.below(25);
  let served = 0;
  for (let tick = 0; tick < 400; tick++) {
    for (const name of names) {
      cluster.member(name).raft.tick();
      cluster.work(name);
    }
    for (let i = random.below(40); i > 0 && cluster.wire.length > 0; i--) {
      const [message] = cluster.wire.splice(random.below(cluster.wire.length), 1);
      if (message !== undefined && !chance(loss)) cluster.deliver(message);
    }
    const name = anybody();
    const { raft } = cluster.member(name);
    if (chance(30)) raft.propose([bytes(String(tick))]);
    if (chance(3)) raft.transferLeadership(node(anybody()));
    if (chance(2)) cluster.member(name).restart();
    if (chance(3)) cluster.isolate(cluster.leader ?? name);
    if (chance(10)) cluster.heal();
    // One or several members receive a message with a later term, and may campaign because of it.
    const from = node(anybody());
    const term = Math.max(...names.map((other) => cluster.member(other).raft.term)) + 1;
    const hearing = chance(3) ? [name] : chance(3) ? names.filter((other) => other !== cluster.leader) : [];
    for (const other of hearing.filter((id) => id !== from)) {
      const { raft: hears } = cluster.member(other);
      hears.step({ kind: 'HeartbeatResponse', from, to: node(other), term, round: 0 });
      if (chance(50)) hears.campaign();
    }
    if (hearing.length > 1 && cluster.leader !== undefined) cluster.isolate(cluster.leader);
    const committed = Math.max(...[...cluster.members.values()].map((member) => member.raft.commit));
    for (const reader of names) {
      const result = cluster.member(reader).raft.readIndex();
      if (result.accepted) pending.set(`${reader} ${result.context}`, committed);
    }
    for (const reader of names) {
      cluster.work(reader);
      for (const { context, index } of cluster.member(reader).reads.splice(0)) {
        const least = pending.get(`${reader} ${context}`) ?? 0;
        if (index < least) throw new Error(`${reader} read at ${index} what was committed up to ${least} before`);
        served++;
      }
    }
  }
  return served;
}

describe('on random schedules', () => {
  const seeds = Array.from({ length: cases(60) }, (_, i) => i + 1);
  let served = 0;

  test.each(seeds)('Q2 Q3 every read sees all entries committed before it began (seed %i)', (seed) => {
    served += readAtRandom(seed);
  });

  test.each(seeds.slice(0, seeds.length / 2))('Q10 every read also sees the early commits (seed %i)', (seed) => {
    expect(readAtRandom(seed, standardRules, allAsk)).toBeGreaterThan(0);
  });

  test('Q2 enough reads were served for the check to be meaningful', () => {
    expect(served).toBeGreaterThan(seeds.length * 50);
  });

  test.each<[string, Partial<Rules>]>([
    ['Q1 reads before an entry of its term commits', { knowsCommit: () => true }],
    ['Q2 serves unconfirmed reads', { isConfirmed: () => true }],
  ])('the stale-read check detects a replica with a broken rule: %s', mutantTest, (name, broken) =>
    new PinnedSeeds(import.meta.url).expectDetected(name, withBrokenRule(readAtRandom, broken, /what was committed/)),
  );
});
