/** The messages between the page and the simulation worker. The worker answers each request once, in order. */
import type { ClusterAction } from '../../toolkit/simulation/cluster-actions.ts';
import type { SearchProgress } from '../../toolkit/simulation/run-search.ts';
import type { ClusterRun } from '../../toolkit/simulation/simulated-cluster.ts';
import type { ReadTrace } from '../../toolkit/trace/formats/replay.ts';
import type { TraceRecord } from '../../toolkit/trace/records.ts';
import type { Lesson } from '../lessons/lesson.ts';
import type { Scene } from '../lessons/rehearsal.ts';

export type Request =
  /** Plays a run up to a time, and goes on from there. The answer has all of its records. */
  | { readonly kind: 'open'; readonly run: ClusterRun; readonly until: number }
  /** Lets time pass. */
  | { readonly kind: 'pass'; readonly to: number }
  /** Lets time pass until something happens. */
  | { readonly kind: 'step' }
  | { readonly kind: 'act'; readonly action: ClusterAction }
  /** Plays a seed of the simulator to its end. The answer has all of its records. */
  | { readonly kind: 'seed'; readonly seed: number }
  /** Reads a trace, which may be in several files. */
  | { readonly kind: 'trace'; readonly files: readonly File[] }
  /** Plays a lesson to its end, beside the cluster that is open. */
  | { readonly kind: 'rehearse'; readonly lesson: Lesson }
  /** Looks for a run in which a broken rule does harm: for a moment, and from then on with `search-on`. */
  | { readonly kind: 'search'; readonly broken: string; readonly seed: number }
  | { readonly kind: 'search-on' };

export interface SearchState extends SearchProgress {
  /** Nothing shorter can be found, or nothing at all. */
  readonly isOver: boolean;
}

/** What is to be known of a whole run. */
export interface RunState {
  readonly run: ClusterRun;
  /** Why an action had no effect. */
  readonly refusal: string | null;
  /** The invariant that was broken, with an explanation. */
  readonly violation: { readonly invariant: string; readonly message: string; readonly at: number } | null;
  /** What came of it, for those who use the group. */
  readonly harm: { readonly message: string; readonly at: number } | null;
  /** The first rule that another implementation has broken, if the run is a trace of one. */
  readonly broken: ReadTrace['broken'];
  /** Whether the clients' history is linearizable. */
  readonly isLinearizable: boolean;
  readonly hash: string;
}

export interface Answer {
  /** Milliseconds since the beginning of the run. */
  readonly now: number;
  readonly state: RunState;
  /** Null unless a search was asked for. */
  readonly search: SearchState | null;
  /** Null unless a lesson was to be rehearsed. */
  readonly rehearsal: readonly Scene[] | null;
}

/** What the worker posts. An answer comes last, after all that has happened since the one before. */
export type Reply =
  /** `left`: how many records are still to come. */
  | { readonly records: readonly TraceRecord[]; readonly left: number }
  | { readonly answer: Answer }
  | { readonly problem: string };
