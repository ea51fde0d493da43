/** Tests that the visualizer's timeline reports each event once. */
import type { NodeId } from 'flotilla';
import { expect, it } from 'vitest';
import { Timeline } from '../../demo/view/timeline.ts';
import { type ClusterAction, defaultClusterSetup, readAction } from '../../toolkit/simulation/cluster-actions.ts';
import { SimulatedCluster } from '../../toolkit/simulation/simulated-cluster.ts';
import { Recording } from '../../toolkit/trace/recording.ts';

/** Applies the actions to n1, the leader of term 1, and returns the timeline's headlines about n1 from 5 s onwards. */
function toldOfLeader(...script: readonly (readonly [at: number, kind: ClusterAction['kind']])[]): readonly string[] {
  const actions = script.map(([at, kind]) => [at, readAction({ kind, member: 'n1' })] as const);
  const cluster = SimulatedCluster.play({ setup: { ...defaultClusterSetup, seed: 7 }, actions }, 7000);
  const recording = new Recording();
  recording.add(cluster.take(), cluster.now);
  const described = new Timeline(recording).events.filter(
    ({ at, nodes }) => at >= 5000 && nodes.includes('n1' as NodeId),
  );
  return described.map(({ text }) => text);
}

it('a leader that crashes and restarts is reported once as down and once as back', () => {
  expect(toldOfLeader([5000, 'crash'], [6000, 'start'])).toEqual(['A is down.', 'A is back.']);
});

it('a briefly frozen leader is not reported as newly elected when it resumes', () => {
  expect(toldOfLeader([5000, 'freeze'], [5500, 'wake'])).toEqual([
    'A is frozen: it keeps its memory but does not run.',
    'A is back.',
  ]);
});

it('the lane of a follower shows it as down from its crash onwards, and not before', () => {
  const actions = [[5000, readAction({ kind: 'crash', member: 'n2' })]] as const;
  const cluster = SimulatedCluster.play({ setup: { ...defaultClusterSetup, seed: 7 }, actions }, 6000);
  const recording = new Recording();
  recording.add(cluster.take(), cluster.now);
  expect(new Timeline(recording).intervals.get('n2' as NodeId)?.at(-1)).toMatchObject({
    condition: 'gone',
    from: 5000,
  });
});
