/** Resuming the second-newest snapshot (K7, K9) must not keep a replica from receiving the newest one. */
import { expect, test, vi } from 'vitest';
import type { Message } from '../../src/core/types.ts';
import { type Cluster, ledBy, node, ofKind } from './cluster.ts';

const options = { trailingEntries: 4, snapshotPartBytes: 100, snapshotWindowBytes: 100, snapshotTimeoutTicks: 8 };

/** Creates a cluster in which the leader `a` has compacted entries that `c` lacks, into the snapshot `older`. */
function behind(): Cluster {
  const cluster = ledBy('a', { options });
  cluster.isolate('c');
  for (let i = 0; i < 10; i++) cluster.replicate('a', `x${i}`);
  cluster.compact('a', 'older');
  cluster.heal();
  return cluster;
}

/** Ticks the leader, and delivers all messages except the matching ones, which it returns. */
function tickWithout(cluster: Cluster, ticks: number, matches: (message: Message) => boolean): Message[] {
  const withheld: Message[] = [];
  for (let i = 0; i < ticks; i++) {
    cluster.member('a').raft.tick();
    cluster.work('a');
    while (cluster.wire.length > 0) {
      withheld.push(...cluster.take(matches));
      cluster.deliver(...cluster.take());
    }
  }
  return withheld;
}

const incomingAt = (cluster: Cluster, name: string): string | undefined =>
  cluster.member(name).raft.incomingSnapshot?.snapshot.id;

test('K7 a late response does not make the leader resume a snapshot that the member has dropped for a newer one', () => {
  const cluster = behind();
  const isResponse = ofKind('InstallSnapshotResponse');
  const late = tickWithout(cluster, 3, isResponse);
  expect(incomingAt(cluster, 'c')).toBe('older');
  cluster.propose('a', 'y');
  tickWithout(cluster, 1, isResponse);
  cluster.compact('a', 'newer');
  tickWithout(cluster, options.snapshotTimeoutTicks, isResponse);
  expect(incomingAt(cluster, 'c')).toBe('newer');
  // The first response arrives, and the later ones are lost with the link.
  cluster.deliver(...late.slice(0, 1));
  cluster.isolate('c');
  cluster.member('a').raft.reportUnreachable(node('c'));
  cluster.tick(2 * options.snapshotTimeoutTicks, 'a');
  cluster.recover();
  expect(cluster.member('c').commands).toEqual(cluster.member('a').commands);
});

test('K7 a subscriber receives the newest snapshot if the one that it holds a part of has become unreadable', () => {
  const cluster = behind();
  const observer = cluster.join('o');
  observer.raft.fetchFrom(node('a'), true);
  cluster.work('o');
  tickWithout(cluster, 1, (message) => message.kind === 'CommittedSnapshot' && message.offset > 0);
  expect(incomingAt(cluster, 'o')).toBe('older');
  cluster.member('a').raft.reportUnreachable(node('o'));
  cluster.replicate('a', 'y');
  cluster.compact('a', 'newer');
  const { disk } = cluster.member('a');
  const read = disk.read.bind(disk);
  vi.spyOn(disk, 'read').mockImplementation((snapshot) => (snapshot.id === 'older' ? undefined : read(snapshot)));
  for (let attempt = 0; attempt < 3; attempt++) {
    observer.raft.fetchFrom(node('a'), true);
    cluster.tick(20);
  }
  expect(observer.commands).toEqual(cluster.member('a').commands);
});
