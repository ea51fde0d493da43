/** The changes of users and their devices. `AccessTable` checks the author's permission first. */
import type { Index } from '../../../core/types.ts';
import type { HostId, InviteId, PersonId } from '../../../ids.ts';
import type { Moment } from '../../../machine/apply/command-policy.ts';
import { checkInvite, revokeInvites } from './invite-operations.ts';
import { NotAllowed, type Operation, tableLimits, type Successors } from './operations.ts';
import type { Author, Role } from '../../../machine/author.ts';
import type { AccessRecords, UserRecord } from './records.ts';
import { ranksBelow } from './access-rules.ts';

/** Refuses to remove or demote the backend of a group with accounts (P24). */
export function protectBackend(records: AccessRecords, id: PersonId): void {
  if (id === records.backend) throw new NotAllowed("the application's backend cannot be removed or demoted");
}

export function requireUser(records: AccessRecords, id: PersonId): UserRecord {
  const user = records.usersById.get(id);
  if (user === undefined) throw new NotAllowed('this user is not in the group');
  return user;
}

export function changeUser(
  records: AccessRecords,
  id: PersonId,
  change: Partial<Pick<UserRecord, 'name' | 'role' | 'demotedAt'>>,
): void {
  const user = records.usersById.get(id);
  if (user !== undefined) records.usersById.set(id, { ...user, ...change });
}

export function addUser(
  records: AccessRecords,
  device: HostId,
  user: Pick<UserRecord, 'role' | 'name' | 'cameBy' | 'invitedBy'>,
  at: Moment,
): void {
  const wasRemoved = records.removedDevices.has(device);
  const isTaken = records.usersById.has(device as string as PersonId);
  const isFirst = records.rules.isFirstDevice({ wasRemoved, isTaken });
  let id = (isFirst ? device : `${device}-${at.index}`) as PersonId;
  while (records.accounts.has(id)) id = `${id}-${at.index}` as PersonId;
  records.usersById.set(id, { id, ...user, seen: at.time, lastSeen: at.wallTime, demotedAt: null });
  records.setDevice(device, { user: id, since: at.index });
  records.removedDevices.delete(device);
}

export function join(
  records: AccessRecords,
  { invite: id, device, name }: Extract<Operation, { kind: 'join' }>,
  at: Moment,
): Role {
  const invite = checkInvite(records, id, at);
  const { by, uses, role, isForDevice } = invite;
  if (records.devices.has(device)) throw new NotAllowed('this browser is already in the group');
  const user = isForDevice && by !== null ? requireUser(records, by) : null;
  if (user !== null) {
    if (records.devicesOf(user.id).length >= tableLimits.devicesOfUser) {
      throw new NotAllowed(`a user can have at most ${tableLimits.devicesOfUser} devices: remove one first`);
    }
    records.setDevice(device, { user: user.id, since: at.index });
    records.removedDevices.delete(device);
  } else {
    if (records.usersById.size >= tableLimits.users)
      throw new NotAllowed(`the group has reached its limit of ${tableLimits.users} users`);
    addUser(records, device, { role, name, cameBy: id, invitedBy: by }, at);
  }
  if (uses !== null) records.invitesById.set(id, { ...invite, uses: uses - 1 });
  return user?.role ?? role;
}

export function setRole(
  records: AccessRecords,
  { user, role, successors }: Extract<Operation, { kind: 'role' }>,
  author: Author,
  at: Moment,
): readonly InviteId[] {
  const { id, role: before, demotedAt } = requireUser(records, user);
  if (before === 'owner' && role !== 'owner') checkOwners(records, 'be demoted');
  changeUser(records, id, {
    role,
    demotedAt: role === 'owner' ? null : ranksBelow(role, before) ? at.index : demotedAt,
  });
  return revokeInvites(records, before, role, author, at, successors);
}

/** Starts the refusal of `checkOwners`. Only the text of a refusal reaches its proposer. */
export const lastOwnerRefusal = 'the last owner cannot';
export const onlyOwnerMessage = 'You are the only owner. Make somebody else an owner first.';

/** Throws `NotAllowed` if there is only one owner, who cannot leave, be removed or be demoted (P6). */
function checkOwners(records: AccessRecords, what: string): void {
  const owners = [...records.usersById.values()].filter(({ role }) => role === 'owner').length;
  if (!records.rules.mayLoseOwner({ owners })) {
    throw new NotAllowed(`${lastOwnerRefusal} ${what}: make another user an owner first`);
  }
}

export function removeUser(
  records: AccessRecords,
  { id, role }: UserRecord,
  author: Author,
  at: Moment,
  successors?: Successors,
): readonly InviteId[] {
  const isLeaving = id === author.id;
  if (role === 'owner') checkOwners(records, isLeaving ? 'leave' : 'be removed');
  for (const device of records.devicesOf(id)) dropDevice(records, device, at.index);
  records.usersById.delete(id);
  records.isSecretDue ||= records.rules.isSecretDue(isLeaving ? 'leave' : 'removal');
  return isLeaving ? [] : revokeInvites(records, role, null, author, at, successors);
}

export function removeDevice(
  records: AccessRecords,
  { device: id, successors }: Extract<Operation, { kind: 'remove-device' }>,
  author: Author,
  at: Moment,
): readonly InviteId[] {
  const device = records.devices.get(id);
  if (device === undefined) throw new NotAllowed('this device is not in the group');
  const user = requireUser(records, device.user);
  // Removing a user's last device removes the user, except for an account, which can sign in again.
  const isLast = records.devicesOf(user.id).length === 1;
  if (isLast || id === (user.id as string)) protectBackend(records, user.id);
  if (isLast && !records.accounts.has(user.id)) return removeUser(records, user, author, at, successors);
  dropDevice(records, id, at.index);
  records.isSecretDue ||= records.rules.isSecretDue('removal');
  return revokeInvites(records, user.role, null, author, at, successors);
}

export function dropDevice(records: AccessRecords, device: HostId, index: Index): void {
  const { name = '' } = records.usersById.get(records.devices.get(device)?.user ?? ('' as PersonId)) ?? {};
  records.deleteDevice(device);
  records.removedDevices.set(device, { index, name });
  const [oldest] = records.removedDevices.keys();
  if (records.removedDevices.size > tableLimits.gone && oldest !== undefined) records.removedDevices.delete(oldest);
}
