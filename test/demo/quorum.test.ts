import type { NodeId } from 'flotilla';
import { expect, test } from 'vitest';
import { ClusterRecording } from '../../demo/cluster/cluster-recording.ts';
import { isPartitioned, missingQuorum } from '../../demo/cluster/quorum.ts';
import type { Picture } from '../../toolkit/trace/picture.ts';

const ids = (letters: string): NodeId[] => letters.split('') as NodeId[];

/** Each letter is a member, and A leads. */
function pictureOf({ voters = 'ABC', outgoing = '', running = 'ABC', isolated = '' }): Picture {
  const cluster = new ClusterRecording(() => undefined);
  const context = { state: { term: 1, commit: 1, vote: null }, last: 1, learners: [], leader: null, timer: null };
  for (const node of ids(running)) {
    const role = node === 'A' ? 'leader' : 'follower';
    cluster.add({ ...context, name: 'Commit', node, role, conf: [ids(voters), ids(outgoing)] });
  }
  for (const node of ids(isolated)) cluster.setCuts(node, ids(running.replace(node, '')));
  return cluster.pictureAt(cluster.now);
}

test.each([
  [{ running: '' }, undefined],
  [{ running: 'BC' }, undefined],
  [{ running: 'ADE' }, 'BC'],
  [{ voters: 'A', running: 'BC' }, 'A'],
  [{ voters: 'AB', running: 'A' }, undefined],
  [{ voters: 'AB', running: 'B' }, 'A'],
  [{ voters: 'ABCD', running: 'AB' }, 'CD'],
  [{ outgoing: 'ADE' }, 'DE'],
])('the cluster %j waits for the voters %s', (cluster, absent) => {
  expect(missingQuorum(pictureOf(cluster))?.absent.join('')).toBe(absent);
});

test('a cluster is partitioned only if no voter reaches a majority', () => {
  expect(isPartitioned(pictureOf({ isolated: 'A' }))).toBe(false);
  expect(isPartitioned(pictureOf({ isolated: 'AB' }))).toBe(true);
  expect(isPartitioned(pictureOf({ running: 'ABD', isolated: 'B' }))).toBe(true);
});
