/** Entries and snapshot chunks are not sent again while their first copy is in flight: rules R24 and K7. */
import { describe, expect, test } from 'vitest';
import { unknownActivity } from '../../src/core/link-activity.ts';
import type { Message } from '../../src/core/types.ts';
import { Cluster, entries, ledBy, node, ofKind, sent } from './cluster.ts';

const large = 'x'.repeat(2000);

const carriesLarge = (message: Message): boolean =>
  'entries' in message && message.entries.some(({ data }) => data.byteLength === large.length);

describe('R24 an acknowledgement that does not respond to a large probe', () => {
  /** Creates a cluster in which `a` has sent `b` a probe with the entries 3 to 5, which is not delivered yet. */
  function probing() {
    const link = { isDelivering: true };
    const cluster = new Cluster({
      links: { ...unknownActivity, isDelivering: () => link.isDelivering },
      disks: { a: { log: `1: 1:p 1:q 1:${large}`, term: 1 }, b: { log: '1: 1:p', term: 1 } },
    });
    cluster.elect('a');
    cluster.isolate('c');
    for (let i = 0; i < 2; i++) cluster.deliver(...cluster.take());
    const probe = cluster.take(carriesLarge);
    expect(probe).toMatchObject([{ to: 'b', prevIndex: 2 }]);
    const acknowledge = (index: number): void => cluster.deliver(sent('b>a', 'AppendEntriesResponse', 2, { index }));
    return { cluster, link, probe, acknowledge };
  }

  test.each([1, 2, 3])('does not make the leader resend the probe (index %i)', (index) => {
    const { cluster, probe, acknowledge } = probing();
    acknowledge(index);
    expect(cluster.wire.filter(carriesLarge)).toEqual([]);
    cluster.deliver(...probe);
    expect(cluster.member('b').log).toBe(cluster.member('a').log);
  });

  test('does not prevent a retransmission if the probe is lost', () => {
    const { cluster, link, acknowledge } = probing();
    acknowledge(2);
    link.isDelivering = false;
    cluster.tick(2);
    expect(cluster.member('b').commands).toEqual(['p', 'q', large]);
  });

  test.each(['has drained', 'was replaced'])('makes the leader resend the probe at once if the link %s', (how) => {
    const { cluster, link, acknowledge } = probing();
    if (how === 'has drained') link.isDelivering = false;
    else cluster.member('a').raft.reportUnreachable(node('b'));
    acknowledge(2);
    expect(cluster.wire.filter(carriesLarge)).toHaveLength(1);
  });
});

test('R1 a follower accepts the new entries of an append that starts below its commit index', () => {
  const cluster = new Cluster({ disks: { b: { log: '1: 1:p 1:q 1:stale', term: 1, commit: 3 } } });
  const append = { prevIndex: 1, prevTerm: 1, entries: entries('1:p 1:q 2:r 2:s', 2), commit: 4 };
  cluster.deliver(sent('a>b', 'AppendEntries', 2, append));
  expect(cluster.picture().b).toBe('follower of 2, commit 4, log 1: 1:p 1:q 2:r 2:s');
  expect(cluster.wire).toMatchObject([{ kind: 'AppendEntriesResponse', index: 5, conflict: null }]);
});

describe('a source whose term is not durable yet', () => {
  /** Gives `b` a new term and a `Fetch` on each of 20 ticks, and returns its responses after the term is written. */
  function fetchRepeatedly(cluster: Cluster): Message[] {
    const source = cluster.withSlowDisk('b');
    cluster.deliver(sent('c>b', 'Heartbeat', 9));
    for (let question = 1; question <= 20; question++) {
      cluster.deliver(sent('o>b', 'Fetch', 9, { commit: 0, held: null, room: 0, insists: true, question }));
      source.raft.tick();
      cluster.work('b');
    }
    expect(cluster.wire.filter(({ to }) => to === 'o')).toEqual([]);
    source.flushAll();
    cluster.work('b');
    return cluster.take(({ to }) => to === 'o');
  }

  test('D1 responds once to a repeated fetch', () => {
    const cluster = ledBy('a');
    cluster.replicate('a', large);
    expect(fetchRepeatedly(cluster).filter(carriesLarge)).toMatchObject([{ question: 20 }]);
  });

  test('K7 sends each snapshot chunk once', () => {
    const cluster = ledBy('a', { options: { trailingEntries: 0 } });
    cluster.replicate('a', large);
    cluster.compact('b');
    expect(fetchRepeatedly(cluster)).toMatchObject([{ kind: 'CommittedSnapshot', offset: 0 }]);
  });
});

test('K7 a duplicate chunk does not make the leader resend the chunks that the receiver is still writing', () => {
  const cluster = ledBy('a', { options: { trailingEntries: 0, snapshotPartBytes: 100, snapshotWindowBytes: 400 } });
  cluster.isolate('c');
  cluster.replicate('a', large);
  cluster.compact('a');
  cluster.heal();
  cluster.member('a').raft.reportUnreachable(node('c'));
  cluster.member('a').raft.tick();
  cluster.work('a');
  const isChunk = ofKind('InstallSnapshot');
  while (!cluster.wire.some(isChunk) && cluster.wire.length > 0) cluster.deliver(...cluster.take());
  const receiver = cluster.withSlowDisk('c');
  const chunks = cluster.take(isChunk);
  cluster.deliver(...chunks, ...chunks.slice(0, 1));
  receiver.flushOne();
  cluster.work('c');
  cluster.deliver(...cluster.take());
  expect(cluster.take(isChunk)).toMatchObject([{ offset: 400 }]);
});
