/** The queries on a played step that the checks of phrases share. */
import type { NodeId } from 'flotilla';
import { letterOf } from '../../demo/view/names.ts';
import type { Notation } from '../../demo/view/notation.ts';
import { leaderOf } from '../../demo/view/timeline.ts';
import type { ClusterAction } from '../../toolkit/simulation/cluster-actions.ts';
import type { MemberPicture, Picture } from '../../toolkit/trace/picture.ts';
import type { MessageRecord, OperationRecord } from '../../toolkit/trace/records.ts';
import type { Played } from './played-lesson.ts';

export const numbers: readonly string[] = [
  'no',
  'one',
  'two',
  'three',
  'four',
  'five',
  'six',
  'seven',
  'eight',
  'nine',
  'ten',
];
export const count = (word: string): number => {
  const place = numbers.indexOf(word.toLowerCase());
  return place < 0 ? Number(word) : place;
};
export const isMajority = (some: string, all: string): boolean => count(some) === Math.floor(count(all) / 2) + 1;

export const membersOf = ({ members }: Picture): readonly MemberPicture[] => [...members.values()];
export const runningIn = (picture: Picture): readonly MemberPicture[] =>
  membersOf(picture).filter(({ condition }) => condition === 'running');
export const leadersIn = (picture: Picture): readonly MemberPicture[] =>
  runningIn(picture).filter(({ role }) => role === 'leader');
export const commandsOf = ({ log }: MemberPicture): readonly string[] => log.entries.map(({ text = '' }) => text);
export const holdersIn = (picture: Picture, command: string): readonly MemberPicture[] =>
  membersOf(picture).filter((member) => commandsOf(member).includes(command));
/** Returns whether two logs are equal up to the last index at which their terms agree. */
export function logsMatch({ log: one }: MemberPicture, { log: other }: MemberPicture): boolean {
  const shared = one.entries.filter(({ term }, i) => other.entries[i]?.term === term);
  return shared.every(({ index, text }, i) => index === i + 1 && other.entries[i]?.text === text);
}
export const hasCuts = ({ links }: Picture): boolean => [...links.values()].some(({ isCut }) => isCut);

export const description = (played: Played | null, text: string): boolean =>
  played?.story.some((sentence) => sentence.includes(text)) ?? false;
export const winnerOf = ({ story }: Played): string =>
  story.map((sentence) => /^(\S+) becomes leader/.exec(sentence)?.[1]).find((name) => name !== undefined) ??
  'no member';
/** Returns the candidates of the first election that starts in a step, in order. */
export function candidatesOf({ story }: Played): readonly string[] {
  const all = story.flatMap((sentence) => {
    const [, name, term] = /^(\S+) starts an election for (term \d+)/.exec(sentence) ?? [];
    return name === undefined ? [] : [{ name, term }];
  });
  return all.flatMap(({ name, term }) => (term === all[0]?.term ? [name] : []));
}
export const times = ({ actions }: Played, kind: ClusterAction['kind']): number =>
  actions.filter((action) => action.kind === kind).length;
/** Returns the target of the lesson's latest action of this kind, as it appears in the picture `at`. */
export function objectOf({ run, shown }: Played, kind: ClusterAction['kind'], at: Picture = shown): MemberPicture {
  const action = run.actions.findLast(([, done]) => done.kind === kind)?.[1];
  const member = action !== undefined && 'member' in action ? at.members.get(action.member) : undefined;
  if (member === undefined) throw new Error(`the lesson does not ${kind} a member`);
  return member;
}
/** Returns whether `id` was the leader before the step's actions. */
export const isLeader = ({ was }: Played, id: NodeId | undefined): boolean => leaderOf(was)?.id === id;
export const sideOf = ({ actions }: Played): readonly NodeId[] =>
  actions.flatMap((action) => (action.kind === 'part' ? action.side : []));
export const sent = (played: Played | null, kind: string): readonly MessageRecord[] =>
  (played?.recording.flights(played.begin, played.end) ?? []).flatMap(({ msg, sent: at }) =>
    msg.kind === kind && at > (played?.begin ?? 0) ? [msg] : [],
  );
/** Returns for how many seconds of the step there are exactly `leaders` leaders. */
export function secondsWith({ recording, begin, end }: Played, leaders: number): number {
  const moments = Array.from({ length: end - begin }, (_, i) => leadersIn(recording.pictureAt(begin + i)));
  return moments.filter(({ length }) => length === leaders).length / 1000;
}
export const isAbout = (seconds: number, stated: string): boolean => Math.abs(seconds - count(stated)) < 0.05;
/** Returns the latest client request up to the end of the step. */
export const request = ({ recording, end }: Played): OperationRecord => {
  const last = recording.operations.findLast(({ invoked }) => invoked < end);
  if (last === undefined) throw new Error('no client asks in this lesson');
  return last;
};
/** Returns whether the client of the latest request reads this value of x. */
export const isTold = (played: Played, value: string): boolean =>
  description(played, `The client of ${letterOf(request(played).node)} reads x = ${value}.`);
/** The command that the question is about. */
export const inQuestion = (played: Played): string =>
  /\w+ = \w+/.exec(played.step.ask?.question ?? '')?.[0] ?? request(played).text;

/** A step, with what the page shows beside one of its texts. */
export interface Beside extends Played {
  /** The start of the step for its text and question, and its end for the answers and the explanation. */
  readonly drawn: Picture;
  readonly notation: Notation;
}

export type Check = (played: Beside, ...words: readonly string[]) => boolean;
