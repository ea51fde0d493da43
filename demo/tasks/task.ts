/**
 * The task format: plain data, so that teachers can write their own. The student acts freely on a cluster, and the page
 * checks the result, not the steps taken.
 */
import type { ClusterSetup } from '../../toolkit/simulation/cluster-actions.ts';
import type { ClusterRun } from '../../toolkit/simulation/simulated-cluster.ts';
import type { Picture } from '../../toolkit/trace/picture.ts';
import type { Recording } from '../../toolkit/trace/recording.ts';
import type { TraceRecord } from '../../toolkit/trace/records.ts';
import type { Control } from '../view/offered-controls.ts';

/** A part of the aim, and what is true of it now: `2 leaders now: S1 of term 1, S3 of term 2`. */
export interface Goal {
  readonly text: string;
  readonly isDone: boolean;
}

export interface Moment {
  readonly at: number;
  readonly picture: Picture;
  /** What happened in it. */
  readonly records: readonly TraceRecord[];
}

/**
 * Is called for each moment in order, and may remember what it has seen. The first moment is the one before the student
 * acted: what is in it counts for nothing. The task is done at a later one in which all goals are.
 */
export type GoalChecker = (moment: Moment) => readonly Goal[];

export interface Task {
  /** For its address. */
  readonly id: string;
  readonly title: string;
  /** What the student is to bring about, in a sentence or two. */
  readonly aim: string;
  readonly setup: Partial<ClusterSetup>;
  /** What was done to the cluster before the student comes, with the milliseconds since its beginning. */
  readonly before?: ClusterRun['actions'];
  /** When the student comes, in milliseconds since the beginning. */
  readonly from: number;
  /** The controls that its hints use, besides the pause button. If omitted, all are offered. */
  readonly controls?: readonly Control[];
  readonly hints: readonly [first: string, second: string];
  readonly checker: () => GoalChecker;
  /** Why it is possible, and what the protocol makes of it. Shown when the task is solved. */
  readonly because: string;
  /** Where to read more. */
  readonly source: string;
}

/** When the student acted first, in milliseconds since the beginning; null before that. */
export function firstAct({ before = [] }: Task, actions: ClusterRun['actions']): number | null {
  return actions[before.length]?.[0] ?? null;
}

/** Checks what a student did, while the recording of it grows. */
export class Attempt {
  readonly #recording: Recording;
  readonly #checker: GoalChecker;
  /** Goals from a moment on, until the next ones. */
  readonly #goals: { readonly at: number; readonly goals: readonly Goal[] }[] = [];
  /** How many records are judged. */
  #checked: number;
  #doneAt: number | null = null;

  /** @param since when the student acted first */
  constructor(task: Pick<Task, 'checker'>, recording: Recording, since: number) {
    this.#recording = recording;
    this.#checker = task.checker();
    const justBefore = since - 0.001;
    this.#checked = recording.countUntil(justBefore);
    const first: Moment = { at: justBefore, picture: recording.pictureAt(justBefore), records: [] };
    this.#goals.push({ at: justBefore, goals: this.#checker(first) });
  }

  /** How far the student is at a moment. */
  goalsAt(time: number): readonly Goal[] {
    this.#follow(time);
    return (this.#goals.findLast(({ at }) => at <= time) ?? this.#goals[0])?.goals ?? [];
  }

  /** When the task was done; null if it was not yet at a moment. */
  doneBy(time: number): number | null {
    this.#follow(time);
    return this.#doneAt !== null && this.#doneAt <= time ? this.#doneAt : null;
  }

  #follow(time: number): void {
    const { records } = this.#recording;
    const until = this.#recording.countUntil(time);
    while (this.#checked < until) {
      const at = records[this.#checked]?.at ?? time;
      const next = this.#recording.countUntil(at);
      const happened = records.slice(this.#checked, next);
      this.#checked = next;
      const goals = this.#checker({ at, picture: this.#recording.pictureAt(at), records: happened });
      if (JSON.stringify(goals) !== JSON.stringify(this.#goals.at(-1)?.goals)) this.#goals.push({ at, goals });
      if (goals.every(({ isDone }) => isDone)) this.#doneAt ??= at;
    }
  }
}
