/**
 * The undo history of the lab. Each action can be undone and redone, and abandoned branches of a run can be revisited.
 * Runs are stored as data, and recomputed when they are shown.
 */
import type { NodeId } from 'flotilla';
import type { ClusterAction } from '../../toolkit/simulation/cluster-actions.ts';
import type { ClusterRun } from '../../toolkit/simulation/simulated-cluster.ts';
import { letterOf } from '../view/names.ts';

/** A run, how far it was played, and the moment of it that was shown. */
export interface Played {
  readonly run: ClusterRun;
  readonly end: number;
  readonly time: number;
}

export interface History {
  /** What was shown before each action, the newest last. */
  readonly past: readonly Played[];
  /** The view before each undo, newest last. */
  readonly future: readonly Played[];
  /** The abandoned branches, newest last. */
  readonly left: readonly Played[];
}

export const nothingDone: History = { past: [], future: [], left: [] };

/** More would fill the memory in a long lecture. */
const mostSteps = 100;
const mostRuns = 12;

/** How many actions two runs have in common, from their beginning. */
function commonActions(one: ClusterRun, other: ClusterRun): number {
  const differs = one.actions.findIndex((action, i) => JSON.stringify(action) !== JSON.stringify(other.actions[i]));
  return differs < 0 ? one.actions.length : differs;
}

/** Whether all that was seen of one run can be seen in another. */
function isPartOf(one: Played, other: Played): boolean {
  const common = commonActions(one.run, other.run);
  return common === one.run.actions.length && one.end <= (other.run.actions[common]?.[0] ?? Number.POSITIVE_INFINITY);
}

/** Keeps runs that were left, unless one of the others has all of them. */
function keep(left: readonly Played[], more: readonly Played[]): readonly Played[] {
  const kept = more.reduce(
    (runs, added) =>
      runs.some((one) => isPartOf(added, one)) ? runs : [...runs.filter((one) => !isPartOf(one, added)), added],
    left,
  );
  return kept.slice(-mostRuns);
}

/** After an action, or a step to another run. @param before what was shown until then */
export function acted({ past, future, left }: History, before: Played): History {
  return { past: [...past, before].slice(-mostSteps), future: [], left: keep(left, [before, ...future.slice(0, 1)]) };
}

/**
 * Undoes the last action.
 * @returns the view to show and the new history; null if there is nothing to undo
 */
export function takenBack({ past, future, left }: History, now: Played): readonly [Played, History] | null {
  const to = past.at(-1);
  return to === undefined ? null : [to, { past: past.slice(0, -1), future: [...future, now], left }];
}

/**
 * Redoes the last undone action.
 * @returns the view to show and the new history; null if there is nothing to redo
 */
export function doneAgain({ past, future, left }: History, now: Played): readonly [Played, History] | null {
  const to = future.at(-1);
  return to === undefined ? null : [to, { past: [...past, now], future: future.slice(0, -1), left }];
}

/** A run that can be gone back to, named by what began it. */
export interface Branch {
  readonly played: Played;
  /** Where it parts from the run that is most like it, in milliseconds. */
  readonly at: number;
  /** What was done there. */
  readonly text: string;
}

/** The runs beside the one that is shown. */
export function branchesOf({ left, future }: History, now: Played): readonly Branch[] {
  const others = keep(left, future.slice(0, 1)).filter((played) => !isPartOf(played, now));
  return others.map((played) => {
    const common = ({ run }: Played): number => commonActions(run, played.run);
    const rivals = [now, ...others].filter((other) => other !== played);
    const nearest = rivals.sort((one, other) => common(other) - common(one))[0] ?? now;
    const place = common(nearest);
    const own = played.run.actions[place];
    return {
      played,
      at: own?.[0] ?? nearest.run.actions[place]?.[0] ?? played.time,
      text: own === undefined ? 'no actions' : actionText(own[1]),
    };
  });
}

const verbs: Readonly<Partial<Record<ClusterAction['kind'], string>>> = {
  crash: 'crashes',
  leave: 'is closed',
  start: 'restarts',
  freeze: 'is frozen',
  wake: 'wakes',
  hide: 'is hidden',
  show: 'is shown',
  wipe: 'loses its disk',
  'fill-disk': 'has a full disk',
  'free-disk': 'has free disk space',
  'time-out': 'times out',
  snapshot: 'takes a snapshot',
  transfer: 'is asked to become leader',
  promote: 'is promoted to voter',
  demote: 'is demoted to learner',
  remove: 'is removed',
};

/** What was done, in a few words. */
export function actionText(action: ClusterAction): string {
  if ('member' in action) {
    const name = letterOf(action.member);
    switch (action.kind) {
      case 'write':
        return `${name} is asked to write ${action.key} = ${action.value}`;
      case 'append':
        return `${name} is asked to add ${action.value} to ${action.key}`;
      case 'read':
        return `${name} is asked to read ${action.key}`;
      case 'replace':
        return `${letterOf(action.by)} replaces ${name}`;
      default:
        return `${name} ${verbs[action.kind]}`;
    }
  }
  switch (action.kind) {
    case 'add':
      return 'a member is added';
    case 'voters':
      return `the voters change to ${namesOf(action.voters)}`;
    case 'part':
      return `${namesOf(action.side)} ${action.side.length === 1 ? 'is' : 'are'} partitioned from the rest`;
    case 'heal-all':
      return 'all links are healed';
    case 'drop':
      return 'a message is dropped';
    case 'repeat':
      return 'a message is duplicated';
    case 'delay':
      return 'a message is delayed';
    case 'cut':
    case 'heal':
    case 'slow':
    case 'lossy': {
      const what = { cut: 'cut', heal: 'healed', slow: 'slowed down', lossy: 'made lossy' }[action.kind];
      return `the link from ${letterOf(action.from)} to ${letterOf(action.to)} is ${what}`;
    }
  }
}

const namesOf = (ids: readonly NodeId[]): string => ids.map(letterOf).join(' ');
