/**
 * Plays a simulated cluster: holds the recording and the displayed time. At the end of the recording the simulation
 * continues. An action at an earlier time starts a new branch, and the previous branch is kept.
 */
import { type ClusterAction, type ClusterSetup, readSetup } from '../../toolkit/simulation/cluster-actions.ts';
import type { ClusterRun } from '../../toolkit/simulation/simulated-cluster.ts';
import type { Picture } from '../../toolkit/trace/picture.ts';
import { Recording } from '../../toolkit/trace/recording.ts';
import type { Lesson } from '../lessons/lesson.ts';
import type { Scene } from '../lessons/rehearsal.ts';
import { type Ask, ClusterWorker } from './cluster-worker.ts';
import {
  acted,
  type Branch,
  branchesOf,
  doneAgain,
  type History,
  nothingDone,
  type Played,
  takenBack,
} from './history.ts';
import type { Answer, Request, RunState, SearchState } from './protocol.ts';

/** A moment this close to the end counts as the end, in milliseconds of the run. */
const closeMs = 60;
/** The playback speed for a run found by the search, whose messages take only tens of milliseconds. */
const harmSpeed = 0.25;
/** How long a run found by the search continues, in milliseconds. */
const harmShownMs = 500;
/** The most real time, in milliseconds, that playback catches up after the page was paused. */
const longestFrameMs = 100;

export const speeds = [0.1, 0.25, 0.5, 1, 2, 5, 10] as const;

/** The displayed state. It is replaced by a new object on every change. */
export interface Frame extends RunState {
  /** The moment that is shown, in milliseconds since the beginning of the run. */
  readonly time: number;
  readonly picture: Picture;
  readonly isPlaying: boolean;
  readonly speed: number;
  /**
   * What is recorded here, if the run is one that was played elsewhere: nothing can be done to it. Null for a cluster.
   */
  readonly recorded: { readonly title: string; readonly seed: number | null } | null;
  readonly history: History;
  /** What is being read or computed, if something is that takes the place of what is shown. */
  readonly awaited: string | null;
}

/**
 * A recording holds the records of one run only. A request can wait behind a load that replaces the run, so each one
 * checks in its turn that the run for which it was made is still shown.
 */
export class Player {
  readonly #worker: ClusterWorker;
  #isAsking = false;
  /** The last load that was requested, until it ends. */
  #loading: Promise<void> | null = null;
  readonly #listeners = new Set<() => void>();
  recording: Recording = new Recording();
  frame: Frame;
  #shownAt: number | null = null;

  constructor(worker: Worker) {
    this.#worker = new ClusterWorker(worker);
    this.frame = {
      time: 0,
      picture: this.recording.pictureAt(0),
      isPlaying: false,
      speed: 1,
      run: { setup: readSetup({}), actions: [] },
      recorded: null,
      broken: null,
      refusal: null,
      violation: null,
      harm: null,
      isLinearizable: true,
      hash: '',
      history: nothingDone,
      awaited: 'Loading the cluster…',
    };
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  #show(changes: Partial<Frame>): void {
    const time = changes.time ?? this.frame.time;
    this.frame = { ...this.frame, ...changes, picture: this.recording.pictureAt(time) };
    for (const listener of this.#listeners) listener();
  }

  /** Advances the cluster that is shown, unless something else is shown by the time that the request could be sent. */
  #advance(request: Request, show: (answer: Answer) => void): Promise<void> {
    const { recording } = this;
    return this.#worker.inTurn(async (ask) => {
      if (this.recording === recording) show(await this.#extend(ask, request));
    });
  }

  /** Computes something beside what is shown. */
  #ask(request: Request): Promise<Answer> {
    return this.#worker.inTurn((ask) => this.#extend(ask, request));
  }

  /** Adds what the worker's cluster has done to the recording. That cluster lives on behind a trace or a seed. */
  async #extend(ask: Ask, request: Request): Promise<Answer> {
    const recording = this.frame.recorded === null ? this.recording : null;
    const answer = await ask(request, (records) => {
      recording?.add(records, 0);
    });
    recording?.add([], answer.now);
    return answer;
  }

  /** Shows another recording, as soon as all of it is there. */
  #load(request: Request, awaited: string, changes: (answer: Answer) => Partial<Frame>): Promise<void> {
    const recording = new Recording();
    const loaded = this.#worker.inTurn(async (ask) => {
      try {
        const answer = await ask(request, (records, left) => {
          recording.add(records, 0);
          const tenths = Math.floor((10 * recording.records.length) / (recording.records.length + left));
          if (left > 0) this.#show({ awaited: `${awaited} ${tenths}0 %` });
        });
        recording.add([], answer.now);
        this.recording = recording;
        this.#show({ ...answer.state, ...changes(answer) });
      } finally {
        if (this.#loading === loaded) {
          this.#loading = null;
          this.#show({ awaited: null });
        }
      }
    });
    this.#loading = loaded;
    this.#show({ awaited });
    return loaded;
  }

  /** Begins another run, played up to a time. What the visitor has done to a run of the same cluster is kept. */
  async open(run: ClusterRun, until = 0): Promise<void> {
    const { history, run: before, recorded } = this.frame;
    const isSame = recorded === null && JSON.stringify(before.setup) === JSON.stringify(run.setup);
    const { left } = history.past.length > 0 ? acted(history, this.#played) : history;
    await this.#play({ run, end: until, time: until }, isSame ? { ...nothingDone, left } : nothingDone);
  }

  #play({ run, end, time }: Played, history: History): Promise<void> {
    return this.#load({ kind: 'open', run, until: end }, 'Playing the run…', ({ now }) => ({
      time: Math.min(time, now),
      recorded: null,
      history,
    }));
  }

  get #played(): Played {
    const { run, time } = this.frame;
    return { run, end: this.recording.end, time };
  }

  /** Plays a seed of the simulator. */
  watchSeed(seed: number): Promise<void> {
    return this.#watch({ kind: 'seed', seed }, { title: `Simulator seed ${seed}`, seed });
  }

  /** @throws Error that says why these files are no trace */
  watchFiles(files: readonly File[]): Promise<void> {
    return this.#watch({ kind: 'trace', files }, { title: files.map(({ name }) => name).join(', '), seed: null });
  }

  /** Shows a run that was played elsewhere, from its beginning. */
  #watch(request: Request, recorded: NonNullable<Frame['recorded']>): Promise<void> {
    const begins = (): number => this.recording.records[0]?.at ?? 0;
    return this.#load(request, `Reading ${recorded.title}…`, () => ({
      time: begins(),
      recorded,
      history: nothingDone,
    }));
  }

  /** Begins a run with nothing done to it. */
  begin(setup: Partial<ClusterSetup>, until = 0): Promise<void> {
    return this.open({ setup: readSetup(setup), actions: [] }, until);
  }

  /** Plays a lesson to its end, out of sight. */
  async rehearse(lesson: Lesson): Promise<readonly Scene[]> {
    const { rehearsal } = await this.#ask({ kind: 'rehearse', lesson });
    if (rehearsal === null) throw new Error('the worker has not rehearsed the lesson');
    return rehearsal;
  }

  /**
   * Looks for a short run in which a broken rule does harm, and shows it.
   * @param notify gets the state of the search; returns false to give it up
   */
  async search(broken: string, notify: (state: SearchState) => boolean): Promise<void> {
    this.pause();
    const { recorded } = this.frame;
    const seed = crypto.getRandomValues(new Uint32Array(1))[0] ?? 1;
    let { search } = await this.#ask({ kind: 'search', broken, seed });
    while (search !== null && !search.isOver && notify(search)) ({ search } = await this.#ask({ kind: 'search-on' }));
    if (search === null || !notify(search) || search.found === null) return;
    // The visitor has opened a trace in the meantime.
    if (this.frame.recorded !== null && this.frame.recorded !== recorded) return;
    const { run, violation, harm } = search.found;
    await this.open(run, (harm ?? violation).at + harmShownMs);
    this.seek(0);
    this.setSpeed(harmSpeed);
    this.play();
  }

  get isAtEnd(): boolean {
    return this.frame.time >= this.recording.end - closeMs * Math.max(1, this.frame.speed);
  }

  /** Does something to the cluster, at the moment that is shown. */
  async act(...actions: readonly ClusterAction[]): Promise<void> {
    // The caller that requested a load handles its failure.
    while (this.#loading !== null) await this.#loading.catch(() => undefined);
    if (this.frame.recorded !== null) {
      this.#show({ refusal: 'This is a recording. Start a new cluster to interact with it.' });
      return;
    }
    if (actions.length === 0) return;
    const history = acted(this.frame.history, this.#played);
    const { run, time } = this.frame;
    const moment = Math.floor(time);
    const earlier = { ...run, actions: run.actions.filter(([at]) => at <= moment) };
    // All requests are queued at once, so that no other load comes between them.
    const rewound = this.isAtEnd ? [] : [this.#play({ run: earlier, end: moment, time: moment }, history)];
    const performed = actions.map((action) =>
      this.#worker.inTurn(async (ask) => {
        await Promise.all(rewound);
        const { state, now } = await this.#extend(ask, { kind: 'act', action });
        this.#show({ ...state, time: now, history });
      }),
    );
    await Promise.all([...rewound, ...performed]);
  }

  /** Undoes the last action, and shows the moment before it. */
  undo(): Promise<void> {
    return this.#go(takenBack(this.frame.history, this.#played));
  }

  redo(): Promise<void> {
    return this.#go(doneAgain(this.frame.history, this.#played));
  }

  /** Switches to an abandoned branch. */
  goTo(played: Played): Promise<void> {
    return this.#go([played, acted(this.frame.history, this.#played)]);
  }

  async #go(step: readonly [Played, History] | null): Promise<void> {
    if (step === null || this.frame.recorded !== null) return;
    this.pause();
    await this.#play(...step);
  }

  /** The runs that can be gone back to. */
  get branches(): readonly Branch[] {
    return branchesOf(this.frame.history, this.#played);
  }

  play(): void {
    if (this.frame.isPlaying) return;
    this.#show({ isPlaying: true });
    requestAnimationFrame(this.#next);
  }

  pause(): void {
    this.#shownAt = null;
    this.#show({ isPlaying: false });
  }

  setSpeed(speed: number): void {
    this.#show({ speed });
  }

  seek(time: number): void {
    this.#show({ time: Math.min(Math.max(0, time), this.recording.end), refusal: null });
  }

  goToEnd(): void {
    this.seek(this.recording.end);
  }

  /** Goes to the next moment in which something happens. */
  async stepForward(): Promise<void> {
    this.pause();
    const { records } = this.recording;
    const next = records[this.recording.countUntil(this.frame.time)];
    if (next !== undefined) {
      this.seek(next.at);
      return;
    }
    if (this.frame.recorded !== null) return;
    await this.#advance({ kind: 'step' }, ({ state, now }) => {
      this.#show({ ...state, time: now });
    });
  }

  stepBack(): void {
    this.pause();
    const { records } = this.recording;
    const here = records[this.recording.countUntil(this.frame.time) - 1];
    const before = here === undefined ? undefined : records[this.recording.countUntil(here.at - 0.001) - 1];
    this.seek(before?.at ?? 0);
  }

  readonly #next = (now: number): void => {
    const { isPlaying, speed, time, violation, recorded, run } = this.frame;
    // With a rule that is broken on purpose the run goes on.
    const isOver = recorded !== null || (violation !== null && run.setup.broken === null);
    if (!isPlaying) return;
    const passed = Math.min(longestFrameMs, now - (this.#shownAt ?? now));
    this.#shownAt = now;
    const target = time + passed * speed;
    const isAtEnd = target >= this.recording.end;
    if (isAtEnd && !this.#isAsking && !isOver) {
      this.#isAsking = true;
      // A little ahead, so that the next frame does not wait for the answer.
      void this.#advance({ kind: 'pass', to: Math.ceil(target + passed * speed) }, ({ state }) => {
        const { violation: before, harm, isLinearizable } = this.frame;
        const isNewHarm = state.violation?.at !== before?.at || state.harm?.at !== harm?.at;
        const isNew = isNewHarm || state.isLinearizable !== isLinearizable;
        this.frame = { ...this.frame, hash: state.hash };
        if (isNew) this.#show(state);
      }).then(() => {
        this.#isAsking = false;
      });
    }
    this.#show({ time: Math.min(target, this.recording.end) });
    if (isAtEnd && isOver) this.pause();
    else requestAnimationFrame(this.#next);
  };
}
