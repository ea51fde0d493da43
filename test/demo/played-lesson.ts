/** Plays a lesson and records what happens in each step. */
import type { Lesson, Step } from '../../demo/lessons/lesson.ts';
import { rehearse, type Scene } from '../../demo/lessons/rehearsal.ts';
import { Timeline } from '../../demo/view/timeline.ts';
import type { ClusterAction } from '../../toolkit/simulation/cluster-actions.ts';
import type { Picture } from '../../toolkit/trace/picture.ts';
import type { Recording } from '../../toolkit/trace/recording.ts';

/** A step of a lesson, and what happens in it. */
export interface Played extends Scene {
  readonly step: Step;
  /** The cluster before the step's actions. `described` is the one at the step's start, and `shown` at its end. */
  readonly was: Picture;
  readonly described: Picture;
  readonly shown: Picture;
  readonly actions: readonly ClusterAction[];
  /** The headlines of this step. */
  readonly story: readonly string[];
  readonly recording: Recording;
  /** All steps of the lesson. */
  readonly all: readonly Played[];
  /** Returns the same step played without Flotilla's extensions to Raft, or null if the lesson needs them. */
  readonly inThePaper: () => Played | null;
}

export function play(lesson: Lesson): readonly Played[] {
  const all: Played[] = [];
  const eventCounts = new Map<Recording, number>();
  let paper: readonly Played[] | undefined;
  const inThePaper = (place: number): Played | null => {
    // Uses fixed durations, because the event that a step waits for may never occur without the extensions.
    const steps = lesson.steps.map((step, i) => ({
      ...step,
      until: i === 0 ? 'becomes leader in term 1' : (all[i]?.end ?? 0) - (all[i]?.begin ?? 0),
    }));
    try {
      paper ??= play({ ...lesson, setup: { ...lesson.setup, asInThePaper: true }, steps });
    } catch {
      paper = [];
    }
    return paper[place] ?? null;
  };
  rehearse(lesson, (scene, recording) => {
    const place = all.length;
    const step = lesson.steps[place];
    if (step === undefined) return;
    const before = step.setup === undefined ? all[step.from ?? place - 1] : undefined;
    const described = recording.pictureAt(scene.begin);
    const { events } = new Timeline(recording);
    const story = events.slice(eventCounts.get(recording)).map(({ text }) => text);
    eventCounts.set(recording, events.length);
    all.push({
      ...scene,
      step,
      was: before?.shown ?? described,
      described,
      shown: recording.pictureAt(scene.end),
      actions: scene.run.actions.slice(before?.run.actions.length).map(([, action]) => action),
      story,
      recording,
      all,
      inThePaper: () => inThePaper(place),
    });
  });
  return all;
}
