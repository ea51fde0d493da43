/** Queries on a cluster's state that the checks of several tasks share. */
import type { NodeId } from 'flotilla';
import { lastOf, type MemberPicture, type Picture, termIn } from '../../toolkit/trace/picture.ts';
import type { EntryRecord, TraceRecord } from '../../toolkit/trace/records.ts';
import { bestInformed } from '../view/geometry.ts';
import { entryText, letterOf } from '../view/names.ts';

export function namesOf(members: readonly (NodeId | MemberPicture)[]): string {
  return members.map((member) => letterOf(typeof member === 'string' ? member : member.id)).join(', ');
}

/** The members that vote. */
export function votersIn(picture: Picture): readonly MemberPicture[] {
  const voters = bestInformed(picture)?.voters ?? [];
  return voters.flatMap((id) => picture.members.get(id) ?? []);
}

export const isMajority = (count: number, all: number): boolean => 2 * count > all;

/** Those that lead and can act on it, in the order of their terms. */
export function leadersIn({ members }: Picture): readonly MemberPicture[] {
  return [...members.values()]
    .filter(({ role, condition }) => role === 'leader' && condition === 'running')
    .sort((one, other) => one.term - other.term);
}

/** How far any member knows that all is committed. */
export function commitIn({ members }: Picture): number {
  return Math.max(0, ...[...members.values()].map(({ commit }) => commit));
}

/** Whether a log has an entry, as itself and not in a snapshot. */
export function holds({ log }: MemberPicture, { index, term }: Pick<EntryRecord, 'index' | 'term'>): boolean {
  return index > log.start.index && termIn(log, index) === term;
}

/** The entries of a log after an index. */
export function entriesAfter({ log }: MemberPicture, index: number): readonly EntryRecord[] {
  return log.entries.slice(Math.max(0, index - log.start.index));
}

/** Whether a candidate with this log gets the vote of a member with the other one (section 5.4.1). */
export function isUpToDate({ log: one }: MemberPicture, { log: other }: MemberPicture): boolean {
  const term = termIn(one, lastOf(one)) ?? 0;
  const asked = termIn(other, lastOf(other)) ?? 0;
  return term > asked || (term === asked && lastOf(one) >= lastOf(other));
}

/** Whether a client wrote it. A leader of the paper appends blank entries for reads. */
export function isWritten({ kind, text }: EntryRecord): boolean {
  return kind === 'command' && text !== '·';
}

/** `x = 1 of term 2`. */
export function nameOfEntry(entry: EntryRecord): string {
  return `${entryText(entry)} of term ${entry.term}`;
}

/** Follows the clients that have asked, and wait for an answer. The first has waited longest. */
export function waitingClients(): (
  records: readonly TraceRecord[],
) => readonly { readonly text: string; readonly since: number }[] {
  const waiting = new Map<number, { readonly text: string; readonly since: number }>();
  return (records) => {
    for (const record of records) {
      if (record.name !== 'Operation') continue;
      const { id, text, invoked, returned } = record;
      if (returned === null) waiting.set(id, { text, since: invoked });
      else waiting.delete(id);
    }
    return [...waiting.values()];
  };
}
