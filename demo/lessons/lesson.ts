/**
 * The lesson format: plain data, so that teachers can write their own. A lesson is a cluster and a list of steps. Each
 * step has a text, an optional question, actions on the cluster, and a condition until which it plays.
 */
import type { NodeId } from 'flotilla';
import type { ClusterAction, ClusterSetup } from '../../toolkit/simulation/cluster-actions.ts';
import type { MemberPicture, Picture } from '../../toolkit/trace/picture.ts';
import { fullNotation, type Notation, type NotationPart } from '../view/notation.ts';
import type { Control } from '../view/offered-controls.ts';
import { leaderOf, type Timeline } from '../view/timeline.ts';

/** A question with its answers. */
export interface Prediction {
  readonly question: string;
  readonly answers: readonly string[];
  /** The place of the right one, from 0. */
  readonly right: number;
  /** The explanation, shown after the step has played. */
  readonly because: string;
  /** The parts of the drawing that `because` explains. They appear with it. */
  readonly introduces?: readonly NotationPart[];
}

/**
 * As in `ClusterAction`. In place of a member's name it may say whom it means: `leader`, `old leader` (it leads an
 * earlier term), `follower`, `second follower`, and so on, `gone`, `frozen`, `newcomer` (it has no vote), or `behind`
 * (it has the shortest log).
 */
export type ScriptedAction = Readonly<Record<string, unknown>> & {
  readonly kind: ClusterAction['kind'];
  /**
   * Waits until a sentence of the story since the step began contains this text, or for so many milliseconds after the
   * action before it. Without this, it is done when the step begins.
   */
  readonly after?: string | number;
};

export interface Step {
  /** Shown, like the question, beside the cluster at the start of the step. */
  readonly say: string;
  /** The parts of the drawing that `say` explains. They stay until the lesson ends. */
  readonly introduces?: readonly NotationPart[];
  readonly ask?: Prediction;
  readonly actions?: readonly ScriptedAction[];
  /** Begins where this step has ended, from 0, in place of the one before. */
  readonly from?: number;
  /** Begins with a new cluster, in place of the one of the step before. */
  readonly setup?: Partial<ClusterSetup>;
  /** Plays until a sentence of the story contains this text, or for so many milliseconds. */
  readonly until: string | number;
  /** Plays slower or faster than usual. */
  readonly speed?: number;
}

/** A lesson begins when its members have started, in milliseconds of the run. */
export const startedMs = 100;

/** What a student can try after a lesson: one of `tasks`, or one of `brokenRules`. */
export type Practice =
  | { readonly kind: 'task'; readonly id: string }
  | { readonly kind: 'broken-rule'; readonly mutant: string };

export interface Lesson {
  /** For the address of the lesson. */
  readonly id: string;
  readonly title: string;
  /** The question that it answers. */
  readonly about: string;
  readonly setup: Partial<ClusterSetup>;
  /** The parts of the drawing that the lesson needs from earlier lessons. If omitted, everything is drawn. */
  readonly assumes?: readonly NotationPart[];
  /** The controls that its texts ask for, besides the lesson's own buttons. */
  readonly controls?: readonly Control[];
  /** The names by which its texts refer to logs, by member. They are drawn beside the members' names. */
  readonly logLabels?: Readonly<Record<string, string>>;
  /** Offered after the last step. */
  readonly practice?: Practice;
  readonly steps: readonly Step[];
  /** Where to read more. `sourceAddress` turns it into a link. */
  readonly source: string;
}

/** What the lessons up to log replication introduce, and most later lessons need. */
export const basicNotation: readonly NotationPart[] = ['roles', 'terms', 'votes', 'heartbeats', 'logs', 'commitment'];

/**
 * Returns the parts of the drawing that a lesson shows in a step.
 * @param isExplained whether the step has played, so that the answer to its question is shown
 */
export function notationAt({ assumes, steps }: Lesson, step: number, isExplained: boolean): Notation {
  const bySteps = steps.slice(0, step + 1).flatMap(({ introduces }) => introduces ?? []);
  const byAnswers = steps.slice(0, isExplained ? step + 1 : step).flatMap(({ ask }) => ask?.introduces ?? []);
  return new Set([...(assumes ?? fullNotation), ...bySteps, ...byAnswers]);
}

const ordinals = ['', 'second ', 'third ', 'fourth '];

/** Resolves a role word in a lesson, such as `leader`, to a member at this moment. */
export function memberMeant(word: string, picture: Picture): NodeId | undefined {
  const members = [...picture.members.values()];
  const leader = leaderOf(picture);
  const voters = leader?.voters ?? members.map(({ id }) => id);
  const isFollower = ({ id, condition }: MemberPicture): boolean =>
    condition === 'running' && id !== leader?.id && voters.includes(id);
  // Those who hear the leader come first.
  const isLost = (member: MemberPicture): number => Number(leader !== null && member.leader !== leader.id);
  const followers = members.filter(isFollower).sort((one, other) => isLost(one) - isLost(other));
  const place = ordinals.findIndex((ordinal) => word === `${ordinal}follower`);
  if (place >= 0) return followers[place]?.id;
  switch (word) {
    case 'leader':
      return leader?.id;
    case 'old leader':
      return members.find(
        ({ id, role, condition }) => role === 'leader' && condition === 'running' && id !== leader?.id,
      )?.id;
    case 'gone':
    case 'frozen':
      return members.find(({ condition }) => condition === word)?.id;
    case 'newcomer':
      return members.find(({ id, condition }) => condition === 'running' && !voters.includes(id))?.id;
    case 'behind':
      return followers.toSorted((one, other) => one.log.entries.length - other.log.entries.length)[0]?.id;
    default:
      return members.find(({ id }) => id === word)?.id;
  }
}

/**
 * @returns the action that a scripted action stands for now
 * @throws Error that names a word without a meaning
 */
export function actionOf(action: ScriptedAction, picture: Picture): ClusterAction {
  const meant = (word: unknown): unknown => {
    const id = memberMeant(String(word), picture);
    if (id === undefined) throw new Error(`no member matches "${String(word)}"`);
    return id;
  };
  const fields = Object.entries(action).map(([name, value]) => {
    if (name === 'side') return [name, (value as readonly unknown[]).map(meant)];
    return [name, ['member', 'from', 'to', 'by'].includes(name) ? meant(value) : value];
  });
  return Object.fromEntries(fields) as ClusterAction;
}

/**
 * When a sentence of the story contains a text, or so many milliseconds have passed, in whole milliseconds of the run;
 * null while that has not happened.
 */
export function momentOf(awaited: string | number, since: number, timeline: Timeline): number | null {
  if (typeof awaited === 'number') return since + awaited;
  const found = timeline.events.find(({ at, text }) => at > since && text.includes(awaited));
  return found === undefined ? null : Math.ceil(found.at);
}
