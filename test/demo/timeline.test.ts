/** What happened, as the lab tells it: each thing once. */
import { type NodeId, Recording } from 'flotilla/devtools';
import { type ClusterAction, defaultClusterSetup, readAction, SimulatedCluster } from 'flotilla/simulation';
import { expect, it } from 'vitest';
import { Timeline } from '../../demo/view/timeline.ts';

/** What is told of n1, which leads term 1, after something was done to it. */
function toldOfLeader(...deeds: readonly (readonly [at: number, kind: ClusterAction['kind']])[]): readonly string[] {
  const actions = deeds.map(([at, kind]) => [at, readAction({ kind, member: 'n1' })] as const);
  const cluster = SimulatedCluster.play({ setup: { ...defaultClusterSetup, seed: 7 }, actions }, 7000);
  const recording = new Recording();
  recording.add(cluster.take(), cluster.now);
  const told = new Timeline(recording).headlines.filter(
    ({ at, nodes }) => at >= 5000 && nodes.includes('n1' as NodeId),
  );
  return told.map(({ text }) => text);
}

it('a leader that crashes is gone, and is back after its start', () => {
  expect(toldOfLeader([5000, 'crash'], [6000, 'start'])).toEqual(['A is down.', 'A is back.']);
});

it('a leader that was frozen for a moment has not begun to lead anew', () => {
  expect(toldOfLeader([5000, 'freeze'], [5500, 'wake'])).toEqual([
    'A is frozen: it keeps its memory but does not run.',
    'A is back.',
  ]);
});
