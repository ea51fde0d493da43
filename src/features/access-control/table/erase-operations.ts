/** Erases a user from the access-control table (P40). `PeopleTable` checks the author's permission first. */
import type { InviteId, PersonId } from '../../../ids.ts';
import type { Author } from '../../../machine/author.ts';
import type { Moment } from '../../../machine/command-policy.ts';
import { isAccountId, removeAccount } from './account-operations.ts';
import type { Operation } from './operations.ts';
import { protectBackend, removePerson } from './user-operations.ts';
import type { PeopleRecords } from './records.ts';

/** Removes the user if necessary, and replaces their id with its hash. Returns the revoked invites. */
export function eraseUser(
  records: PeopleRecords,
  operation: Extract<Operation, { kind: 'erase' }>,
  author: Author,
  at: Moment,
): readonly InviteId[] {
  const { person: id, successors } = operation;
  protectBackend(records, id);
  const person = records.person(id);
  const mentions = [id, person?.name ?? '', records.accounts.get(id)?.authorizedName ?? ''].filter(Boolean);
  const hash = records.hashedId(id);
  let revoked: readonly InviteId[] = [];
  if (isAccountId(records, id)) {
    revoked = removeAccount(records, { ...operation, kind: 'remove' }, author, at);
    records.accounts.delete(id);
    records.accounts.set(hash, { role: null, authorizedRole: null, authorizedName: '', removedAt: at.index });
  } else if (person !== null) {
    revoked = removePerson(records, person, author, at, successors);
  }
  const hide = (other: PersonId | null): PersonId | null => (other === id ? hash : other);
  for (const other of records.people) records.persons.set(other.id, { ...other, invitedBy: hide(other.invitedBy) });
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
