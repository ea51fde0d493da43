/** The changes of invites. `AccessTable` checks the author's permission first. */
import type { InviteId } from '../../../ids.ts';
import type { InviteTerms, Invite } from '../../../group/users.ts';
import type { Moment } from '../../../machine/apply/command-policy.ts';
import { NotAllowed, tableLimits, type Successors } from './operations.ts';
import type { Author, Role } from '../../../machine/author.ts';
import type { AccessRecords } from './records.ts';

/**
 * Returns the invite if it can be used at the given time.
 * @throws NotAllowed if it is unknown, revoked, expired or used up, or is a device link whose creator is no longer in
 *   the group
 */
export function checkInvite(records: AccessRecords, id: InviteId, at: Omit<Moment, 'index'>): Invite {
  const invite = records.invitesById.get(id);
  if (invite === undefined) throw new NotAllowed('this invite is not known in the group: ask for a new one');
  const { by, uses, until, endedBy, isForDevice } = invite;
  const [revoker, maker] = [endedBy, by].map((one) => (one === null ? undefined : records.usersById.get(one)));
  if (endedBy !== null || !records.rules.letsIn({ usesLeft: uses, until, ...at })) {
    const whom = maker === undefined || maker.name === '' ? 'the person who sent it' : maker.name;
    const how = uses === 0 ? 'was used up' : `was valid until ${isoDate(until)}`;
    const why = endedBy === null ? how : `was revoked${revoker?.name ? ` by ${revoker.name}` : ''}`;
    throw new NotAllowed(`this invite ${why}: ask ${whom} for a new one`);
  }
  if (isForDevice && maker === undefined)
    throw new NotAllowed('the user who created this device link is no longer in the group');
  return invite;
}

/**
 * Revokes the invites that grant more than a removed or demoted user's new role (P8), and returns their ids. If the
 * author is still an owner, each revoked invite listed in `successors` is replaced by one with the same remaining
 * terms, except for expired invites and device links.
 */
export function revokeInvites(
  records: AccessRecords,
  before: Role,
  left: Role | null,
  author: Author,
  at: Moment,
  successors: Successors = [],
): readonly InviteId[] {
  const { id: endedBy } = author;
  const ended = [...records.invitesById.values()].filter((invite) => {
    const maker = invite.isForDevice && invite.by !== null ? records.usersById.get(invite.by) : undefined;
    const { role } = maker ?? invite;
    return invite.endedBy === null && invite.uses !== 0 && records.rules.endsInvite({ role, before, left });
  });
  for (const invite of ended) records.invitesById.set(invite.id, { ...invite, endedBy });
  const next = new Map(successors);
  const role = records.usersById.get(endedBy)?.role ?? null;
  for (const { id: before, isForDevice, ...terms } of records.rules.hasRight({ role, right: 'manage' }) ? ended : []) {
    const id = next.get(before);
    const { uses: usesLeft, until } = terms;
    if (id === undefined || isForDevice || !records.rules.letsIn({ usesLeft, until, ...at })) continue;
    if (!records.invitesById.has(id)) addInvite(records, { ...terms, id, isForDevice }, author);
  }
  return ended.map(({ id }) => id);
}

export function addInvite(records: AccessRecords, terms: InviteTerms, author: Author): void {
  if (records.invitesById.has(terms.id)) throw new NotAllowed('an invite with this key already exists');
  // A new device link replaces the author's previous one, so that users without other permissions cannot fill the
  // table.
  const before = records.invites.filter(({ by, isForDevice }) => terms.isForDevice && isForDevice && by === author.id);
  for (const { id } of before) records.invitesById.delete(id);
  if (records.invitesById.size >= tableLimits.invites) {
    const over = [...records.invitesById.values()].find(({ endedBy, uses }) => endedBy !== null || uses === 0);
    if (over === undefined)
      throw new NotAllowed(`the group has reached its limit of ${tableLimits.invites} invites: revoke one first`);
    records.invitesById.delete(over.id);
  }
  records.invitesById.set(terms.id, { ...terms, by: author.id, endedBy: null });
}

/**
 * Formats a time as a UTC date, independent of the locale, because rejection reasons are part of the replicated state.
 */
// oxlint-disable-next-line no-restricted-globals -- Formats a given time in UTC, and reads no clock.
const isoDate = (time: number | null): string => new Date(time ?? 0).toISOString().slice(0, 10);
