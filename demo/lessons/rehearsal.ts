/**
 * Computes all runs of a lesson in advance, so that the lesson can step back and forth, open at any step, and be
 * tested.
 */
import { type ClusterRun, SimulatedCluster } from '../../toolkit/simulation/simulated-cluster.ts';
import { Recording } from '../../toolkit/trace/recording.ts';
import { Timeline } from '../view/timeline.ts';
import { actionOf, type Lesson, momentOf, startedMs, type Step } from './lesson.ts';

/** The longest wait for what a step has announced, in milliseconds of the run. */
const timeoutMs = 40_000;

/** A step that was played. */
export interface Scene {
  /** All that was done until its end. */
  readonly run: ClusterRun;
  /** In whole milliseconds of the run. */
  readonly begin: number;
  readonly end: number;
}

/**
 * @param look gets the recording of each step
 * @throws Error for an action that is impossible at its moment, and when what a step waits for does not happen
 */
export function rehearse(
  { setup, steps }: Pick<Lesson, 'setup' | 'steps'>,
  look?: (scene: Scene, recording: Recording) => void,
): readonly Scene[] {
  const scenes: Scene[] = [];
  let cluster = new SimulatedCluster(setup);
  let recording = new Recording();
  cluster.passTo(startedMs);
  for (const step of steps) {
    const start = step.from === undefined ? undefined : scenes[step.from];
    if (start !== undefined) {
      cluster = SimulatedCluster.play(start.run, start.end);
      recording = new Recording();
    }
    if (step.setup !== undefined) {
      cluster = new SimulatedCluster(step.setup);
      cluster.passTo(startedMs);
      recording = new Recording();
    }
    const begin = cluster.now;
    play(step, cluster, recording);
    const scene = { run: cluster.run, begin, end: cluster.now };
    scenes.push(scene);
    look?.(scene, recording);
  }
  return scenes;
}

function play({ say, actions = [], until }: Step, cluster: SimulatedCluster, recording: Recording): void {
  const begin = cluster.now;
  const timeline = new Timeline(recording);
  const take = (): void => {
    recording.add(cluster.take(), cluster.now);
  };
  const fail = (reason: string): never => {
    const described = timeline.events.filter(({ at }) => at >= begin).map(({ text }) => text);
    throw new Error(`"${say}": ${reason}\n${described.join('\n')}`);
  };
  const passUntil = (awaited: string | number, since: number): void => {
    take();
    let moment = momentOf(awaited, since, timeline);
    while (moment === null) {
      const { now } = cluster;
      cluster.step();
      if (cluster.now === now || now > since + timeoutMs) fail(`"${awaited}" does not happen`);
      take();
      moment = momentOf(awaited, since, timeline);
    }
    cluster.passTo(moment);
    take();
  };
  let last = begin;
  for (const action of actions) {
    passUntil(action.after ?? 0, typeof action.after === 'string' ? begin : last);
    const refusal = cluster.act(actionOf(action, recording.pictureAt(cluster.now)));
    if (refusal !== null) fail(refusal);
    last = cluster.now;
  }
  passUntil(until, begin);
}
