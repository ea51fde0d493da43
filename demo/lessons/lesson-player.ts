/** Steps through a lesson, forward and back. Each step shows part of a run that `rehearsal.ts` has computed. */
import type { ClusterRun } from '../../toolkit/simulation/simulated-cluster.ts';
import type { Recording } from '../../toolkit/trace/recording.ts';
import type { Frame, Player } from '../lab/player.ts';
import type { StepControl } from '../lab/step-control.ts';
import { type Lesson, startedMs } from './lesson.ts';
import type { Scene } from './rehearsal.ts';

export interface Place {
  /** From 0. */
  readonly step: number;
  /** A step is introduced while time stands still, then it plays, and in the end it has shown what comes of it. */
  readonly phase: 'introduced' | 'playing' | 'shown';
}

/** @returns null at the end of the lesson */
export function placeAfter({ step, phase }: Place, steps: number): Place | null {
  if (phase === 'introduced') return { step, phase: 'playing' };
  if (phase === 'playing') return { step, phase: 'shown' };
  return step + 1 < steps ? { step: step + 1, phase: 'introduced' } : null;
}

/** @returns null at the beginning of the lesson */
export function placeBefore({ step, phase }: Place): Place | null {
  if (phase !== 'introduced') return { step, phase: 'introduced' };
  return step > 0 ? { step: step - 1, phase: 'shown' } : null;
}

export interface LessonState {
  readonly place: Place;
  /** What the visitor has answered in each step. */
  readonly answers: ReadonlyMap<number, number>;
}

/** What a lesson needs of the player. */
export interface Stage extends Pick<
  Player,
  'begin' | 'open' | 'pause' | 'play' | 'rehearse' | 'seek' | 'setSpeed' | 'subscribe'
> {
  readonly frame: Pick<Frame, 'isPlaying' | 'recorded' | 'run' | 'time'>;
  readonly recording: Pick<Recording, 'end'>;
}

export class LessonPlayer implements StepControl {
  readonly #lesson: Lesson;
  readonly #player: Stage;
  #scenes: Promise<readonly Scene[]> | null = null;
  readonly #listeners = new Set<() => void>();
  /** What the player shows; null while it opens that. */
  #scene: Scene | null = null;
  #opening: Promise<void> = Promise.resolve();
  #isResumed: boolean;
  state: LessonState;

  /**
   * @param firstStep from 0; one that is beyond the last opens the lesson at its end
   * @param isResumed the player shows the student's own run, which stays until the lesson moves
   */
  constructor(lesson: Lesson, player: Stage, firstStep = 0, isResumed = false) {
    this.#isResumed = isResumed;
    this.#lesson = lesson;
    this.#player = player;
    const last = lesson.steps.length - 1;
    const place: Place = firstStep > last ? { step: last, phase: 'shown' } : { step: firstStep, phase: 'introduced' };
    this.state = { place, answers: new Map() };
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  /** Shows the place where the lesson is, and follows the player. @returns what ends that */
  readonly start = (): (() => void) => {
    if (!this.#isResumed) {
      // The first text speaks of members that can be seen.
      if (this.state.place.step === 0) void this.#player.begin(this.#lesson.setup, startedMs);
      this.#show();
    }
    return this.#player.subscribe(() => {
      const { place } = this.state;
      const { isPlaying, time } = this.#player.frame;
      if (this.#scene === null || !isPlaying || place.phase === 'shown') return;
      const isIntroduced = place.phase === 'introduced';
      if ((!isIntroduced && time < this.#scene.end) || !this.#isOpen(this.#scene.run)) return;
      // Another button than that of the lesson lets time pass.
      if (isIntroduced) this.#set({ ...this.state, place: { ...place, phase: 'playing' } });
      else this.next();
    });
  };

  readonly next = (): boolean => this.#go(placeAfter(this.state.place, this.#lesson.steps.length));

  readonly back = (): boolean => this.#go(placeBefore(this.state.place));

  readonly showsOwnRun = (): boolean => (this.#scene === null ? !this.#isResumed : this.#isOpen(this.#scene.run));

  answer(answer: number): void {
    const { place, answers } = this.state;
    this.#set({ place, answers: new Map([...answers, [place.step, answer]]) });
  }

  #set(state: LessonState): void {
    this.state = state;
    for (const listener of this.#listeners) listener();
  }

  #go(place: Place | null): boolean {
    if (place === null) return false;
    this.#scene = null;
    this.#isResumed = false;
    this.#set({ ...this.state, place });
    this.#show();
    return true;
  }

  /** The visitor may do something to the cluster at any time. That is not a part of the lesson. */
  #isOpen(run: ClusterRun): boolean {
    const { frame } = this.#player;
    return frame.recorded === null && JSON.stringify(frame.run) === JSON.stringify(run);
  }

  /** What the player opens late would take the place of what the visitor has gone to since: one after the other. */
  #show(): void {
    const { place } = this.state;
    this.#player.pause();
    this.#opening = this.#opening.then(() => (this.state.place === place ? this.#open(place) : undefined));
  }

  async #open(place: Place): Promise<void> {
    const player = this.#player;
    this.#scenes ??= player.rehearse(this.#lesson);
    const scene = (await this.#scenes)[place.step];
    if (scene === undefined) return;
    const { run, begin, end } = scene;
    if (!this.#isOpen(run) || player.recording.end < end) await player.open(run, end);
    if (this.state.place !== place) return;
    player.seek(place.phase === 'shown' ? end : begin);
    player.setSpeed(place.phase === 'playing' ? (this.#lesson.steps[place.step]?.speed ?? 1) : 1);
    this.#scene = scene;
    if (place.phase === 'playing') player.play();
  }
}
