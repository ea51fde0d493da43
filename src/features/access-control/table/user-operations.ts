/** The changes of users and their devices. `PeopleTable` checks the author's permission first. */
import type { Index } from '../../../core/types.ts';
import type { HostId, InviteId, PersonId } from '../../../ids.ts';
import type { Moment } from '../../../machine/command-policy.ts';
import { checkInvite, revokeInvites } from './invite-operations.ts';
import { NotAllowed, type Operation, peopleLimits, type Successors } from './operations.ts';
import type { Author, Role } from '../../../machine/author.ts';
import type { PeopleRecords, Person } from './records.ts';
import { ranksBelow } from './rules.ts';

/** Refuses to remove or demote the backend of a group with accounts (P24). */
export function protectBackend(records: PeopleRecords, id: PersonId): void {
  if (id === records.backend) throw new NotAllowed("the application's backend cannot be removed or demoted");
}

export function requirePerson(records: PeopleRecords, id: PersonId): Person {
  const person = records.persons.get(id);
  if (person === undefined) throw new NotAllowed('this user is not in the group');
  return person;
}

export function changePerson(
  records: PeopleRecords,
  id: PersonId,
  change: Partial<Pick<Person, 'name' | 'role' | 'demotedAt'>>,
): void {
  const person = records.persons.get(id);
  if (person !== undefined) records.persons.set(id, { ...person, ...change });
}

export function addPerson(
  records: PeopleRecords,
  device: HostId,
  person: Pick<Person, 'role' | 'name' | 'cameBy' | 'invitedBy'>,
  at: Moment,
): void {
  const wasRemoved = records.removedDevices.has(device);
  const isTaken = records.persons.has(device as string as PersonId);
  const isFirst = records.rules.isFirstDevice({ wasRemoved, isTaken });
  let id = (isFirst ? device : `${device}-${at.index}`) as PersonId;
  while (records.accounts.has(id)) id = `${id}-${at.index}` as PersonId;
  records.persons.set(id, { id, ...person, seen: at.time, lastSeen: at.wallTime, demotedAt: null });
  records.setDevice(device, { person: id, since: at.index });
  records.removedDevices.delete(device);
}

export function join(
  records: PeopleRecords,
  { invite: id, device, name }: Extract<Operation, { kind: 'join' }>,
  at: Moment,
): Role {
  const invite = checkInvite(records, id, at);
  const { by, uses, role, isForDevice } = invite;
  if (records.devices.has(device)) throw new NotAllowed('this browser is already in the group');
  const person = isForDevice && by !== null ? requirePerson(records, by) : null;
  if (person !== null) {
    if (records.devicesOf(person.id).length >= peopleLimits.devicesOfPerson) {
      throw new NotAllowed(`a user can have at most ${peopleLimits.devicesOfPerson} devices: remove one first`);
    }
    records.setDevice(device, { person: person.id, since: at.index });
    records.removedDevices.delete(device);
  } else {
    if (records.persons.size >= peopleLimits.people)
      throw new NotAllowed(`the group has reached its limit of ${peopleLimits.people} users`);
    addPerson(records, device, { role, name, cameBy: id, invitedBy: by }, at);
  }
  if (uses !== null) records.invitesById.set(id, { ...invite, uses: uses - 1 });
  return person?.role ?? role;
}

export function setRole(
  records: PeopleRecords,
  { person, role, successors }: Extract<Operation, { kind: 'role' }>,
  author: Author,
  at: Moment,
): readonly InviteId[] {
  const { id, role: before, demotedAt } = requirePerson(records, person);
  if (before === 'owner' && role !== 'owner') checkOwners(records, 'be demoted');
  changePerson(records, id, {
    role,
    demotedAt: role === 'owner' ? null : ranksBelow(role, before) ? at.index : demotedAt,
  });
  return revokeInvites(records, before, role, author, at, successors);
}

/** Throws `NotAllowed` if there is only one owner, who cannot leave, be removed or be demoted (P6). */
function checkOwners(records: PeopleRecords, what: string): void {
  const owners = [...records.persons.values()].filter(({ role }) => role === 'owner').length;
  if (!records.rules.mayLoseOwner({ owners })) {
    throw new NotAllowed(`the last owner cannot ${what}: make another user an owner first`);
  }
}

export function removePerson(
  records: PeopleRecords,
  { id, role }: Person,
  author: Author,
  at: Moment,
  successors?: Successors,
): readonly InviteId[] {
  const isLeaving = id === author.id;
  if (role === 'owner') checkOwners(records, isLeaving ? 'leave' : 'be removed');
  for (const device of records.devicesOf(id)) dropDevice(records, device, at.index);
  records.persons.delete(id);
  records.isSecretDue ||= records.rules.isSecretDue(isLeaving ? 'leave' : 'removal');
  return isLeaving ? [] : revokeInvites(records, role, null, author, at, successors);
}

export function removeDevice(
  records: PeopleRecords,
  { device: id, successors }: Extract<Operation, { kind: 'remove-device' }>,
  author: Author,
  at: Moment,
): readonly InviteId[] {
  const device = records.devices.get(id);
  if (device === undefined) throw new NotAllowed('this device is not in the group');
  const person = requirePerson(records, device.person);
  // Removing a user's last device removes the user, except for an account, which can sign in again.
  const isLast = records.devicesOf(person.id).length === 1;
  if (isLast || id === (person.id as string)) protectBackend(records, person.id);
  if (isLast && !records.accounts.has(person.id)) return removePerson(records, person, author, at, successors);
  dropDevice(records, id, at.index);
  records.isSecretDue ||= records.rules.isSecretDue('removal');
  return revokeInvites(records, person.role, null, author, at, successors);
}

export function dropDevice(records: PeopleRecords, device: HostId, index: Index): void {
  const { name = '' } = records.persons.get(records.devices.get(device)?.person ?? ('' as PersonId)) ?? {};
  records.deleteDevice(device);
  records.removedDevices.set(device, { index, name });
  const [oldest] = records.removedDevices.keys();
  if (records.removedDevices.size > peopleLimits.gone && oldest !== undefined) records.removedDevices.delete(oldest);
}
