/** What must be durable before a replica sends or counts it: Raft paper, figure 2; dissertation, section 10.2.1. */
import { bootstrapConfiguration } from '../../src/core/configuration.ts';
import { describe, expect, test } from 'vitest';
import { emptyState } from '../../src/core/initial-state.ts';
import { Raft } from '../../src/core/raft.ts';
import { seededRandom } from '../../src/core/random.ts';
import type { Configuration, HardState, LogStart, PersistentState, Snapshot } from '../../src/core/types.ts';
import { bytes, Cluster, entries, ledBy, node, ofKind, sent } from './cluster.ts';

describe('a vote', () => {
  test('D1 is sent only after term and vote are persisted in one record', () => {
    const cluster = new Cluster();
    const c = cluster.withSlowDisk('c');
    cluster.deliver(sent('a>c', 'RequestVote', 1));

    expect(cluster.wire).toEqual([]);
    expect(c.disk.queue).toMatchObject([{ hardState: { term: 1, vote: 'a' } }]);
    c.flush();
    cluster.work('c');
    expect(cluster.wire).toMatchObject([{ kind: 'RequestVoteResponse', removed: false, granted: true }]);
  });

  test('D1 that was not persisted is discarded by a crash', () => {
    const cluster = new Cluster();
    const c = cluster.withSlowDisk('c');
    cluster.deliver(sent('a>c', 'RequestVote', 1));
    c.restart();
    expect(c.status).toMatchObject({ term: 0, vote: null });
  });

  test('D2 of a candidate for itself must be durable before the candidate requests other votes', () => {
    const cluster = new Cluster({ options: { preVote: false } });
    const a = cluster.withSlowDisk('a');
    cluster.campaign('a');
    expect(a.status).toMatchObject({ role: 'candidate', term: 1 });
    expect(cluster.trace.filter(({ name }) => name === 'SendRequestVote')).toEqual([]);

    a.flush();
    cluster.settle();
    expect(a.status.role).toBe('leader');
  });

  test('D2 requested with log entries that a crash then lost does not elect the restarted candidate', () => {
    const cluster = ledBy('a', { options: { preVote: false } });
    const b = cluster.member('b');
    const c = cluster.member('c');
    c.slowDisk = true;
    cluster.replicate('a', 'committed');
    expect(b.commands).toEqual(['committed']);
    expect(c.status).toMatchObject({ lastIndex: 2, durable: 1 });

    // `c` holds the entry in memory only, and campaigns with it. Then it crashes, campaigns again, and receives the old
    // response.
    cluster.isolate('a');
    for (let i = 0; i < 10; i++) b.raft.tick();
    c.raft.campaign();
    cluster.work('c');
    cluster.deliver(...cluster.take((message) => message.to === b.id));
    const late = cluster.take((message) => message.to === c.id);
    c.restart();
    c.slowDisk = false;
    expect(c.log).toBe('1:');
    c.raft.campaign();
    cluster.work('c');
    cluster.take();
    cluster.deliver(...late);
    expect(c.status.role).toBe('candidate');
  });

  test('D1 is rejected in a new term only after that term is persisted', () => {
    const cluster = new Cluster({ disks: { c: { log: '1:x', term: 1 } } });
    const c = cluster.withSlowDisk('c');
    cluster.deliver(sent('a>c', 'RequestVote', 2));
    expect(cluster.wire).toEqual([]);
    c.flush();
    cluster.work('c');
    expect(cluster.wire).toMatchObject([{ kind: 'RequestVoteResponse', removed: false, granted: false, term: 2 }]);
  });
});

describe('an entry', () => {
  test('D3 is sent before the leader has persisted it, but the leader counts itself only afterwards', () => {
    const cluster = ledBy('a');
    const a = cluster.withSlowDisk('a');
    cluster.isolate('c');
    cluster.propose('a', 'x');
    cluster.work('a');
    expect(cluster.wire.filter(ofKind('AppendEntries'))).toHaveLength(2);

    cluster.settle();
    expect(cluster.member('b').status.lastIndex).toBe(2);
    expect(a.status.commit).toBe(1);
    a.flush();
    expect(a.status.commit).toBe(2);
  });

  test('I8 of a server is sent only after the server has persisted it', () => {
    const cluster = ledBy('a', { options: { persistsFirst: true } });
    const a = cluster.withSlowDisk('a');
    cluster.replicate('a', 'x');
    expect(cluster.member('b').status.lastIndex).toBe(1);
    a.flush();
    cluster.settle();
    expect(cluster.member('b').commands).toEqual(['x']);
  });

  test('D3 of a single voter is not committed before it is persisted (etcd#14370)', () => {
    const cluster = ledBy('a', { members: ['a'] });
    const a = cluster.withSlowDisk('a');
    cluster.replicate('a', 'x');
    expect(a.commands).toEqual([]);
    a.flush();
    cluster.settle();
    expect(a.commands).toEqual(['x']);
  });

  test('D3 can be committed by a majority of followers before the leader has persisted it', () => {
    const cluster = ledBy('a');
    const a = cluster.withSlowDisk('a');
    cluster.replicate('a', 'x');
    expect(a.status.commit).toBe(2);
    expect(cluster.member('b').commands).toEqual(['x']);
  });

  test('R21 is applied by a member only after that member has persisted it', () => {
    const cluster = ledBy('a');
    const a = cluster.withSlowDisk('a');
    cluster.replicate('a', 'x');
    expect(a.commands).toEqual([]);
    a.flush();
    cluster.settle();
    expect(a.commands).toEqual(['x']);
  });

  test('D4 is acknowledged only when durable', () => {
    const cluster = ledBy('a');
    const b = cluster.withSlowDisk('b');
    cluster.propose('a', 'x');
    cluster.work('a');
    cluster.deliver(...cluster.take((message) => message.to === b.id));
    expect(cluster.wire.filter(({ from }) => from === b.id)).toEqual([]);
    b.flush();
    cluster.work('b');
    expect(cluster.wire.filter(({ from }) => from === b.id)).toMatchObject([{ index: 2, conflict: null }]);
  });

  test('D4 received again while its write is pending is acknowledged only after that write', () => {
    const cluster = ledBy('a');
    const b = cluster.withSlowDisk('b');
    cluster.propose('a', 'x');
    cluster.work('a');
    const [append] = cluster.take((message) => message.to === b.id);
    if (append === undefined) throw new Error('nothing was sent');
    cluster.deliver(append, append);
    expect(cluster.wire.filter(({ from }) => from === b.id)).toEqual([]);
    b.flush();
    b.flush();
    cluster.work('b');
    expect(cluster.wire.filter(({ from }) => from === b.id)).toMatchObject([{ index: 2 }, { index: 2 }]);
  });

  test('D7 is written in one batch with the log truncation and the new term', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x 1:y 1:z', term: 1 } } });
    const b = cluster.withSlowDisk('b');
    cluster.deliver(
      sent('a>b', 'AppendEntries', 2, { prevIndex: 1, prevTerm: 1, entries: entries('2:p 2:q', 2), commit: 1 }),
    );
    expect(b.disk.queue).toMatchObject([
      { hardState: { term: 2, commit: 1 }, truncateFrom: 2, entries: [{ index: 2 }, { index: 3 }] },
    ]);
  });
});

describe('a write completion', () => {
  test('D5 out of order stops the replica (openraft#1960)', () => {
    const cluster = ledBy('a', { members: ['a'] });
    const a = cluster.withSlowDisk('a');
    cluster.propose('a', 'x');
    cluster.work('a');
    cluster.propose('a', 'y');
    cluster.work('a');
    const [, second] = a.disk.queue;
    if (second === undefined) throw new Error('one write too few');
    expect(() => a.raft.persisted(second)).toThrow('D5');
  });

  test('D5 for a write that was never issued stops the replica', () => {
    const cluster = ledBy('a', { members: ['a'] });
    const { raft } = cluster.member('a');
    const write = { id: 99, hardState: null, snapshot: null, start: null, truncateFrom: null, entries: [] };
    expect(() => raft.persisted(write)).toThrow(
      'D5: write 99 completed out of order: the oldest pending write is none',
    );
    // A replica that has violated an invariant rejects all further calls.
    expect(() => raft.tick()).toThrow('D5');
  });

  test('D6 does not mark entries as durable that were overwritten since the write began (ABA race)', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x', term: 1 } } });
    const b = cluster.withSlowDisk('b');
    const append = { kind: 'AppendEntries', from: node('a'), to: node('b'), prevIndex: 1, prevTerm: 1 } as const;
    const once = entries('1:y', 2);

    cluster.deliver({ ...append, term: 1, entries: once, commit: 1 });
    cluster.deliver({ ...append, from: node('c'), term: 2, entries: entries('2:p', 2), commit: 1 });
    cluster.deliver({ ...append, term: 3, entries: once, commit: 2 });
    expect(b.log).toBe('1:x 1:y');

    b.flush();
    expect(b.status).toMatchObject({ durable: 1, commit: 2 });
    cluster.work('b');
    expect(b.applied).toHaveLength(1);
    b.flush();
    expect(b.status.durable).toBe(1);
    b.flush();
    expect(b.status.durable).toBe(2);
  });

  test('D4 does not acknowledge entries that are overwritten before the driver calls ready', () => {
    const cluster = new Cluster({ disks: { b: { log: '1:x', term: 1 } } });
    const { raft } = cluster.member('b');
    const append = { kind: 'AppendEntries', to: node('b'), prevIndex: 1, prevTerm: 1, commit: 1 } as const;
    raft.step({ ...append, from: node('a'), term: 1, entries: entries('1:y 1:z', 2) });
    raft.step({ ...append, from: node('c'), term: 2, entries: entries('2:p', 2) });
    cluster.work('b');
    expect(cluster.take()).toMatchObject([{ kind: 'AppendEntriesResponse', to: 'c', index: 2 }]);
  });
});

const founding: LogStart = { index: 0, term: 0, configuration: bootstrapConfiguration(['a', 'b'].map(node)) };
const hardState: HardState = { term: 2, vote: null, commit: 5 };
const snapshot: Snapshot = { ...founding, index: 4, term: 2, id: 'x', bytes: 0, checksum: 0 };
const compacted = {
  hardState,
  start: { ...founding, index: 4, term: 2 },
  entries: entries('2:e 2:f', 5),
  snapshot,
} as const;

const withConfiguration = (
  change: Partial<Record<keyof Configuration, readonly string[]>>,
): Partial<PersistentState> => ({
  ...compacted,
  snapshot: { ...snapshot, configuration: { ...snapshot.configuration, ...(change as object) } },
});

/** Invalid stored states that involve a snapshot. No correct replica can have written them. */
const malformed: readonly [string, Partial<PersistentState>][] = [
  ['a compacted log without a snapshot', { ...compacted, snapshot: null }],
  ['a snapshot beyond the commit index', { ...compacted, snapshot: { ...snapshot, index: 6 } }],
  ['a snapshot beyond the end of the log', { ...compacted, snapshot: { ...snapshot, index: 9 } }],
  ['a snapshot from before the log', { ...compacted, snapshot: { ...snapshot, index: 3 } }],
  ['a snapshot of another term', { ...compacted, snapshot: { ...snapshot, term: 1 } }],
  ['a snapshot of another term than its entry', { ...compacted, snapshot: { ...snapshot, index: 5, term: 1 } }],
  ['a commit index from before the log', { ...compacted, hardState: { ...hardState, commit: 3 } }],
  ['a commit index beyond a compacted log', { ...compacted, hardState: { ...hardState, commit: 7 } }],
  ['a term below that of the snapshot', { ...compacted, entries: [], hardState: { term: 1, vote: null, commit: 4 } }],
  ['a gap after a snapshot', { ...compacted, entries: entries('2:f', 6) }],
  ['a voter that is a learner', withConfiguration({ learners: ['b'] })],
  ['an outgoing voter that is a learner', withConfiguration({ outgoing: ['c'], learners: ['c'] })],
  ['an id in learnersNext that is not an outgoing voter', withConfiguration({ learnersNext: ['c'] })],
  ['a voter that is also in learnersNext', withConfiguration({ outgoing: ['b'], learnersNext: ['b'] })],
  ['members out of order', withConfiguration({ voters: ['b', 'a'] })],
];

describe('on load', () => {
  const load = (state: Partial<PersistentState>): (() => Raft) => {
    const persistent = { ...emptyState(['a', 'b'].map(node)), ...state };
    return () => new Raft({ id: node('a'), persistent, random: seededRandom(1) });
  };

  test.each<[string, Partial<PersistentState>]>([
    ['a commit index above the log', { hardState: { term: 1, vote: null, commit: 2 }, entries: entries('1:x') }],
    ['decreasing terms', { hardState: { term: 2, vote: null, commit: 0 }, entries: entries('2:x 1:y') }],
    ['a gap', { hardState: { term: 1, vote: null, commit: 0 }, entries: entries('1:x', 2) }],
    ['entries of a later term', { hardState: { term: 1, vote: null, commit: 0 }, entries: entries('2:x') }],
    [
      'voters named twice',
      { start: { index: 0, term: 0, configuration: { ...bootstrapConfiguration([]), voters: ['a', 'a'].map(node) } } },
    ],
    ...malformed,
  ])('D10 rejects an invalid stored state: %s', (_, state) => expect(load(state)).toThrow('D10'));

  test.each<[string, Partial<PersistentState>]>([
    ['a log that starts after a snapshot', compacted],
    ['a snapshot in the middle of a log', { ...compacted, snapshot: { ...snapshot, index: 5 } }],
    ['a snapshot with no later entries', { ...compacted, entries: [], hardState: { ...hardState, commit: 4 } }],
    [
      'a snapshot with an uncompacted log',
      { ...compacted, start: founding, entries: entries('1:a 1:b 1:c 2:d'), hardState: { ...hardState, commit: 4 } },
    ],
  ])('D10 accepts a valid stored state: %s', (_, state) => {
    const raft = load(state)();
    expect(raft.status()).toMatchObject({ role: 'follower', applied: state.snapshot?.index });
  });

  test('a replica restores its term, vote and log, and reapplies the committed entries', () => {
    const cluster = ledBy('a');
    cluster.replicate('a', 'x', 'y');
    cluster.replicate('a', 'z');
    const before = cluster.member('b').status;

    cluster.member('b').restart();
    expect(cluster.member('b').status).toMatchObject({ term: 1, vote: 'a', lastIndex: before.lastIndex, commit: 3 });
    cluster.tick(2);
    expect(cluster.member('b').commands).toEqual(['x', 'y', 'z']);
  });

  test('a replica applies entries up to the saved commit index without contacting a peer', () => {
    const cluster = ledBy('a');
    cluster.replicate('a', 'x');
    const b = cluster.member('b');
    expect(b.raft.savedCommit).toBeLessThan(2);
    b.raft.saveCommit();
    cluster.work('b');
    expect(b.raft.savedCommit).toBe(2);
    expect(b.raft.ready()).toBeNull();

    b.restart();
    cluster.work('b');
    expect(b.commands).toEqual(['x']);
  });

  test('a leader that lost unpersisted entries continues from its durable log', () => {
    const cluster = ledBy('a', { members: ['a'] });
    const a = cluster.withSlowDisk('a');
    a.raft.propose([bytes('lost')]);
    cluster.work('a');
    a.restart();
    a.slowDisk = false;
    cluster.campaign('a');
    expect(a.log).toBe('1: 2:');
  });
});
