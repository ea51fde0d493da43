/** Seeded random runs of the visualizer's cluster, with the actions that a visitor has. */
import type { NodeId } from 'flotilla';
import type { ClusterAction, ClusterSetup } from '../../toolkit/simulation/cluster-actions.ts';
import { SimulatedCluster } from '../../toolkit/simulation/simulated-cluster.ts';
import { Recording } from '../../toolkit/trace/recording.ts';
import { Dice } from '../../toolkit/world/dice.ts';

const steps = 30;
const faults = ['crash', 'leave', 'freeze', 'time-out', 'snapshot', 'transfer', 'promote', 'demote'] as const;

export function recordingOf(cluster: SimulatedCluster): Recording {
  const recording = new Recording();
  recording.add(cluster.take(), cluster.now);
  return recording;
}

/** @param valueOf chooses the value of a write from a number that no other write has */
export function randomRun(
  seed: number,
  setup: Partial<ClusterSetup> = {},
  valueOf: (unique: number) => number = (unique) => unique,
): Recording {
  const dice = new Dice(seed, 0);
  const members = dice.pick([2, 3, 3, 5]);
  const snapshotEntries = dice.pick([4, 20]);
  const cluster = new SimulatedCluster({ seed, members, snapshotEntries, asInThePaper: seed % 5 === 0, ...setup });
  let written = 100;
  const write = (member: NodeId): ClusterAction => ({
    kind: 'write',
    member,
    key: 'x',
    value: `${valueOf(written++)}`,
  });
  cluster.passTo(7000);
  for (let step = 0; step < steps; step++) {
    const member = dice.pick(cluster.members);
    const other = dice.pick(cluster.members);
    if (member === undefined || other === undefined) break;
    const leader = cluster.leader ?? other;
    const repairs = cluster.members.flatMap((id): ClusterAction[] => [
      { kind: cluster.status(id) === null ? 'start' : 'wake', member: id },
    ]);
    const actions = dice.pick<readonly ClusterAction[]>([
      [write(member), write(leader)],
      [write(member), write(member), { kind: 'read', member: other, key: 'x' }],
      [{ kind: 'part', side: [leader] }, write(leader)],
      [{ kind: 'cut', from: member, to: leader }],
      [{ kind: 'heal-all' }, ...repairs],
      [{ kind: 'heal-all' }, ...repairs, write(leader)],
      [{ kind: dice.pick(faults), member }],
      [{ kind: dice.pick(faults), member: leader }],
      [cluster.members.length > members ? { kind: 'promote', member } : { kind: 'add' }],
    ]);
    for (const action of actions) cluster.act(action);
    cluster.passTo(cluster.now + dice.pick([100, 600, 2000, 7000]));
  }
  return recordingOf(cluster);
}
