/** Adding and removing members: dissertation, sections 4.2.1 to 4.2.3; rules M10 to M17, E14 to E16 and R22. */
import { describe, expect, test } from 'vitest';
import { encodeConfiguration } from '../../src/core/configuration.ts';
import { emptyState } from '../../src/core/initial-state.ts';
import { seededRandom } from '../../src/core/random.ts';
import { standardRules } from '../../src/core/safety-rules.ts';
import type { Message, Snapshot } from '../../src/core/types.ts';
import { type Cluster, led, newRaft, node, sent, steps } from './cluster.ts';

function holdsCommand(message: Message): boolean {
  return message.kind === 'AppendEntries' && message.entries.some(({ kind }) => kind === 'command');
}

function isAccepted(cluster: Cluster, name: string, story: string): boolean {
  return cluster.member(name).raft.proposeMembership(steps(story)).accepted;
}

describe('a new member', () => {
  test('M13 counts as active until the next quorum check, and is probed from the end of the log', () => {
    const cluster = led({ members: ['a', 'b'] });
    cluster.isolate('b');
    cluster.tick(20, 'a');
    cluster.replicate('a', 'x', 'y');
    cluster.change('a', 'voter c');
    cluster.work('a');
    const { status } = cluster.member('a');
    expect(status.progress.get(node('c'))).toMatchObject({ state: 'probe', match: 0, next: 5, recentlyActive: true });
    cluster.take();
    cluster.tick(10, 'a');
    expect(cluster.member('a').status.role).toBe('leader');
    cluster.tick(10, 'a');
    expect(cluster.member('a').status.role).toBe('follower');
  });

  test('M14 joins as a learner, and can be promoted only after it has caught up', () => {
    const cluster = led();
    cluster.change('a', 'learner d');
    cluster.settle();
    expect(cluster.member('a').status.progress.get(node('d'))).toMatchObject({ learner: true, caughtUp: false });
    expect(isAccepted(cluster, 'a', 'voter d')).toBe(false);
    cluster.tick(30);
    expect(isAccepted(cluster, 'a', 'voter d')).toBe(false);

    cluster.join('d');
    cluster.tick(2);
    expect(cluster.member('a').status.progress.get(node('d'))?.caughtUp).toBe(true);
    expect(isAccepted(cluster, 'a', 'voter d')).toBe(true);
  });

  test('M14 still counts as caught up after the group has been idle', () => {
    const cluster = led();
    cluster.join('d');
    cluster.change('a', 'learner d');
    cluster.tick(100);
    cluster.replicate('a', 'x');
    expect(cluster.member('a').status.progress.get(node('d'))?.caughtUp).toBe(true);
    cluster.tick(100);
    expect(isAccepted(cluster, 'a', 'voter d')).toBe(true);
  });

  test('M14 that took too long for a catch-up round counts as caught up only after another round', () => {
    const cluster = led();
    cluster.join('d');
    cluster.isolate('d');
    cluster.change('a', 'learner d');
    cluster.tick(15);
    cluster.heal();
    cluster.member('a').raft.tick();
    while (cluster.member('d').status.lastIndex < 2) {
      for (const name of cluster.members.keys()) cluster.work(name);
      cluster.deliver(...cluster.take());
    }
    cluster.settle();
    expect(cluster.member('a').status.progress.get(node('d'))).toMatchObject({ match: 2, caughtUp: false });
    cluster.tick(1);
    expect(cluster.member('a').status.progress.get(node('d'))?.caughtUp).toBe(true);
  });

  test('M14 that has fallen behind again is not promoted', () => {
    const cluster = led();
    cluster.join('d');
    cluster.change('a', 'learner d');
    cluster.tick(2);
    cluster.isolate('d');
    cluster.propose('a', 'x');
    cluster.tick(5);
    expect(cluster.member('a').status.progress.get(node('d'))?.caughtUp).toBe(true);
    cluster.tick(10);
    expect(cluster.member('a').status.progress.get(node('d'))?.caughtUp).toBe(false);
    expect(isAccepted(cluster, 'a', 'voter d')).toBe(false);
  });

  test('M15 starts without a configuration and learns it from the log', () => {
    const cluster = led();
    const d = cluster.join('d');
    expect(d.status.configuration.voters).toEqual([]);
    cluster.change('a', 'voter d');
    cluster.settle();
    expect(d.raft.configuration).toEqual(cluster.member('a').raft.configuration);

    // `d` does not elect itself as if it were the only voter.
    cluster.isolate('d');
    cluster.tick(50, 'd');
    expect(d.status).toMatchObject({ role: 'pre-candidate', term: 1 });
    d.restart();
    cluster.heal();
    cluster.tick(30);
    expect(cluster.shape('d')).toBe('a b c d');
  });

  test('M15 without a configuration never tells a candidate that it was removed', () => {
    const cluster = led();
    cluster.replicate('a', 'x', 'y');
    const d = cluster.join('d');
    const entries = cluster.member('a').entries;
    const append = sent('a>d', 'AppendEntries', 1);
    cluster.deliver({ ...append, entries, commit: 3 });
    expect(d.status.applied).toBe(3);
    cluster.take();
    cluster.deliver(sent('b>d', 'RequestPreVote', 2, { lastIndex: 2, lastTerm: 1 }));
    expect(cluster.take()).toMatchObject([{ granted: false, removed: false }]);
  });

  test('E14 as a learner never campaigns', () => {
    const cluster = led({ members: ['a', 'b', 'l'], configuration: { voters: ['a', 'b'], learners: ['l'] } });
    const { raft } = cluster.member('l');
    cluster.isolate('l');
    cluster.tick(50, 'l');
    raft.campaign();
    raft.step(sent('a>l', 'TimeoutNow', 1, { commit: 1 }));
    expect(raft.status()).toMatchObject({ role: 'follower', term: 1 });
  });

  test('E15 etcd#10998 grants votes while its own configuration still lists it as a learner', () => {
    const cluster = led({ members: ['a', 'b', 'c'], configuration: { voters: ['a', 'b'], learners: ['c'] } });
    cluster.tick(2);
    const c = cluster.member('c');
    c.slowMachine = true;
    cluster.change('a', 'voter c');
    cluster.settle();
    expect([cluster.shape('b'), cluster.shape('c')]).toEqual(['a b c', 'a b | c']);

    cluster.isolate('a');
    cluster.tick(30, 'b', 'c');
    expect(cluster.leader).toBe('b');
    expect(c.status).toMatchObject({ leader: 'b', vote: 'b' });
  });

  test('E15 M17 gets the vote of a member whose configuration does not list it yet', () => {
    const cluster = led();
    cluster.join('d');
    cluster.member('c').slowMachine = true;
    cluster.change('a', 'voter d');
    cluster.settle();
    expect(cluster.shape('c')).toBe('a b c');
    cluster.isolate('a');
    cluster.isolate('b');
    cluster.tick(10, 'c', 'd');
    cluster.heal();
    cluster.isolate('a');
    for (let i = 0; i < 10; i++) cluster.member('b').raft.tick();
    cluster.campaign('d');
    expect(cluster.leader).toBe('d');
    expect(cluster.member('c').status.vote).toBe('d');
  });
});

describe('a member that lags behind a membership change', () => {
  test('E16 does not campaign before it has applied the committed change, even on TimeoutNow', () => {
    const cluster = led();
    const b = cluster.member('b');
    b.slowMachine = true;
    cluster.change('a', 'learner d');
    cluster.settle();
    expect(b.status).toMatchObject({ commit: 2, applied: 1 });
    b.raft.campaign();
    b.raft.step(sent('a>b', 'TimeoutNow', 1, { commit: 1 }));
    expect(b.status.role).toBe('follower');
    b.apply();
    b.raft.step(sent('a>b', 'TimeoutNow', 1, { commit: 1 }));
    expect(b.status.role).toBe('candidate');
  });

  test('E16 T1 completes a leadership transfer once it has applied the change, because the leader retries', () => {
    const cluster = led();
    const b = cluster.member('b');
    b.slowMachine = true;
    cluster.change('a', 'learner d');
    cluster.settle();
    cluster.member('a').raft.transferLeadership(node('b'));
    cluster.tick(3);
    expect(cluster.leader).toBe('a');
    b.apply();
    b.slowMachine = false;
    cluster.tick(1);
    expect(cluster.leader).toBe('b');
  });

  test('E16 may campaign if the unapplied entries are only commands', () => {
    const cluster = led();
    const b = cluster.member('b');
    b.slowMachine = true;
    cluster.replicate('a', 'x');
    b.raft.campaign();
    expect(b.status).toMatchObject({ role: 'pre-candidate', applied: 1, commit: 2 });
  });

  test('E16 persists a second change only with a commit index that covers the first', () => {
    const cluster = led();
    cluster.change('a', 'learner d');
    cluster.settle();
    const second = cluster.change('a', 'learner e');
    cluster.settle();
    const b = cluster.member('b');
    expect(b.disk.state.entries.at(-1)?.index).toBe(second);
    expect(b.disk.state.hardState.commit).toBeGreaterThanOrEqual(2);
  });

  test('M8 K6 openraft#1808 adopts the configuration of a snapshot, and retains it after a restart', () => {
    const founding = emptyState(['a', 'b', 'c'].map(node));
    const configuration = { ...founding.start.configuration, version: 9, voters: ['a', 'x', 'y'].map(node) };
    const snapshot: Snapshot = { index: 10, term: 2, configuration, id: 's', bytes: 0, checksum: 0 };
    const raft = newRaft({ id: node('c'), persistent: founding, random: seededRandom(1) });
    const message = sent('x>c', 'InstallSnapshot', 2);
    raft.step({ ...message, snapshot, data: new Uint8Array(0) });
    for (let ready = raft.ready(); ready !== null; ready = raft.ready()) raft.advance(ready);

    expect(raft.configuration).toEqual(configuration);
    for (let i = 0; i < 50; i++) raft.tick();
    expect(raft.status()).toMatchObject({ role: 'follower', term: 2, applied: 10 });
    const start = { index: 10, term: 2, configuration };
    const persistent = { hardState: { term: 2, vote: null, commit: 10 }, start, entries: [], snapshot };
    const again = newRaft({ id: node('c'), persistent, random: seededRandom(1) });
    expect(again.configuration).toEqual(configuration);
  });

  test('E14 abandons its campaign when it applies its own removal', () => {
    const persistent = emptyState(['a', 'b', 'c'].map(node));
    const configuration = { ...persistent.start.configuration, version: 1, voters: ['a', 'b'].map(node) };
    const snapshot: Snapshot = { index: 1, term: 1, configuration, id: 's', bytes: 0, checksum: 0 };
    const raft = newRaft({ id: node('c'), persistent, random: seededRandom(1) });
    const envelope = { from: node('a'), to: node('c'), term: 1 } as const;
    raft.step({ ...envelope, kind: 'InstallSnapshot', offset: 0, snapshot, data: new Uint8Array(0) });
    const first = raft.ready();
    if (first?.write) raft.persisted(first.write);
    // The same configuration also arrives as a log entry, so the snapshot only advances the commit index.
    const entry = { index: 1, term: 1, kind: 'configuration', data: encodeConfiguration(configuration) } as const;
    raft.step({ ...envelope, kind: 'AppendEntries', prevIndex: 0, prevTerm: 0, entries: [entry], commit: 0 });
    raft.campaign();
    expect(raft.role).toBe('pre-candidate');
    for (const part of first?.snapshotParts ?? []) raft.partStaged(part);
    for (let ready = raft.ready(); ready !== null; ready = raft.ready()) {
      if (ready.write !== null) raft.persisted(ready.write);
      const last = ready.committed.at(-1);
      if (last !== undefined) raft.applied(last.index);
    }
    expect(raft.status()).toMatchObject({ role: 'follower', commit: 1, removed: true });
  });

  test('E14 does not campaign while a snapshot is unapplied, even if its pre-vote was already in progress', () => {
    const persistent = emptyState(['a', 'b', 'c'].map(node));
    const { configuration } = persistent.start;
    const snapshot: Snapshot = { index: 10, term: 1, configuration, id: 's', bytes: 0, checksum: 0 };
    const raft = newRaft({ id: node('c'), persistent, random: seededRandom(1) });
    const message = sent('a>c', 'InstallSnapshot', 1);
    raft.step({ ...message, snapshot, data: new Uint8Array(0) });
    const parts = raft.ready()?.snapshotParts ?? [];
    raft.campaign();
    expect(raft.role).toBe('pre-candidate');
    for (const part of parts) raft.partStaged(part);
    raft.step(sent('a>c', 'RequestPreVoteResponse', 2, { granted: true }));
    expect(raft.status()).toMatchObject({ role: 'follower', term: 1, applied: 0 });
    raft.campaign();
    expect(raft.role).toBe('follower');
  });
});

describe('R22 the commit index', () => {
  test('is recomputed when a change takes effect, so the remaining one of two voters commits alone (etcd#10563)', () => {
    const cluster = led({ members: ['a', 'b'] });
    const a = cluster.member('a');
    a.slowMachine = true;
    cluster.change('a', 'remove b');
    cluster.settle();
    cluster.isolate('b');
    cluster.replicate('a', 'x');
    expect(a.status.commit).toBe(2);
    a.slowMachine = false;
    a.apply();
    cluster.settle();
    expect(a.commands).toEqual(['x']);
  });

  test('advances, and a pending read completes, when an unreachable voter is demoted', () => {
    const cluster = led({ members: ['a', 'b', 'c', 'd'] });
    const a = cluster.member('a');
    cluster.isolate('d');
    a.slowMachine = true;
    cluster.change('a', 'learner d');
    cluster.settle();
    cluster.isolate('c');
    cluster.propose('a', 'x');
    a.raft.readIndex();
    cluster.settle();
    expect(a.status.commit).toBe(2);
    a.slowMachine = false;
    a.apply();
    cluster.settle();
    expect(a.commands).toEqual(['x']);
    expect(cluster.trace.filter(({ name }) => name === 'ReadReady')).toHaveLength(1);
  });
});

describe('a member that is removed', () => {
  test('M12 is notified, and sends no further messages', () => {
    const cluster = led();
    cluster.change('a', 'remove c');
    cluster.settle();
    expect(cluster.member('c').status).toMatchObject({ removed: true, leader: 'a' });
    expect(cluster.shape('c')).toBe('a b');
    cluster.trace.length = 0;
    cluster.tick(50);
    expect(cluster.trace.filter((event) => event.node === node('c') && event.name.startsWith('Send'))).toEqual([]);
  });

  test('M12 is notified even if its in-flight window is full', () => {
    const cluster = led({ options: { maxInflightMessages: 1 } });
    cluster.member('c').slowDisk = true;
    cluster.change('a', 'remove c');
    cluster.settle();
    cluster.member('c').flush();
    cluster.work('c');
    expect(cluster.member('c').status.removed).toBe(true);
  });

  test.each([true, false])(
    'M12 etcd#11038 while partitioned does not disrupt the leader when it reconnects (pre-votes: %s)',
    (preVote) => {
      const cluster = led({ options: { preVote } });
      cluster.isolate('c');
      cluster.change('a', 'remove c');
      cluster.tick(60);
      const { term } = cluster.member('a').status;
      expect(cluster.member('c').status.removed).toBe(false);
      cluster.heal();
      cluster.tick(30);
      expect(cluster.member('c').status).toMatchObject({ role: 'follower', removed: true });
      expect(cluster.member('a').status).toMatchObject({ role: 'leader', term });
      const told = cluster.trace.filter(({ name }) => name.startsWith('SendRequest') && name.endsWith('Response'));
      cluster.tick(50);
      const later = cluster.trace.filter(({ name }) => name.startsWith('SendRequest') && name.endsWith('Response'));
      expect(later).toHaveLength(told.length);
    },
  );

  test('M12 and restarts with its old state is notified again on its first pre-vote, without disrupting the leader', () => {
    const cluster = led();
    cluster.isolate('c');
    cluster.change('a', 'remove c');
    cluster.settle();
    cluster.heal();
    cluster.tick(60);
    expect(cluster.member('c').status.removed).toBe(true);
    for (let start = 0; start < 3; start++) {
      cluster.member('c').restart();
      // Neither the notification nor the entry that removed `c` is on its disk.
      expect(cluster.member('c').status).toMatchObject({ removed: false, role: 'follower' });
      expect(cluster.shape('c')).toBe('a b c');
      cluster.trace.length = 0;
      cluster.tick(60);
      expect(cluster.member('c').status).toMatchObject({ removed: true, role: 'follower', term: 1 });
      expect(cluster.member('a').status).toMatchObject({ role: 'leader', term: 1 });
      const asked = cluster.trace.filter((event) => event.node === node('c') && event.name.startsWith('SendRequest'));
      expect(asked.map(({ name }) => name)).toEqual(['SendRequestPreVote', 'SendRequestPreVote']);
    }
  });

  test('M12 is notified even while a probe to it is unanswered', () => {
    const cluster = led();
    cluster.cut('c', 'a', 'one-way');
    cluster.member('a').raft.reportUnreachable(node('c'));
    cluster.replicate('a', 'x');
    expect(cluster.member('a').status.progress.get(node('c'))).toMatchObject({ state: 'probe', paused: true });
    cluster.change('a', 'remove c');
    cluster.settle();
    expect(cluster.member('c').status.removed).toBe(true);
  });

  test('M12 is notified by a follower when the leader is unreachable and CheckQuorum is off', () => {
    const cluster = led({ options: { preVote: false, checkQuorum: false } });
    cluster.isolate('c');
    cluster.change('a', 'remove c');
    cluster.settle();
    cluster.isolate('a');
    cluster.heal();
    cluster.isolate('a');
    cluster.campaign('c');
    expect(cluster.member('c').status).toMatchObject({ role: 'follower', removed: true });
    expect(cluster.member('b').status.term).toBe(1);
  });

  test('M12 is not confused with a member that was added after the configuration known to the voter', () => {
    const cluster = led();
    cluster.isolate('c');
    cluster.join('d');
    cluster.cut('c', 'd');
    cluster.change('a', 'voter d');
    cluster.settle();
    cluster.heal();
    const c = cluster.member('c');
    for (let i = 0; i < 10; i++) c.raft.tick();
    cluster.take();
    const { lastIndex } = cluster.member('d').status;
    cluster.deliver(sent('d>c', 'RequestPreVote', 2, { lastIndex, lastTerm: 1 }));
    expect(cluster.take(({ to }) => to === node('d'))).toMatchObject([{ granted: true, removed: false }]);
  });

  test('M12 deposes the leader if the `wasRemoved` rule is disabled', () => {
    const rules = { ...standardRules, wasRemoved: () => false };
    const cluster = led({ rules, options: { preVote: false, checkQuorum: false } });
    cluster.isolate('c');
    cluster.change('a', 'remove c');
    cluster.settle();
    cluster.heal();
    cluster.campaign('c');
    expect(cluster.member('a').status).toMatchObject({ role: 'follower', term: 2 });
  });

  test('M10 can rejoin under a new id', () => {
    const cluster = led({ members: ['a', 'b', 'c-1'] });
    cluster.change('a', 'remove c-1');
    cluster.settle();
    cluster.join('c-2');
    cluster.change('a', 'voter c-2');
    cluster.settle();
    cluster.isolate('a');
    cluster.tick(40);
    expect(['b', 'c-2']).toContain(cluster.leader);
    expect(cluster.member('c-1').status).toMatchObject({ role: 'follower', term: 1, removed: true });
  });

  test.each(['voter', 'learner', 'reader'])('M10 cannot be added again as a %s, even by a later leader', (kind) => {
    const cluster = led();
    cluster.change('a', 'remove c');
    cluster.settle();
    cluster.member('a').raft.transferLeadership(node('b'));
    cluster.settle();
    expect(cluster.leader).toBe('b');
    expect(isAccepted(cluster, 'b', `${kind} c`)).toBe(false);
    expect(isAccepted(cluster, 'b', `${kind} d`)).toBe(true);
  });

  test('M10 M12 learns of its removal from a snapshot, and still knows after a restart', () => {
    const persistent = emptyState(['a', 'b', 'c'].map(node));
    const configuration = {
      ...persistent.start.configuration,
      version: 2,
      voters: ['a', 'b'].map(node),
      removed: [node('c')],
    };
    const snapshot: Snapshot = { index: 3, term: 1, configuration, id: 's', bytes: 0, checksum: 0 };
    const raft = newRaft({ id: node('c'), persistent, random: seededRandom(1) });
    const envelope = { from: node('a'), to: node('c'), term: 1 } as const;
    raft.step({ ...envelope, kind: 'InstallSnapshot', offset: 0, snapshot, data: new Uint8Array(0) });
    expect(raft.status().removed).toBe(false);
    for (let ready = raft.ready(); ready !== null; ready = raft.ready()) raft.advance(ready);
    expect(raft.status().removed).toBe(true);
    const start = { index: 3, term: 1, configuration };
    const again = { hardState: { term: 1, vote: null, commit: 3 }, start, entries: [], snapshot };
    expect(newRaft({ id: node('c'), persistent: again, random: seededRandom(1) }).status().removed).toBe(true);
  });

  test('M17 cannot depose the leader with a response of a higher term', () => {
    const cluster = led();
    cluster.change('a', 'remove c');
    cluster.settle();
    const answer = { kind: 'HeartbeatResponse', from: node('c'), to: node('a'), term: 9, round: 1 } as const;
    cluster.deliver(answer);
    expect(cluster.member('a').status).toMatchObject({ role: 'leader', term: 1 });
  });
});

describe('a member that is banned', () => {
  test('M19 is removed and notified under all its ids, and cannot be added again after later changes', () => {
    const cluster = led({ members: ['a', 'b', 'x-1'] });
    cluster.join('x-2');
    cluster.change('a', 'learner x-2');
    cluster.settle();
    cluster.change('a', 'ban x-');
    cluster.settle();
    for (const name of ['a', 'b', 'x-1', 'x-2']) expect(cluster.shape(name)).toBe('a b');
    expect(['x-1', 'x-2'].map((name) => cluster.member(name).status.removed)).toEqual([true, true]);
    cluster.change('a', 'remove b');
    cluster.settle();
    expect(isAccepted(cluster, 'a', 'learner x-3')).toBe(false);
    expect(isAccepted(cluster, 'a', 'learner xa')).toBe(true);
  });

  test('M11 M19 while it is the leader transfers leadership first', () => {
    const cluster = led({ members: ['x-1', 'b', 'c'] });
    cluster.propose('x-1', 'on the way out');
    cluster.change('x-1', 'ban x-');
    cluster.settle();
    expect(['b', 'c']).toContain(cluster.leader);
    expect(cluster.shape(cluster.leader ?? '')).toBe('b c');
    expect(cluster.member(cluster.leader ?? '').commands).toEqual(['on the way out']);
    expect(cluster.member('x-1').status).toMatchObject({ role: 'follower', removed: true });
  });
});

describe('a read-only member', () => {
  test('M18 replicates the log, does not count towards a quorum, and must become a learner before a voter', () => {
    const cluster = led();
    cluster.join('r');
    cluster.change('a', 'reader r');
    cluster.propose('a', 'x');
    cluster.tick(2);
    expect(cluster.member('r').commands).toEqual(['x']);
    expect(isAccepted(cluster, 'a', 'voter r')).toBe(false);
    cluster.isolate('b');
    cluster.isolate('c');
    cluster.propose('a', 'y');
    cluster.tick(2);
    expect(cluster.member('a').commands).toEqual(['x']);
    cluster.heal();
    cluster.tick(2);
    cluster.change('a', 'learner r');
    cluster.tick(2);
    expect(isAccepted(cluster, 'a', 'voter r')).toBe(true);
  });
});

describe('a leader that is removed', () => {
  test.each([
    ['removed', 'remove a', 'b c', true],
    ['demoted', 'learner a', 'b c | a', false],
  ])('M11 transfers leadership only after applying the change in which it is %s', (_, change, after, removed) => {
    const cluster = led();
    const a = cluster.member('a');
    a.slowMachine = true;
    cluster.change('a', change);
    cluster.settle();
    expect(a.status).toMatchObject({ role: 'leader', commit: 2, transferTarget: null });
    cluster.replicate('a', 'on the way out');
    a.slowMachine = false;
    a.apply();
    expect(a.status).toMatchObject({ role: 'leader', transferTarget: 'b' });
    expect(a.raft.propose(new Uint8Array(1))).toEqual({ accepted: false, reason: 'transferring' });
    cluster.settle();

    expect(cluster.leader).toBe('b');
    expect(cluster.shape('a')).toBe(after);
    expect(a.status).toMatchObject({ role: 'follower', removed });
    expect(cluster.member('b').commands).toEqual(['on the way out']);
    expect(cluster.member('b').status.term).toBe(2);
  });

  test('M11 does not count itself towards the commit quorum', () => {
    const cluster = led();
    const a = cluster.member('a');
    a.slowMachine = true;
    cluster.change('a', 'remove a');
    cluster.settle();
    cluster.isolate('b');
    cluster.isolate('c');
    cluster.replicate('a', 'x');
    a.apply();
    cluster.heal();
    cluster.isolate('c');
    cluster.cut('a', 'b', 'one-way');
    const acknowledge = (from: string): void =>
      cluster.deliver(sent(`${from}>a`, 'AppendEntriesResponse', 1, { index: 3 }));
    acknowledge('b');
    expect(a.status).toMatchObject({ role: 'leader', commit: 2 });
    cluster.heal();
    cluster.cut('a', 'b', 'one-way');
    acknowledge('c');
    expect(a.status).toMatchObject({ commit: 3 });
  });

  test('M11 from a group of two makes the remaining member leader', () => {
    const cluster = led({ members: ['a', 'b'] });
    cluster.change('a', 'remove a');
    cluster.settle();
    expect(cluster.leader).toBe('b');
    cluster.replicate('b', 'alone');
    expect(cluster.member('b').commands).toEqual(['alone']);
  });

  test('M11 from a group of two makes the remaining member leader, even if its last appends are lost', () => {
    const cluster = led({ members: ['a', 'b'] });
    const a = cluster.member('a');
    cluster.change('a', 'remove a');
    cluster.work('a');
    // Appends are delayed behind the messages of the other lane.
    const isAppend = (message: Message): boolean => message.kind === 'AppendEntries';
    cluster.deliver(...cluster.take(isAppend));
    while (a.status.role === 'leader') {
      const [next] = cluster.wire.filter((message) => !isAppend(message));
      if (next === undefined) cluster.tick(1, 'a');
      else cluster.deliver(...cluster.take((message) => message === next));
    }
    cluster.isolate('a');
    cluster.take();
    cluster.tick(60, 'b');
    expect(cluster.shape('b')).toBe('b');
    expect(cluster.member('b').status.role).toBe('leader');
  });

  test('M11 steps down after an election timeout when no voter takes over', () => {
    const cluster = led({ options: { checkQuorum: false } });
    cluster.member('a').slowMachine = true;
    cluster.change('a', 'remove a');
    cluster.settle();
    cluster.isolate('a');
    cluster.member('a').apply();
    cluster.tick(9, 'a');
    expect(cluster.member('a').status.role).toBe('leader');
    cluster.tick(1, 'a');
    expect(cluster.member('a').status).toMatchObject({ role: 'follower', leader: null, removed: true });
    cluster.tick(30, 'b', 'c');
    expect(['b', 'c']).toContain(cluster.leader);
  });

  test('M11 retries the leadership transfer until it finds an active voter', () => {
    const cluster = led();
    const a = cluster.member('a');
    a.slowMachine = true;
    cluster.change('a', 'remove a');
    cluster.settle();
    // Tick until a quorum check has just reset `recentlyActive` for all followers.
    while ([...a.status.progress].some(([id, { recentlyActive }]) => id !== a.id && recentlyActive)) a.raft.tick();
    cluster.take();
    a.apply();
    expect(a.status.transferTarget).toBeNull();
    cluster.tick(2);
    expect(a.status.role).toBe('follower');
    expect(cluster.leader).toBe('b');
  });

  test('M11 E16 and crashes before announcing the commit of its removal does not block the next election', () => {
    const cluster = led({ members: ['a', 'b'] });
    const a = cluster.member('a');
    const b = cluster.member('b');
    a.slowMachine = true;
    cluster.change('a', 'remove a');
    cluster.work('a');
    cluster.deliver(...cluster.take());
    cluster.isolate('a');
    cluster.heal();
    cluster.cut('a', 'b', 'one-way');
    cluster.settle();
    cluster.replicate('a', 'longer');
    a.slowMachine = false;
    a.apply();
    a.restart();
    cluster.settle();
    expect([a.status.commit, b.status.commit]).toEqual([2, 1]);

    // `b` needs the vote of `a`, which is no longer a voter and has the longer log.
    cluster.heal();
    cluster.tick(60);
    expect(cluster.leader).toBe('b');
    expect(cluster.shape('b')).toBe('b');
    cluster.replicate('b', 'x');
    expect(b.commands).toEqual(['x']);
  });

  test('M11 by a joint change stays leader until the joint configuration is left', () => {
    const cluster = led();
    cluster.join('d');
    cluster.change('a', 'voter d, remove a', 'joint-explicit');
    cluster.settle();
    expect(cluster.leader).toBe('a');
    cluster.propose('a', 'x');
    cluster.member('a').raft.leaveJoint();
    cluster.settle();
    expect(cluster.leader).toBe('b');
    expect(cluster.shape('b')).toBe('b c d');
    expect(cluster.member('d').commands).toEqual(['x']);
    expect(cluster.member('a').status).toMatchObject({ role: 'follower', removed: true });
  });
});

describe('a change of membership', () => {
  test('M20 survives a restart on every member that has applied it', () => {
    const cluster = led();
    cluster.change('a', 'remove c');
    cluster.settle();
    for (const name of ['a', 'b']) {
      cluster.member(name).restart();
      cluster.work(name);
      expect(cluster.shape(name)).toBe('a b');
    }
  });

  test.each([
    ['pre-votes and', true],
    ['', false],
  ])('M20 spreads through %s votes if a single member knows that it is committed', (_, preVote) => {
    const members = ['a', 'b', 'c', 'd'];
    const cluster = led({ members, options: { preVote } });
    cluster.change('a', 'remove a');
    cluster.work('a');
    cluster.propose('a', 'only for c');
    cluster.work('a');
    cluster.deliver(...cluster.take((message) => message.to === 'c' || !holdsCommand(message)));
    cluster.take(holdsCommand);
    cluster.deliver(...cluster.take());
    // Only `b` learns of the commit. `b` cannot win because `c` has a longer log, and `c` still uses the old
    // configuration, which includes `a`.
    cluster.take();
    cluster.member('a').raft.tick();
    cluster.work('a');
    cluster.deliver(...cluster.take(({ kind, to }) => kind === 'Heartbeat' && to === 'b'));
    cluster.take();
    cluster.isolate('a');
    expect(members.slice(1).map((name) => cluster.shape(name))).toEqual(['b c d', 'a b c d', 'a b c d']);
    cluster.isolate('d');
    cluster.tick(100, 'b', 'c');
    expect(['b', 'c']).toContain(cluster.leader);
    expect(cluster.shape('c')).toBe('b c d');
  });
});
