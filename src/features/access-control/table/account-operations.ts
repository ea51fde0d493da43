/** The changes of the accounts of a backend's group. `AccessTable` checks the author's permission first. */
import type { HostId, InviteId, PersonId } from '../../../ids.ts';
import type { Moment } from '../../../machine/apply/command-policy.ts';
import { revokeInvites } from './invite-operations.ts';
import { NotAllowed, type Operation, tableLimits, type SignIn, type Successors } from './operations.ts';
import type { Author, Role } from '../../../machine/author.ts';
import type { AccountRecord, AccessRecords } from './records.ts';
import { changeUser, dropDevice, protectBackend, removeUser, setRole } from './user-operations.ts';

const newAccount: AccountRecord = { role: null, authorizedRole: null, authorizedName: '', removedAt: null };

/** Throws `NotAllowed` unless `author` is the backend, or may become it: one of the initial owners. */
export function checkFounder(records: AccessRecords, { id, role }: Author): void {
  const isFounder = records.backend === null ? records.usersById.get(id)?.cameBy === null : id === records.backend;
  if (!isFounder || role !== 'owner') throw new NotAllowed('only the creator of a group can enable accounts');
}

export function requireBackend(records: AccessRecords, { id }: Author): void {
  if (id !== records.backend) throw new NotAllowed("only the application's backend may do this");
}

/** Returns whether an id is, or can become, that of an account. Ids that are derived from a device cannot (P21). */
export function isAccountId(records: AccessRecords, id: PersonId): boolean {
  const device = id as string as HostId;
  const isDerived = records.usersById.has(id) || records.devices.has(device) || records.removedDevices.has(device);
  return records.backend !== null && (records.accounts.has(id) || !isDerived);
}

/** Returns the record of an account, or a new one that the caller has to store. */
function accountFor(records: AccessRecords, id: PersonId): AccountRecord {
  const account = records.accounts.get(id);
  if (account !== undefined) return account;
  if (records.accounts.size < tableLimits.users) return newAccount;
  throw new NotAllowed(`the group has reached its limit of ${tableLimits.users} accounts`);
}

/**
 * Returns whether a `sign-in` operation would change the table.
 * @throws NotAllowed if the group would reject it
 */
export function checkSignIn(records: AccessRecords, { user: id, role, name, device }: SignIn): boolean {
  if (!isAccountId(records, id)) throw new NotAllowed('this user id belongs to a user who has no account');
  const { removedAt, authorizedRole, authorizedName } = accountFor(records, id);
  const isErased = records.erasedAt !== null && records.storedId(id) !== id;
  if (removedAt !== null || isErased) throw new NotAllowed('this user was removed from the group');
  checkAccountRole(role);
  const owner = device === null ? id : records.devices.get(device)?.user;
  if (owner !== undefined) protectBackend(records, owner);
  return owner !== id || role !== authorizedRole || (name !== '' && name !== authorizedName);
}

export function signIn(records: AccessRecords, operation: SignIn, author: Author, at: Moment): void {
  checkSignIn(records, operation);
  const { user: id, role: authorizedRole, name, device } = operation;
  const before = accountFor(records, id);
  // P22: a role that an owner has set stays until `authorize` returns another role than before.
  const isChanged = before.authorizedRole !== null && before.authorizedRole !== authorizedRole;
  const role = isChanged ? authorizedRole : (before.role ?? authorizedRole);
  const authorizedName = name === '' ? before.authorizedName : name;
  setAccountRole(records, { kind: 'role', user: id, role }, author, at);
  records.accounts.set(id, { role, authorizedRole, authorizedName, removedAt: null });
  if (authorizedName !== before.authorizedName) changeUser(records, id, { name });
  if (device === null || records.devices.get(device)?.user === id) return;
  if (!records.usersById.has(id)) {
    const times = { seen: at.time, lastSeen: at.wallTime, demotedAt: null };
    records.usersById.set(id, { id, role, name: authorizedName, cameBy: null, invitedBy: null, ...times });
  }
  const previous = records.devices.get(device)?.user;
  records.setDevice(device, { user: id, since: at.index });
  records.removedDevices.delete(device);
  if (previous !== undefined && !records.accounts.has(previous) && records.devicesOf(previous).length === 0) {
    records.usersById.delete(previous);
  }
  for (const oldest of records.devicesOf(id).slice(0, -tableLimits.devicesOfUser)) {
    dropDevice(records, oldest, at.index);
    records.isSecretDue ||= records.rules.isSecretDue('removal');
  }
}

export function setAccountRole(
  records: AccessRecords,
  operation: Extract<Operation, { kind: 'role' }>,
  author: Author,
  at: Moment,
): readonly InviteId[] {
  const { user: id, role, successors } = operation;
  checkAccountRole(role);
  const before = accountFor(records, id);
  records.accounts.set(id, { ...before, role });
  if (records.usersById.has(id)) return setRole(records, operation, author, at);
  return revokeKnownInvites(records, before, role, author, at, successors);
}

/** Removes an account until the backend readmits it (P23). */
export function removeAccount(
  records: AccessRecords,
  { user: id, successors }: Extract<Operation, { kind: 'remove' }>,
  author: Author,
  at: Moment,
): readonly InviteId[] {
  const before = accountFor(records, id);
  const user = records.usersById.get(id);
  records.accounts.set(id, { ...before, removedAt: before.removedAt ?? at.index });
  if (user !== undefined) return removeUser(records, user, author, at, successors);
  return revokeKnownInvites(records, before, null, author, at, successors);
}

/**
 * Revokes the invites that a removed or demoted account may know (P8), if it is not in the group. One that has left may
 * still know invites.
 */
function revokeKnownInvites(
  records: AccessRecords,
  { role, authorizedRole, removedAt }: AccountRecord,
  left: Role | null,
  author: Author,
  at: Moment,
  successors?: Successors,
): readonly InviteId[] {
  const hasLeft = role !== null && authorizedRole !== null && removedAt === null;
  return hasLeft ? revokeInvites(records, role, left, author, at, successors) : [];
}

function checkAccountRole(role: Role): void {
  if (role === 'server') throw new NotAllowed('an account cannot have the role server');
}
