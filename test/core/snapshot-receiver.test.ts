/** Snapshots and compaction: paper, section 7; dissertation, chapter 5. */
import { describe, expect, test } from 'vitest';
import { bootstrapConfiguration } from '../../src/core/configuration.ts';
import type { RaftOptions } from '../../src/core/options.ts';
import { seededRandom } from '../../src/core/random.ts';
import type { Entry, InstallSnapshot, Message, Snapshot, Term } from '../../src/core/types.ts';
import { cases } from '../cases.ts';
import { bytes, Cluster, type ClusterInit, encodeMachine, entries, ledBy, node, ofKind, sent } from './cluster.ts';
import { same } from './safety.ts';

const to = (name: string) => (message: Message) => message.to === node(name);
const isPart = (message: Message): message is InstallSnapshot => message.kind === 'InstallSnapshot';

const tight: Partial<RaftOptions> = { trailingEntries: 0, snapshotPartBytes: 100, snapshotWindowBytes: 300 };

const progress = (cluster: Cluster, of: string) => cluster.member(cluster.leader ?? '').status.progress.get(node(of));

/** Creates a cluster in which the leader `a` has compacted entries that `c` missed in a partition, now healed. */
function behind(init: ClusterInit = {}): Cluster {
  const cluster = ledBy('a', { ...init, options: { ...tight, ...init.options } });
  cluster.isolate('c');
  for (let i = 0; i < 8; i++) cluster.replicate('a', `x${i}`);
  cluster.compact('a');
  cluster.heal();
  return cluster;
}

/** Like `behind`, but runs until the first snapshot chunks are queued on `wire`. */
function sending(init: ClusterInit = {}): Cluster {
  const cluster = behind(init);
  cluster.take();
  cluster.member('a').raft.tick();
  cluster.work('a');
  cluster.deliver(...cluster.take(ofKind('Heartbeat')));
  cluster.deliver(...cluster.take(ofKind('HeartbeatResponse')));
  // The append was lost, which the next response reveals.
  for (let i = 0; i < 5 && !cluster.wire.some(isPart); i++) {
    cluster.deliver(...cluster.take(to('c')));
    cluster.deliver(...cluster.take(to('a')));
    if (!cluster.wire.some(isPart)) cluster.member('a').raft.tick();
    cluster.work('a');
  }
  return cluster;
}

/** Builds a snapshot, with its bytes, of commands that are in no member's log. */
function foreignSnapshot(of: Partial<Snapshot> & { readonly index: number }): Snapshot & { readonly data: Uint8Array } {
  const log = entries(Array.from({ length: of.index }, (_, i) => `1:s${i}`).join(' '));
  const data = encodeMachine(log);
  const configuration = bootstrapConfiguration(['a', 'b', 'c'].map(node));
  return { term: 1, configuration, id: 'foreign', bytes: data.byteLength, checksum: 0, data, ...of };
}

function part(
  { data, ...snapshot }: Snapshot & { readonly data: Uint8Array },
  offset: number,
  length: number,
  { from = 'a', term = 2 }: { readonly from?: string; readonly term?: Term } = {},
): InstallSnapshot {
  return sent(`${from}>b`, 'InstallSnapshot', term, { snapshot, offset, data: data.subarray(offset, offset + length) });
}

/** The response of `c` to the snapshot transfer that `sending` starts, without the offset. */
const answerOfC = {
  kind: 'InstallSnapshotResponse',
  from: node('c'),
  to: node('a'),
  term: 1,
  snapshotIndex: 9,
  snapshotId: 'by a',
} as const;

describe('a snapshot', () => {
  test('K1 is sent only to members that need a compacted entry', () => {
    const cluster = behind();
    cluster.tick(4);
    expect(cluster.member('c').commands).toEqual(cluster.member('a').commands);
    expect(cluster.member('c').status).toMatchObject({ startIndex: 9, snapshotIndex: 9, commit: 9, applied: 9 });
    const receivers = cluster.trace.flatMap((event) =>
      event.name === 'SendInstallSnapshot' ? [event.message.to] : [],
    );
    expect(new Set(receivers)).toEqual(new Set(['c']));
  });

  test('K1 is not sent while the log still has the entries that the follower needs', () => {
    const cluster = behind({ options: { trailingEntries: 100 } });
    cluster.tick(4);
    expect(cluster.member('c').commands).toEqual(cluster.member('a').commands);
    expect(cluster.trace.filter(({ name }) => name === 'SendInstallSnapshot')).toEqual([]);
  });

  test('K1 is not sent to an unreachable member', () => {
    const cluster = ledBy('a', { options: tight });
    cluster.isolate('c');
    cluster.tick(21, 'a', 'b');
    cluster.replicate('a', 'x', 'y');
    cluster.compact('a');
    cluster.tick(30, 'a', 'b');
    expect(cluster.trace.filter(({ name }) => name === 'SendInstallSnapshot')).toEqual([]);
    cluster.heal();
    cluster.tick(6);
    expect(cluster.member('c').commands).toEqual(['x', 'y']);
  });

  test('K1 in transfer pauses appends to its receiver only', () => {
    const cluster = sending();
    expect(progress(cluster, 'c')).toMatchObject({ state: 'snapshot', pendingSnapshot: 9, paused: true });
    cluster.propose('a', 'later');
    cluster.work('a');
    expect(cluster.wire.filter(ofKind('AppendEntries'))).toMatchObject([{ to: 'b' }]);

    cluster.tick(3);
    expect(progress(cluster, 'c')).toMatchObject({ state: 'replicate', match: 10, pendingSnapshot: null });
    expect(cluster.member('c').commands).toEqual(cluster.member('a').commands);
  });

  test('K1 transfer without progress times out, and restarts when the receiver reconnects (etcd#10225)', () => {
    const cluster = sending({ options: { snapshotTimeoutTicks: 12 } });
    cluster.take();
    cluster.isolate('c');
    cluster.tick(11, 'a', 'b');
    expect(progress(cluster, 'c')?.state).toBe('snapshot');
    cluster.tick(1, 'a', 'b');
    expect(progress(cluster, 'c')).toMatchObject({ state: 'probe', pendingSnapshot: null });
    cluster.tick(30, 'a', 'b');
    expect(progress(cluster, 'c')?.state).toBe('probe');

    cluster.heal();
    cluster.tick(6);
    expect(cluster.member('c').commands).toEqual(cluster.member('a').commands);
  });

  test('K1 reported as failed is replaced by the newest snapshot', () => {
    const cluster = sending();
    cluster.take();
    const { raft } = cluster.member('a');
    raft.reportSnapshot(node('c'), 'failed');
    expect(progress(cluster, 'c')).toMatchObject({ state: 'probe', match: 1, next: 2 });
    cluster.replicate('a', 'later');
    cluster.compact('a');
    cluster.tick(6);
    expect(cluster.member('c').commands).toEqual(cluster.member('a').commands);
    expect(cluster.member('c').status.startIndex).toBe(10);
  });

  test('K1 reported as finished makes the leader probe from the entry after it', () => {
    const cluster = sending();
    cluster.take();
    cluster.member('a').raft.reportSnapshot(node('c'), 'finished');
    expect(progress(cluster, 'c')).toMatchObject({ state: 'probe', next: 10, paused: true });
    // A report about a member with no transfer in progress has no effect.
    cluster.member('a').raft.reportSnapshot(node('b'), 'failed');
    expect(progress(cluster, 'b')?.state).toBe('replicate');
    // The report was false. The leader detects that and recovers.
    cluster.tick(6);
    expect(cluster.member('c').commands).toEqual(cluster.member('a').commands);
  });

  test('K2 transfer ends when the receiver acknowledges an entry still in the log, even below the snapshot index', () => {
    const cluster = sending({ options: { trailingEntries: 4 } });
    expect(progress(cluster, 'c')).toMatchObject({ state: 'snapshot', pendingSnapshot: 9 });
    const { raft } = cluster.member('a');
    const answer = sent('c>a', 'AppendEntriesResponse', 1);
    raft.step({ ...answer, index: 3 });
    expect(progress(cluster, 'c')).toMatchObject({ state: 'snapshot', match: 3 });
    raft.step({ ...answer, index: 6 });
    expect(progress(cluster, 'c')).toMatchObject({ state: 'replicate', match: 6, next: 7, pendingSnapshot: null });
  });

  test('R11 transfer is not aborted by a stale rejection', () => {
    const cluster = sending();
    const conflict = { index: 0, term: 0 };
    cluster.member('a').raft.step(sent('c>a', 'AppendEntriesResponse', 1, { index: 5, conflict }));
    expect(progress(cluster, 'c')?.state).toBe('snapshot');
  });

  test('K3 at or below the commit index is ignored, and answered with that index', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x 1:y 1:z', term: 2, commit: 2 } } });
    cluster.deliver(part(foreignSnapshot({ index: 2 }), 0, 10_000));
    const b = cluster.member('b');
    expect(b.log).toBe('1:x 1:y 1:z');
    expect(b.status.snapshotIndex).toBe(0);
    expect(cluster.wire).toMatchObject([{ kind: 'AppendEntriesResponse', index: 2, conflict: null }]);
  });

  test('K3 whose last entry is already in the log only advances the commit index', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x 1:y 1:z', term: 2, commit: 0 } } });
    cluster.deliver(part(foreignSnapshot({ index: 2 }), 0, 10_000));
    const b = cluster.member('b');
    expect(b.log).toBe('1:x 1:y 1:z');
    expect(b.status).toMatchObject({ commit: 2, startIndex: 0 });
    expect(b.commands).toEqual(['x', 'y']);
    expect(cluster.wire).toMatchObject([{ kind: 'AppendEntriesResponse', index: 2, conflict: null }]);
  });

  test('K3 that conflicts with the log replaces the whole log (openraft#559, #753)', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x 1:y 1:p 1:q 1:r', term: 2, commit: 1 } } });
    const snapshot = foreignSnapshot({ index: 4, term: 2 });
    cluster.deliver(part(snapshot, 0, 10_000));
    const b = cluster.member('b');
    expect(b.log).toBe('');
    expect(b.status).toMatchObject({ startIndex: 4, lastIndex: 4, commit: 4, applied: 4, snapshotIndex: 4 });
    expect(b.disk.state).toMatchObject({ entries: [], start: { index: 4, term: 2 }, snapshot: { index: 4 } });
    expect(b.commands).toEqual(['s0', 's1', 's2', 's3']);
    b.restart();
    expect(b.status).toMatchObject({ startIndex: 4, commit: 4, applied: 4 });
  });

  test.each(['pre-candidate', 'candidate'] as const)('K4 makes a %s a follower of its sender', (role) => {
    const cluster = new Cluster({ options: { preVote: role === 'pre-candidate' } });
    const b = cluster.member('b');
    b.raft.campaign();
    cluster.work('b');
    expect(b.status.role).toBe(role);
    cluster.take();
    cluster.deliver(part(foreignSnapshot({ index: 3 }), 0, 10, { term: b.status.term === 0 ? 1 : b.status.term }));
    expect(b.status).toMatchObject({ role: 'follower', leader: 'a' });
  });

  test('K5 carries the configuration as of its last entry (matrixone#23281)', () => {
    const cluster = ledBy('a', { members: ['a', 'b', 'c', 'd'], options: tight, configuration: three });
    cluster.member('a').raft.proposeMembership([{ kind: 'add-voter', id: node('d') }]);
    cluster.isolate('d');
    cluster.settle();
    const snapshot = cluster.compact('a');
    expect(snapshot).toMatchObject({ index: 2, term: 1, configuration: { version: 2, voters: ['a', 'b', 'c', 'd'] } });
    cluster.heal();
    cluster.tick(4);
    const d = cluster.member('d');
    expect(d.status.configuration).toEqual(snapshot.configuration);
    d.restart();
    expect(d.status.configuration).toEqual(snapshot.configuration);
  });

  test('K5 carries a complete joint configuration, which the receiver can later leave', () => {
    const cluster = ledBy('a', { members: ['a', 'b', 'c', 'd', 'e'], options: tight, configuration: three });
    cluster.isolate('d');
    cluster.member('a').raft.proposeMembership(
      [
        { kind: 'add-voter', id: node('d') },
        { kind: 'add-voter', id: node('e') },
        { kind: 'add-learner', id: node('c') },
      ],
      { transition: 'joint-explicit' },
    );
    cluster.settle();
    const { configuration } = cluster.compact('a');
    expect(configuration).toMatchObject({
      voters: ['a', 'b', 'd', 'e'],
      outgoing: ['a', 'b', 'c'],
      learnersNext: ['c'],
    });
    cluster.heal();
    cluster.tick(4);
    const d = cluster.member('d');
    expect(d.status.configuration).toEqual(configuration);
    d.restart();
    expect(d.status.configuration).toEqual(configuration);
    cluster.member('a').raft.leaveJoint();
    cluster.tick(2);
    expect(d.status.configuration).toMatchObject({ voters: ['a', 'b', 'd', 'e'], outgoing: [], learners: ['c'] });
  });

  test('K6 M8 replaces the configuration of the receiver, also after a restart (openraft#1808)', () => {
    // `b` has a configuration that the group never committed: `d` and `e` are voters, and `a` and `c` are not.
    const cluster = new Cluster({ configuration: { voters: ['b', 'd', 'e'].map(node) } });
    const b = cluster.member('b');
    cluster.deliver(part(foreignSnapshot({ index: 3, term: 2 }), 0, 10_000));
    expect(b.status.configuration.voters).toEqual(['a', 'b', 'c']);
    b.restart();
    expect(b.status.configuration.voters).toEqual(['a', 'b', 'c']);
    b.raft.campaign();
    cluster.work('b');
    expect(new Set(cluster.take(ofKind('RequestPreVote')).map((message) => message.to))).toEqual(new Set(['a', 'c']));
  });

  test('K6 is acknowledged and applied only after it is durable', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x 1:y', term: 2, commit: 1 } } });
    const b = cluster.member('b');
    cluster.settle();
    b.slowDisk = true;
    cluster.deliver(part(foreignSnapshot({ index: 4, term: 2 }), 0, 10_000));
    // The chunk is written first, then the batch that installs the snapshot.
    b.flushAll();
    cluster.work('b');
    expect(b.disk.queue).toMatchObject([
      { snapshot: { index: 4 }, start: { index: 4, term: 2 }, truncateFrom: 5, hardState: { commit: 4 }, entries: [] },
    ]);
    expect(cluster.wire.filter(ofKind('AppendEntriesResponse'))).toEqual([]);
    expect(b.status).toMatchObject({ commit: 4, durable: 1, applied: 1, snapshotIndex: 0 });
    expect(b.commands).toEqual(['x']);

    b.flush();
    cluster.work('b');
    expect(cluster.take(ofKind('AppendEntriesResponse'))).toMatchObject([{ index: 4, conflict: null }]);
    expect(b.status).toMatchObject({ commit: 4, durable: 4, applied: 4, snapshotIndex: 4 });
    expect(b.commands).toHaveLength(4);
  });

  describe('K29 and the append that continues it', () => {
    const snapshot = foreignSnapshot({ index: 4, term: 2 });
    const append = sent('a>b', 'AppendEntries', 2, {
      prevIndex: 4,
      prevTerm: 2,
      entries: entries('2:x 2:y', 5),
      commit: 6,
    });

    function receiving(length: number): Cluster {
      const cluster = new Cluster({ disks: { b: { log: '', term: 2, commit: 0 } } });
      cluster.withSlowDisk('b');
      cluster.deliver(part(snapshot, 0, length), append);
      return cluster;
    }

    function finishWrites(cluster: Cluster): void {
      cluster.member('b').slowDisk = false;
      cluster.member('b').flushAll();
      cluster.work('b');
    }

    test('are acknowledged together, and survive a restart', () => {
      const cluster = receiving(snapshot.bytes);
      expect(cluster.wire).toEqual([]);
      finishWrites(cluster);
      expect(cluster.take(ofKind('AppendEntriesResponse')).at(-1)).toMatchObject({ index: 6, conflict: null });
      cluster.member('b').restart();
      cluster.work('b');
      expect(cluster.member('b').commands).toEqual(['s0', 's1', 's2', 's3', 'x', 'y']);
    });

    test('are not combined while a chunk is missing', () => {
      const { wire } = receiving(10);
      expect(wire.filter(ofKind('AppendEntriesResponse'))).toMatchObject([{ index: 4, conflict: { index: 0 } }]);
    });

    test('are not combined once another leader has taken over', () => {
      const cluster = receiving(snapshot.bytes);
      cluster.deliver(sent('c>b', 'Heartbeat', 3, { commit: 0, round: 1, roundTrip: 0 }));
      finishWrites(cluster);
      expect(cluster.member('b').status).toMatchObject({ lastIndex: 4, commit: 4 });
    });
  });

  test('K6 lost in a crash before it was durable is sent again', () => {
    const cluster = sending();
    const c = cluster.withSlowDisk('c');
    cluster.settle();
    while (!c.disk.tasks.some(({ kind }) => kind === 'write')) {
      c.flushAll();
      cluster.work('c');
      cluster.settle();
    }
    c.restart();
    c.slowDisk = false;
    expect(c.status).toMatchObject({ startIndex: 0, applied: 0 });
    expect(progress(cluster, 'c')?.state).toBe('snapshot');
    cluster.tick(10);
    expect(c.commands).toEqual(cluster.member('a').commands);
  });

  test('K6 D6 is not considered durable when an earlier write completes', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x', term: 2, commit: 1 } } });
    const b = cluster.member('b');
    cluster.settle();
    b.slowDisk = true;
    const log = entries('1:y 1:p 1:q 1:r 1:s', 2);
    const append = sent('a>b', 'AppendEntries', 2);
    cluster.deliver({ ...append, prevIndex: 1, prevTerm: 1, entries: log, commit: 2 });
    const [older] = b.disk.queue;
    const message = part(foreignSnapshot({ index: 4, term: 2 }), 0, 10_000);
    b.raft.step(message);
    const ready = b.raft.ready();
    const [staged] = ready?.snapshotParts ?? [];
    if (staged === undefined || older === undefined) throw new Error('nothing to keep');
    b.raft.partStaged(staged);
    cluster.work('b');
    expect(b.status).toMatchObject({ commit: 4, durable: 1 });
    b.raft.persisted(older);
    // The older write counts only up to the old commit index, where its entries are known to match the snapshot.
    expect(b.status.durable).toBe(2);
    cluster.work('b');
    expect(cluster.wire).not.toContainEqual(expect.objectContaining({ kind: 'AppendEntriesResponse', index: 4 }));
  });

  test('K6 is discarded if the log catches up while its chunks are being staged', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x', term: 2, commit: 1 } } });
    const b = cluster.withSlowDisk('b');
    cluster.deliver(part(foreignSnapshot({ index: 3 }), 0, 10_000));
    const append = sent('a>b', 'AppendEntries', 2);
    cluster.deliver({ ...append, prevIndex: 1, prevTerm: 1, entries: entries('1:y 1:z 1:w', 2), commit: 4 });
    b.flushAll();
    cluster.work('b');
    b.flushAll();
    cluster.settle();
    expect(b.log).toBe('1:x 1:y 1:z 1:w');
    expect(b.status).toMatchObject({ startIndex: 0, snapshotIndex: 0, commit: 4, applied: 4 });
  });

  test('K6 once installed lets later appends succeed, and stale appends are answered with the commit index', () => {
    const cluster = new Cluster();
    const b = cluster.member('b');
    cluster.deliver(part(foreignSnapshot({ index: 4 }), 0, 10_000));
    cluster.take();
    const append = sent('a>b', 'AppendEntries', 2);
    cluster.deliver({ ...append, prevIndex: 1, prevTerm: 1, entries: entries('1:s1 1:s2', 2), commit: 4 });
    cluster.deliver({ ...append, prevIndex: 4, prevTerm: 1, entries: entries('2:t', 5), commit: 5 });
    expect(cluster.take(ofKind('AppendEntriesResponse'))).toMatchObject([{ index: 4 }, { index: 5 }]);
    expect(b.commands).toEqual(['s0', 's1', 's2', 's3', 't']);
    // R7: the commit index of a heartbeat never exceeds what the follower has acknowledged.
    const heartbeat = sent('a>b', 'Heartbeat', 2);
    cluster.deliver({ ...heartbeat, commit: 5 });
    expect(() => cluster.deliver({ ...heartbeat, commit: 6 })).toThrow('R7');
  });

  test('E14 that waits to be applied keeps its receiver from campaigning', () => {
    const cluster = new Cluster();
    const { raft } = cluster.member('b');
    raft.step(part(foreignSnapshot({ index: 4 }), 0, 10_000));
    const first = raft.ready();
    if (first === null) throw new Error('nothing to keep');
    raft.advance(first);
    const ready = raft.ready();
    raft.campaign();
    expect(raft.status().role).toBe('follower');
    if (!ready?.write) throw new Error('nothing to write');
    raft.persisted(ready.write);
    raft.campaign();
    expect(raft.status().role).toBe('follower');
    raft.applied(4);
    raft.campaign();
    expect(raft.status().role).toBe('pre-candidate');
  });
});

const three = { voters: ['a', 'b', 'c'].map(node) };

describe('snapshot chunks', () => {
  const snapshot = foreignSnapshot({ index: 6, term: 2 });
  const offsets = (cluster: Cluster): unknown[] =>
    cluster.take(ofKind('InstallSnapshotResponse')).map((message) => 'offset' in message && message.offset);

  test('K7 may be reordered or duplicated: only the next chunk is stored, and the response gives the next offset', () => {
    const cluster = new Cluster();
    const size = Math.ceil(snapshot.bytes / 3);
    cluster.deliver(part(snapshot, size, size));
    cluster.deliver(part(snapshot, 0, size));
    cluster.deliver(part(snapshot, 0, size));
    cluster.deliver(part(snapshot, 2 * size, size));
    expect(offsets(cluster)).toEqual([0, size, size, size]);
    cluster.deliver(part(snapshot, size, size));
    cluster.deliver(part(snapshot, 2 * size, size));
    expect(cluster.member('b').commands).toHaveLength(6);
    // A late chunk arrives after the snapshot is installed.
    cluster.take();
    cluster.deliver(part(snapshot, 0, size));
    expect(cluster.take()).toMatchObject([{ kind: 'AppendEntriesResponse', index: 6 }]);
  });

  test('of an empty snapshot count as no progress until they are stored', () => {
    const { raft } = new Cluster().member('b');
    raft.step(part({ ...snapshot, bytes: 0 }, 0, 0));
    expect(raft.receivedShare).toBe(0);
  });

  test('K7 that exceed the snapshot size are discarded', () => {
    const cluster = new Cluster();
    cluster.deliver({ ...part(snapshot, 0, 10), data: new Uint8Array(snapshot.bytes + 1) });
    expect(offsets(cluster)).toEqual([0]);
    expect(cluster.member('b').status.startIndex).toBe(0);
  });

  test('K7 with a stale term are ignored', () => {
    const cluster = new Cluster({ disks: { b: { term: 3 } } });
    cluster.deliver(part(snapshot, 0, 10_000));
    expect(cluster.wire).toMatchObject([{ kind: 'HeartbeatResponse', term: 3 }]);
    expect(cluster.member('b').status).toMatchObject({ startIndex: 0, leader: null });
  });

  test('K7 from a new leader resume the transfer of the same snapshot', () => {
    const cluster = new Cluster();
    const half = Math.ceil(snapshot.bytes / 2);
    cluster.deliver(part(snapshot, 0, half));
    cluster.take();
    cluster.deliver(part(snapshot, 0, 10, { from: 'c', term: 3 }));
    expect(offsets(cluster)).toEqual([half]);
    cluster.deliver(part(snapshot, half, half, { from: 'c', term: 3 }));
    expect(cluster.member('b').commands).toHaveLength(6);
  });

  test('K7 with another snapshot id restart the transfer at offset 0', () => {
    const cluster = new Cluster();
    const other = { ...snapshot, id: 'other' };
    cluster.deliver(part(snapshot, 0, 50));
    cluster.deliver(part(other, 50, 50));
    expect(offsets(cluster)).toEqual([50, 0]);
    cluster.deliver(part(other, 0, 10_000));
    expect(cluster.member('b').commands).toHaveLength(6);
    expect(cluster.member('b').disk.state.snapshot).toMatchObject({ id: 'other' });
  });

  test('K7 of an older snapshot from the same leader are ignored', () => {
    const cluster = new Cluster();
    cluster.deliver(part(snapshot, 0, 50));
    cluster.take();
    cluster.deliver(part(foreignSnapshot({ index: 3 }), 0, 10_000));
    expect(cluster.wire).toEqual([]);
    cluster.deliver(part(snapshot, 50, 10_000));
    expect(cluster.member('b').status.startIndex).toBe(6);
  });

  test('K7 of an older snapshot are accepted from a new leader', () => {
    const cluster = new Cluster();
    cluster.deliver(part(snapshot, 0, 50));
    cluster.take();
    cluster.deliver(part(foreignSnapshot({ index: 3 }), 0, 10_000, { from: 'c', term: 3 }));
    expect(cluster.member('b').status.startIndex).toBe(3);
  });

  test('K7 reported as corrupt are requested again, and later reports about the corrupt chunks are ignored', () => {
    const cluster = new Cluster();
    const { raft } = cluster.member('b');
    cluster.deliver(sent('a>b', 'Heartbeat', 2));
    raft.step(part(snapshot, 0, 50));
    raft.step(part(snapshot, 50, 10_000));
    const [first, last] = raft.ready()?.snapshotParts ?? [];
    if (first === undefined || last === undefined) throw new Error('too few parts');
    raft.partsDamaged(first.snapshot);
    expect(raft.ready()?.messages).toMatchObject([{ kind: 'InstallSnapshotResponse', offset: 0 }]);

    raft.step(part(snapshot, 0, 10_000));
    raft.partStaged(last);
    raft.partsDamaged(last.snapshot);
    expect(raft.status().commit).toBe(0);
    const [again] = raft.ready()?.snapshotParts ?? [];
    if (again === undefined) throw new Error('too few parts');
    raft.partStaged(again);
    expect(raft.status().commit).toBe(6);
  });

  test('K7 still queued for staging are dropped when an earlier chunk is reported as corrupt', () => {
    const { raft } = new Cluster().member('b');
    raft.step(part(snapshot, 0, 50));
    const [first] = raft.ready()?.snapshotParts ?? [];
    if (first === undefined) throw new Error('too few parts');
    raft.step(part(snapshot, 50, 50));
    raft.partsDamaged(first.snapshot);
    expect(raft.ready()?.snapshotParts).toEqual([]);
  });

  test('K7 that finish staging after the receiver became leader are not acknowledged', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x', term: 2 } } });
    const b = cluster.member('b');
    cluster.settle();
    b.raft.step(part(snapshot, 0, 50));
    const parts = b.raft.ready()?.snapshotParts ?? [];
    cluster.campaign('b');
    expect(b.status.role).toBe('leader');
    for (const staged of parts) b.raft.partStaged(staged);
    expect(b.raft.ready()).toBeNull();
  });

  test('K7 are pipelined up to `snapshotWindowBytes`, and at least one is always sent', () => {
    const cluster = sending();
    expect(cluster.take(isPart)).toMatchObject([{ offset: 0 }, { offset: 100 }, { offset: 200 }]);
    const { raft } = cluster.member('a');
    raft.step({ ...answerOfC, offset: 100 });
    cluster.work('a');
    expect(cluster.take(isPart)).toMatchObject([{ offset: 300 }]);
    // Responses for another snapshot, or with an offset beyond its size, are ignored.
    raft.step({ ...answerOfC, snapshotIndex: 8, offset: 300 });
    raft.step({ ...answerOfC, snapshotId: 'by b', offset: 300 });
    raft.step({ ...answerOfC, offset: 1_000_000 });
    cluster.work('a');
    expect(cluster.take(isPart)).toEqual([]);

    const narrow = sending({ options: { snapshotPartBytes: 500, snapshotWindowBytes: 1 } });
    expect(narrow.take(isPart)).toHaveLength(1);
  });

  test('K7 are sent in order even if their reads complete out of order', () => {
    const cluster = sending();
    const { raft } = cluster.member('a');
    const parts = cluster.take(isPart).filter(isPart);
    const [first, second, third] = parts;
    if (first === undefined || second === undefined || third === undefined) throw new Error('too few parts');
    // The leader requests the chunks again, and the test completes the reads in reverse order.
    raft.reportUnsent(first);
    raft.step({ ...answerOfC, offset: 0 });
    raft.tick();
    const reads = raft.ready()?.snapshotReads ?? [];
    expect(reads.map(({ offset }) => offset)).toEqual([0, 100, 200]);
    for (const read of [...reads].reverse()) {
      expect(cluster.wire.filter(isPart)).toEqual([]);
      raft.partRead(read, new Uint8Array(read.length));
      if (read.offset > 0) expect(raft.ready()?.messages.filter(isPart) ?? []).toEqual([]);
    }
    expect(raft.ready()?.messages.filter(isPart)).toMatchObject([{ offset: 0 }, { offset: 100 }, { offset: 200 }]);
  });

  test('K7 R13 that the transport refused are resent after the next response from the receiver', () => {
    const cluster = sending();
    const { raft } = cluster.member('a');
    const [, second] = cluster.take(isPart).filter(isPart);
    if (second === undefined) throw new Error('too few parts');
    raft.reportUnsent(second);
    raft.tick();
    cluster.work('a');
    expect(cluster.take(isPart)).toEqual([]);

    raft.step({ ...answerOfC, offset: 100 });
    cluster.work('a');
    expect(cluster.take(isPart)).toMatchObject([{ offset: 100 }, { offset: 200 }, { offset: 300 }]);

    raft.reportUnsent({ ...second, offset: 200 });
    raft.tick();
    cluster.work('a');
    const heartbeat = cluster.take(to('c')).find((message) => message.kind === 'Heartbeat');
    const round = heartbeat?.round ?? 0;
    raft.step({ kind: 'HeartbeatResponse', from: node('c'), to: node('a'), term: 1, round });
    raft.tick();
    cluster.work('a');
    expect(cluster.take(isPart)).toMatchObject([{ offset: 200 }, { offset: 300 }]);
    // Acknowledged chunks are not resent, and reports about another transfer are ignored.
    raft.reportUnsent({ ...second, offset: 0 });
    raft.reportUnsent({ ...second, offset: 100, snapshot: { ...second.snapshot } });
    raft.step({ ...answerOfC, offset: 200 });
    cluster.work('a');
    expect(cluster.take(isPart)).toMatchObject([{ offset: 400 }]);
  });

  test('K7 that are lost are sent again after a few heartbeats', () => {
    const cluster = sending();
    cluster.take(isPart);
    cluster.tick(12);
    expect(cluster.member('c').commands).toEqual(cluster.member('a').commands);
  });

  test('K7 whose read completes after the transfer was aborted are not sent', () => {
    const cluster = sending({ options: { snapshotPartBytes: 100 } });
    const { raft } = cluster.member('a');
    const [sent] = cluster.take(isPart).filter(isPart);
    if (sent === undefined) throw new Error('nothing was sent');
    raft.reportSnapshot(node('c'), 'failed');
    raft.partRead({ to: node('c'), snapshot: sent.snapshot, offset: 0, length: 100 }, sent.data);
    cluster.work('a');
    expect(cluster.wire.filter(isPart)).toEqual([]);
  });

  test('K7 of an empty snapshot are a single empty message, which installs it', () => {
    const cluster = new Cluster();
    const empty = { ...foreignSnapshot({ index: 3 }), bytes: 0, data: new Uint8Array(0) };
    cluster.deliver(part(empty, 0, 0));
    cluster.deliver(part(empty, 0, 0));
    expect(cluster.member('b').status).toMatchObject({ startIndex: 3, commit: 3, applied: 3 });
  });
});

describe('compaction', () => {
  const withLog = (options: Partial<RaftOptions> = {}): Cluster => {
    const cluster = ledBy('a', { members: ['a'], options: { ...tight, ...options } });
    cluster.replicate('a', 'p', 'q', 'r', 's', 't', 'u', 'v', 'w', 'x');
    return cluster;
  };

  test('K8 goes no further than a durable snapshot', () => {
    const cluster = withLog();
    const a = cluster.member('a');
    expect(a.raft.compact()).toBe(0);
    a.slowDisk = true;
    a.takeSnapshot();
    cluster.work('a');
    expect(a.raft.compact()).toBe(0);
    a.flushAll();
    cluster.propose('a', 'y');
    expect(a.raft.compact()).toBe(10);
    expect(a.log).toBe('1:y');
    expect(a.raft.compact()).toBe(10);
  });

  test('K8 goes no further than the requested index', () => {
    const cluster = withLog();
    const a = cluster.member('a');
    a.takeSnapshot();
    cluster.work('a');
    expect(a.raft.compact(4)).toBe(4);
    expect(a.raft.compact(3)).toBe(4);
    cluster.work('a');
    expect(a.disk.state).toMatchObject({ start: { index: 4, term: 1 }, snapshot: { index: 10 } });
    expect(a.disk.state.entries.map(({ index }) => index)).toEqual([5, 6, 7, 8, 9, 10]);
  });

  test('K8 retains `trailingEntries` entries, or fewer if `trailingBytes` is reached first', () => {
    const cluster = withLog({ trailingEntries: 4 });
    cluster.compact('a');
    expect(cluster.member('a').status.startIndex).toBe(6);

    // Each entry counts as 17 bytes here.
    const small = withLog({ trailingEntries: 4, trailingBytes: 2 * 17 });
    small.compact('a');
    expect(small.member('a').status.startIndex).toBe(8);

    const none = withLog({ trailingEntries: 4, trailingBytes: 0 });
    none.compact('a');
    expect(none.member('a').status.startIndex).toBe(10);
  });

  test('K8 retains the entries after a snapshot that is being transferred (dgraph#2707)', () => {
    const cluster = sending();
    cluster.take();
    for (let i = 0; i < 5; i++) {
      cluster.propose('a', `later${i}`);
      cluster.work('a');
      cluster.deliver(...cluster.take((message) => message.to !== node('c')));
      cluster.deliver(...cluster.take((message) => message.from === node('b')));
      cluster.compact('a', `newer${i}`);
      // K9: only two snapshots are retained, so a third, which would evict the one in transfer, is not stored.
      expect(cluster.member('a').status).toMatchObject({ startIndex: 9, snapshotIndex: 10 });
      cluster.take(to('c'));
    }
    // After the transfer completes, the follower therefore needs only entries, not another snapshot.
    cluster.tick(12);
    expect(cluster.member('c').commands).toEqual(cluster.member('a').commands);
    expect(cluster.member('c').status.startIndex).toBe(9);
    cluster.compact('a', 'newest');
    expect(cluster.member('a').status.startIndex).toBe(14);
  });

  test('K8 retains the term of the last compacted entry, so that replication continues without a snapshot (R1)', () => {
    const cluster = ledBy('a', { options: tight });
    cluster.replicate('a', 'x', 'y');
    for (const name of ['a', 'b', 'c']) cluster.compact(name);
    cluster.replicate('a', 'z');
    cluster.campaign('b');
    cluster.tick(3);
    for (const member of cluster.members.values()) expect(member.commands).toEqual(['x', 'y', 'z']);
    expect(cluster.trace.filter(({ name }) => name === 'SendInstallSnapshot')).toEqual([]);
  });

  test('K8 followed by a restart restores the state from the snapshot and the remaining log', () => {
    const cluster = withLog({ trailingEntries: 2 });
    const a = cluster.member('a');
    cluster.compact('a');
    cluster.replicate('a', 'y', 'z');
    a.raft.saveCommit();
    cluster.work('a');
    const { commands } = a;
    a.restart();
    expect(a.status).toMatchObject({ startIndex: 8, snapshotIndex: 10, applied: 10, commit: 12 });
    cluster.work('a');
    expect(a.commands).toEqual(commands);
  });

  test('K8 during a pending write loses no entry', () => {
    const cluster = withLog();
    const a = cluster.member('a');
    a.takeSnapshot();
    cluster.work('a');
    a.slowDisk = true;
    cluster.propose('a', 'y');
    cluster.work('a');
    cluster.propose('a', 'z');
    expect(a.raft.compact()).toBe(10);
    cluster.work('a');
    expect(a.disk.queue).toMatchObject([
      { entries: [{ index: 11 }], start: null },
      { entries: [{ index: 12 }], start: { index: 10 } },
    ]);
    a.flushAll();
    cluster.settle();
    expect(a.commands.slice(-2)).toEqual(['y', 'z']);
    a.restart();
    expect(a.log).toBe('1:y 1:z');
  });

  test('K9 uses the previous snapshot until the write of the new snapshot is durable', () => {
    const cluster = withLog();
    const a = cluster.member('a');
    cluster.compact('a', 'first');
    cluster.replicate('a', 'y');
    a.slowDisk = true;
    const second = a.takeSnapshot('second');
    cluster.work('a');
    expect(a.status.snapshotIndex).toBe(10);
    // The commit index is already durable: a sole voter stores it with the entry.
    expect(a.disk.state.hardState.commit).toBe(11);
    expect(a.disk.queue).toMatchObject([{ snapshot: { id: 'second' } }]);
    a.restart();
    expect(a.status).toMatchObject({ snapshotIndex: 10, applied: 10 });

    a.slowDisk = false;
    cluster.campaign('a');
    cluster.compact('a', 'third');
    // A snapshot that is not newer than the current one is ignored.
    a.raft.snapshotTaken(second);
    cluster.settle();
    expect(a.disk.state.snapshot?.id).toBe('third');
  });

  test('K9 does not replace a received snapshot with an older local snapshot that finishes later', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x 1:y', term: 2, commit: 2 } } });
    const b = cluster.member('b');
    cluster.settle();
    const point = b.snapshotPoint;
    b.slowDisk = true;
    cluster.deliver(part(foreignSnapshot({ index: 4, term: 2 }), 0, 10_000));
    b.flushAll();
    cluster.work('b');
    expect(b.disk.queue).toMatchObject([{ snapshot: { index: 4 } }]);

    // The local snapshot finishes only now, while the write of the received snapshot is already pending.
    b.raft.snapshotTaken({ ...point, id: 'own', bytes: 0, checksum: 0 });
    cluster.work('b');
    expect(b.disk.queue).toHaveLength(1);
    b.flushAll();
    b.restart();
    expect(b.status).toMatchObject({ startIndex: 4, snapshotIndex: 4 });
  });

  test('K5 ignores a snapshot beyond the applied index', () => {
    const cluster = withLog();
    const { raft, snapshotPoint } = cluster.member('a');
    raft.snapshotTaken({ ...snapshotPoint, index: 11, id: 'early', bytes: 0, checksum: 0 });
    expect(raft.ready()).toBeNull();
  });

  test('K5 cannot start a snapshot while a received snapshot waits to be applied', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x 1:y', term: 2, commit: 2 } } });
    const b = cluster.member('b');
    cluster.settle();
    b.slowDisk = true;
    const configuration = bootstrapConfiguration(['a', 'b', 'd'].map(node));
    cluster.deliver(part(foreignSnapshot({ index: 4, term: 2, configuration }), 0, 10_000));
    b.flushAll();
    cluster.work('b');
    expect(b.status).toMatchObject({ applied: 2, configuration });
    expect(b.raft.snapshotPoint()).toBeNull();
    b.flush();
    cluster.work('b');
    expect(b.raft.snapshotPoint()).toEqual({ index: 4, term: 2, configuration });
  });
});

describe('on random schedules', () => {
  const seeds = Array.from({ length: cases(60) }, (_, i) => i + 1);
  let installed = 0;
  let compactions = 0;

  test.each(seeds)(
    'K3 K6 K8 all members apply the same entries despite compaction, message loss and crashes (seed %i)',
    (seed) => {
      const random = seededRandom(seed, 7);
      const chance = (percent: number): boolean => random.below(100) < percent;
      const names = ['a', 'b', 'c', 'd', 'e'].slice(0, 3 + 2 * random.below(2));
      const cluster = new Cluster({
        members: names,
        seed,
        options: {
          electionTicks: 6,
          trailingEntries: random.below(4),
          snapshotPartBytes: 40 + random.below(400),
          snapshotWindowBytes: 500,
          snapshotTimeoutTicks: 30,
        },
      });
      const committed: Entry[] = [];
      const leaders: Map<number, string> = new Map();
      let seen = 0;
      let proposed = 0;
      const check = (): void => {
        for (const event of cluster.trace.slice(seen)) {
          if (event.name === 'BecomeLeader') {
            expect(leaders.get(event.state.term) ?? event.node).toBe(event.node);
            leaders.set(event.state.term, event.node);
          }
          if (event.name === 'SnapshotInstalled') installed++;
        }
        seen = cluster.trace.length;
        for (const { applied, status } of cluster.members.values()) {
          expect(status.startIndex).toBeLessThanOrEqual(status.commit);
          applied.forEach((entry, i) => {
            committed[i] ??= entry;
            if (entry.index !== i + 1 || !same(committed[i], entry)) {
              throw new Error(`two members applied different entries at ${entry.index}`);
            }
          });
        }
      };
      const loss = random.below(30);
      for (let i = 0; i < 3000; i++) {
        const name = names[random.below(names.length)] ?? 'a';
        const member = cluster.member(name);
        if (chance(12)) member.raft.tick();
        else if (chance(13)) member.raft.propose([bytes(String(proposed++))]);
        else if (random.below(200) === 0) member.restart();
        else if (random.below(59) === 0) {
          cluster.heal();
          if (chance(80)) cluster.isolate(chance(30) ? (cluster.leader ?? name) : name);
        } else if (chance(4)) member.slowDisk = !member.slowDisk;
        else if (chance(5)) {
          const before = member.status.startIndex;
          if (member.raft.snapshotPoint() !== null) cluster.compact(name, `${name}${i}`);
          if (member.status.startIndex > before) compactions++;
        } else if (member.disk.tasks.length > 0 && chance(60)) member.flushOne();
        else {
          const [message] = cluster.wire.splice(random.below(Math.max(1, cluster.wire.length)), 1);
          if (message !== undefined && !chance(loss)) {
            cluster.deliver(message);
            if (chance(5)) cluster.wire.push(message);
          }
        }
        cluster.work(name);
        if (i % 10 === 0) check();
      }

      cluster.recover();
      cluster.propose(cluster.leader ?? 'nobody', 'last');
      cluster.tick(10);
      check();
      for (const member of cluster.members.values()) {
        expect(member.commands).toEqual(cluster.member(cluster.leader ?? '').commands);
        expect(member.commands.at(-1)).toBe('last');
      }
    },
  );

  test('K3 enough snapshots were installed and logs compacted for the check to be meaningful', () => {
    expect(installed).toBeGreaterThan(seeds.length);
    expect(compactions).toBeGreaterThan(seeds.length * 10);
  });
});
