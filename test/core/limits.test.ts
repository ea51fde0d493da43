/** Size and flow-control limits, none of which may block progress: rules R14, R17, R18 and C5. */
import { describe, expect, test } from 'vitest';
import type { AppendEntries, Message } from '../../src/core/types.ts';
import { bytes, type Cluster, ledBy, node, sent } from './cluster.ts';

const appends = (cluster: Cluster, to: string): AppendEntries[] =>
  cluster
    .take((message) => message.to === node(to))
    .filter((message): message is AppendEntries => message.kind === 'AppendEntries');

const answer = (index: number): Message => sent('b>a', 'AppendEntriesResponse', 1, { index });

function led(options: ConstructorParameters<typeof Cluster>[0] = {}): Cluster {
  const cluster = ledBy('a', options);
  return cluster;
}

/** The size that every limit counts for an entry with one byte of data. */
const weight = 17;

describe('an append', () => {
  test('R17 carries entries up to `maxMessageBytes`, and later appends carry the rest', () => {
    const cluster = led({ options: { maxMessageBytes: 3 * weight } });
    cluster.propose('a', 'p', 'q', 'r', 's', 't', 'u', 'v', 'w');
    cluster.work('a');
    expect(appends(cluster, 'b').map(({ entries }) => entries.length)).toEqual([3, 3, 2]);
  });

  test('R17 carries one entry that is larger than the limit, alone', () => {
    const cluster = led({ options: { maxMessageBytes: 3 * weight } });
    cluster.propose('a', 'p', 'x'.repeat(1000), 'q');
    cluster.work('a');
    expect(appends(cluster, 'b').map(({ entries }) => entries.length)).toEqual([1, 1, 1]);
  });

  test('R13 batches all 64 proposals made between two calls of `ready`', () => {
    const cluster = led();
    for (let i = 0; i < 64; i++) cluster.propose('a', String(i));
    cluster.work('a');
    expect(appends(cluster, 'b').map(({ entries }) => entries.length)).toEqual([64]);
  });

  test.each([
    ['messages', { maxInflightMessages: 2 }],
    ['bytes', { maxInflightBytes: 2 * weight }],
  ])('R14 waits for an acknowledgement when the limit of in-flight %s is reached', (_, limit) => {
    const cluster = led({ options: { maxMessageBytes: weight, ...limit } });
    cluster.propose('a', 'p', 'q', 'r', 's', 't');
    cluster.work('a');
    expect(appends(cluster, 'b')).toHaveLength(2);
    const a = cluster.member('a');
    expect(a.status.progress.get(node('b'))).toMatchObject({ inflight: 2, paused: true, next: 4 });
    a.raft.step(answer(2));
    cluster.work('a');
    expect(appends(cluster, 'b')).toMatchObject([{ prevIndex: 3 }]);
    // One acknowledgement releases all the appends that it covers.
    a.raft.step(answer(4));
    cluster.work('a');
    expect(appends(cluster, 'b')).toMatchObject([{ prevIndex: 4 }, { prevIndex: 5 }]);
  });

  test('R14 no longer counts as in flight after the follower changes to the probe state', () => {
    const cluster = led({ options: { maxInflightMessages: 2, maxMessageBytes: weight } });
    cluster.propose('a', 'p', 'q', 'r', 's', 't');
    cluster.work('a');
    cluster.take();
    const a = cluster.member('a');
    a.raft.reportUnreachable(node('b'));
    expect(a.status.progress.get(node('b'))).toMatchObject({ state: 'probe', inflight: 0, next: 2 });
  });

  test('R17 of any size is sent when nothing is in flight', () => {
    const cluster = led({ options: { maxInflightBytes: 1, maxMessageBytes: 1 } });
    cluster.propose('a', 'x'.repeat(100), 'y'.repeat(100));
    cluster.work('a');
    expect(appends(cluster, 'b')).toHaveLength(1);
  });
});

describe('a proposal', () => {
  const full = { maxUncommittedBytes: 3 * weight };

  test('R18 C5 is rejected as a whole above `maxUncommittedBytes`, and accepted again after a commit', () => {
    const cluster = led({ options: full });
    const { raft } = cluster.member('a');
    cluster.propose('a', 'p', 'q');
    expect(raft.propose(['r', 's'].map(bytes))).toEqual({ accepted: false, reason: 'too-much-uncommitted' });
    expect(raft.lastIndex).toBe(3);
    expect(raft.propose(bytes('r'))).toMatchObject({ accepted: true });
    expect(raft.propose(bytes('s'))).toMatchObject({ accepted: false });
    cluster.settle();
    expect(raft.propose(bytes('s'))).toMatchObject({ accepted: true });
  });

  test('R18 of any size is accepted when no entry is uncommitted', () => {
    const cluster = led({ options: full });
    expect(cluster.member('a').raft.propose(bytes('x'.repeat(1000)))).toMatchObject({ accepted: true });
    cluster.settle();
    expect(cluster.member('c').commands).toHaveLength(1);
  });

  test('R18 that exceeds the uncommitted limit blocks neither a membership change nor the first entry of a term', () => {
    const configuration = { voters: ['a', 'b', 'c'].map(node) };
    const cluster = led({ members: ['a', 'b', 'c', 'd'], configuration, options: { maxUncommittedBytes: 1 } });
    const { raft } = cluster.member('a');
    cluster.propose('a', 'x'.repeat(100));
    expect(raft.proposeMembership([{ kind: 'add-learner', id: node('d') }])).toMatchObject({ accepted: true });
    cluster.settle();
    cluster.propose('a', 'x'.repeat(100));
    cluster.work('a');
    cluster.member('a').raft.transferLeadership(node('b'));
    cluster.settle();
    expect(cluster.leader).toBe('b');
    expect(cluster.member('b').log.endsWith(' 2:')).toBe(true);
  });

  test('R18 from an earlier term as leader does not count towards the uncommitted limit', () => {
    const cluster = led({ options: { ...full, checkQuorum: false } });
    cluster.isolate('a');
    cluster.replicate('a', 'p', 'q', 'r');
    cluster.campaign('b');
    cluster.heal();
    cluster.tick(2);
    expect(cluster.leader).toBe('b');
    cluster.campaign('a');
    cluster.tick(1);
    expect(cluster.leader).toBe('a');
    expect(cluster.member('a').raft.propose(['p', 'q', 'r'].map(bytes))).toMatchObject({ accepted: true });
  });
});

describe('a `Ready`', () => {
  test('R17 R21 contains committed entries up to `maxCommittedBytes`, but at least one', () => {
    const pages: number[][] = [];
    const cluster = led({
      members: ['a'],
      options: { maxCommittedBytes: 2 * weight },
      take: (raft) => {
        const ready = raft.ready();
        if (ready !== null && ready.committed.length > 0) pages.push(ready.committed.map(({ index }) => index));
        return ready;
      },
    });
    pages.length = 0;
    cluster.replicate('a', 'p', 'q', 'r', 'x'.repeat(1000), 's', 't', 'u');
    expect(pages).toEqual([[2, 3], [4], [5], [6, 7], [8]]);
  });
});
