/** Sample events, and helpers that inspect a parsed trace, for the trace tests. */
import { type CheckReport, checkTrace } from '../../../toolkit/trace/formats/check-trace.ts';
import type { ReadTrace } from '../../../toolkit/trace/formats/replay.ts';
import type { MemberPicture } from '../../../toolkit/trace/picture.ts';
import { Recording } from '../../../toolkit/trace/recording.ts';

export const linesOf = (...events: readonly object[]): string =>
  events.map((event) => JSON.stringify(event)).join('\n');

export const election: readonly { readonly process: string; readonly [field: string]: unknown }[] = [
  { process: 'a', event: 'stands for election', clock: { a: 1 }, term: 1, role: 'candidate', votedFor: 'a' },
  {
    process: 'b',
    event: 'votes for a',
    clock: { a: 1, b: 1 },
    term: 1,
    role: 'follower',
    votedFor: 'a',
    commit: 0,
    log: [],
  },
  { process: 'a', event: 'leads', clock: { a: 2, b: 1 }, role: 'leader', commit: 0, log: [1] },
];

export function membersAtEnd({ records }: ReadTrace): readonly MemberPicture[] {
  const recording = new Recording();
  recording.add(records, records.at(-1)?.at ?? 0);
  return [...recording.pictureAt(recording.end).members.values()];
}

export const messagesIn = ({ records }: ReadTrace): string[] =>
  records.flatMap((record) => (record.name === 'Flight' ? [`${record.msg.from} ${record.msg.to}`] : []));

export const notesIn = ({ records }: ReadTrace): string[] =>
  records.flatMap((record) => (record.name === 'Note' && record.isRemark !== true ? [record.text] : []));

export const remarksIn = ({ records }: ReadTrace): string[] =>
  records.flatMap((record) => (record.name === 'Note' && record.isRemark === true ? [record.text] : []));

/** Returns the ids of the rules of figure 2 that a report notes as broken. */
export const brokenRulesIn = ({ notes }: CheckReport): string[] =>
  notes.flatMap((note) => /^Broken rule (\S+)/.exec(note)?.[1] ?? []);

/** Checks files, each given as its events, as `flotilla check` does. */
export function reportOn(files: readonly (readonly object[])[], voters?: readonly string[]): CheckReport {
  return checkTrace(
    files.map((events, i) => ({ name: String(i), chunks: () => [linesOf(...events)] })),
    voters,
  );
}
