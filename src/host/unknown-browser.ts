/**
 * The error of a browser that has the group's data, but that the group does not list (P44). Nobody need have removed
 * it: the data may be imported, or a recovery or rollback may have lost its admission, and then all of its commands
 * too. It cannot compare its log with the group, so it lists them all.
 */
import { markUnlisted, RaftError } from '../errors.ts';
import { wasRemoved } from '../identity/stored-keys.ts';
import { hostOf } from '../ids.ts';
import { missingIds, proposalIn } from '../machine/log/command-ids.ts';
import type { Member } from '../member/member.ts';
import type { LogEntry } from '../member/member-status.ts';
import type { GroupRecord } from '../storage/database.ts';

type UnknownMember = Pick<Member<unknown, never, unknown>, 'id' | 'components' | 'logTail' | 'policy'>;

function explain({ id, policy: { links } }: UnknownMember, { account }: GroupRecord) {
  const remedy = account === undefined ? 'open a new invite' : 'call openRoom again';
  const userRemedy = account === undefined ? 'Ask for a new invite link.' : 'Reload the page to continue.';
  if (links.managesBrowsers && links.accessOf(id) === undefined) {
    return {
      summary: `this browser has the group's data, for example from an import, but has not joined it: ${remedy}`,
      userMessage: `This device has a copy of the data, but has not joined. ${userRemedy}`,
    };
  }
  return {
    summary: `the group does not list this browser, as after a recovery or restore that lost its admission: ${remedy}`,
    userMessage:
      'This device is no longer recognized, probably because an earlier version of the data was restored. ' +
      `Your copy is still saved here. ${userRemedy}`,
  };
}

/** @param removal the message for a browser whose own log shows that it was removed */
export function unknownBrowserError(member: UnknownMember, record: GroupRecord, removal: string): RaftError {
  if (member.policy.links.excludes(member.id)) return new RaftError('REMOVED', removal);
  const { raft, machine } = member.components;
  const isOwn = (session = ''): boolean => session.startsWith(`${hostOf(member.id)}.`);
  const log: readonly LogEntry<unknown>[] = member.logTail(raft.lastIndex);
  const entries = log
    .flatMap(({ index }) => raft.entryAt(index) ?? [])
    .filter((entry) => isOwn(proposalIn(entry)?.session));
  const ids = missingIds({ sessions: machine.sessionProgress.filter(([session]) => isOwn(session)), entries }, () => 0);
  const indexes = new Set(entries.map(({ index }) => index));
  const cause = log.filter(({ index, command }) => command !== null && indexes.has(index));
  const { summary, userMessage } = explain(member, record);
  const warning = 'Do not call forgetGroup, because the group may lack these commands';
  const error =
    ids.length === 0
      ? new RaftError('REMOVED', summary, { userMessage })
      : new RaftError('REMOVED', `${summary}. ${warning}: ${ids.join(' ')}`, { userMessage, cause });
  // An earlier removal has reported the outbox as failed, even if the group has lost that removal since.
  return wasRemoved(record.keys) ? error : markUnlisted(error);
}
