/** Erases a user from the access-control table (P40). `AccessTable` checks the author's permission first. */
import type { InviteId, PersonId } from '../../../ids.ts';
import type { Author } from '../../../machine/author.ts';
import type { Moment } from '../../../machine/apply/command-policy.ts';
import { isAccountId, removeAccount } from './account-operations.ts';
import type { Operation } from './operations.ts';
import { protectBackend, removeUser } from './user-operations.ts';
import type { AccessRecords } from './records.ts';

/** Removes the user if necessary, and replaces their id with its hash. Returns the revoked invites. */
export function eraseUser(
  records: AccessRecords,
  operation: Extract<Operation, { kind: 'erase' }>,
  author: Author,
  at: Moment,
): readonly InviteId[] {
  const { user: id, successors } = operation;
  protectBackend(records, id);
  const user = records.user(id);
  const mentions = [id, user?.name ?? '', records.accounts.get(id)?.authorizedName ?? ''].filter(Boolean);
  const hash = records.hashedId(id);
  let revoked: readonly InviteId[] = [];
  if (isAccountId(records, id)) {
    revoked = removeAccount(records, { ...operation, kind: 'remove' }, author, at);
    records.accounts.delete(id);
    records.accounts.set(hash, { role: null, authorizedRole: null, authorizedName: '', removedAt: at.index });
  } else if (user !== null) {
    revoked = removeUser(records, user, author, at, successors);
  }
  const hide = (other: PersonId | null): PersonId | null => (other === id ? hash : other);
  for (const other of records.users) records.usersById.set(other.id, { ...other, invitedBy: hide(other.invitedBy) });
  for (const invite of records.invites) {
    const isPersonal = invite.by === id || mentions.some((text) => invite.label.includes(text));
    const label = isPersonal ? '' : invite.label;
    records.invitesById.set(invite.id, { ...invite, label, by: hide(invite.by), endedBy: hide(invite.endedBy) });
  }
  // A removed device does not record whose it was, and its user may have had another name then.
  for (const [device, { index }] of records.removedDevices) records.removedDevices.set(device, { index, name: '' });
  records.erasedAt = at.index;
  return revoked;
}
