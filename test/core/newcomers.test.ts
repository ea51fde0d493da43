/** When a replica without a log receives the snapshot although no entry is compacted: rule K16. */
import { describe, expect, test } from 'vitest';
import { type Cluster, ledBy, node } from './cluster.ts';

interface History {
  readonly limit?: number;
  readonly command?: string;
  /** The bytes that the snapshot has in addition to its empty state. */
  readonly padding?: number;
}

/** Creates a group whose leader `a` has a log of 20 admissions and one command, and a snapshot of it. */
function visited({ limit = 100, command = 'x', padding = 0 }: History = {}): Cluster {
  const cluster = ledBy('a', { members: ['a'], options: { maxMembershipBytes: limit } });
  for (let i = 0; i < 20; i++) {
    cluster.change('a', `learner visitor${i}`);
    cluster.settle();
  }
  cluster.replicate('a', command);
  // The state of this test machine is its applied entries, which would outweigh any log.
  cluster.member('a').applied = [{ index: 1, term: 1, kind: 'command', data: new Uint8Array(padding) }];
  cluster.compact('a');
  expect(cluster.member('a').status.startIndex).toBe(0);
  return cluster;
}

describe.each(['member', 'subscriber'])('K16 a new %s', (kind) => {
  /** Lets `n` catch up, starting with the first `held` entries, and returns what it has received. */
  function download(cluster: Cluster, held = 0): string {
    const leader = cluster.member('a');
    const hardState = { term: 1, vote: null, commit: held };
    const state = { start: leader.disk.state.start, hardState, entries: leader.entries.slice(0, held) };
    const { raft } = cluster.join('n', state);
    if (kind === 'member') cluster.change('a', 'learner n');
    else raft.fetchFrom(node('a'));
    cluster.tick(30);
    expect(raft.commit).toBe(leader.raft.commit);
    return raft.startIndex > 0 ? 'snapshot' : 'log';
  }

  test('gets the snapshot of a log of admissions', () => {
    expect(download(visited())).toBe('snapshot');
  });

  test.each<[string, History]>([
    ['the admissions are within the limit', { limit: 10_000 }],
    ['commands outweigh the admissions', { command: 'x'.repeat(10_000) }],
    ['the snapshot outweighs the admissions', { padding: 10_000 }],
  ])('gets the log if %s', (_, history) => {
    expect(download(visited(history))).toBe('log');
  });

  test('gets the log if it has a part of it', () => {
    expect(download(visited(), 2)).toBe('log');
  });

  test('gets the log after a transfer has failed', () => {
    const cluster = visited();
    cluster.member('a').disk.read = () => undefined;
    expect(download(cluster)).toBe('log');
  });
});
