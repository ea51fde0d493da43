/**
 * The error of a browser that has the group's data, but that the group does not know. A recovery or rollback may have
 * lost its admission, and then all of its commands too. It cannot compare its log with the group, so it lists them all.
 */
import { RaftError } from '../errors.ts';
import { hostOf } from '../ids.ts';
import { missingIds, proposalIn } from '../machine/command-ids.ts';
import type { Member } from '../member/member.ts';
import type { LogEntry } from '../member/member-status.ts';

export function unknownBrowserError(
  member: Pick<Member<unknown, never, unknown>, 'id' | 'components' | 'logTail'>,
  summary: string,
): RaftError {
  const { raft, machine } = member.components;
  const isOwn = (session = ''): boolean => session.startsWith(`${hostOf(member.id)}.`);
  const log: readonly LogEntry<unknown>[] = member.logTail(raft.lastIndex);
  const entries = log
    .flatMap(({ index }) => raft.entryAt(index) ?? [])
    .filter((entry) => isOwn(proposalIn(entry)?.session));
  const ids = missingIds({ sessions: machine.sessionProgress.filter(([session]) => isOwn(session)), entries }, () => 0);
  if (ids.length === 0) return new RaftError('REMOVED', summary);
  const indexes = new Set(entries.map(({ index }) => index));
  const cause = log.filter(({ index, command }) => command !== null && indexes.has(index));
  const warning =
    'If the group was restored or recovered, export the store first, because the group may lack these commands';
  return new RaftError('REMOVED', `${summary}. ${warning}: ${ids.join(' ')}`, { cause });
}
