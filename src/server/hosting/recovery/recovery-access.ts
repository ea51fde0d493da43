/** Decides whose log a recovery accepts: by the newest known permissions, by `authorize`, or by an invite (P26). */
import type { AccessTable } from '../../../features/access-control/table/access-table.ts';
import { NotAllowed } from '../../../features/access-control/table/operations.ts';
import type { HostId, InviteId, PersonId } from '../../../ids.ts';
import type { Role } from '../../../machine/author.ts';

/** What `authorize` has returned for a device that the server could not sign in, because the group has no quorum. */
export interface Authorization {
  readonly user: PersonId;
  readonly role: Role;
}

export type RecoveryAccess = 'writer' | 'reader' | 'removed' | 'unknown';

const accessByRole = (role: Role): RecoveryAccess => (role === 'reader' ? 'reader' : 'writer');

/** @param table null without access control; the device's invite then decides, unless it has an authorization */
export function recoveryAccess(table: AccessTable | null, device: HostId, authorized?: Authorization): RecoveryAccess {
  if (authorized === undefined) {
    if (table?.wasRemoved(device) === true) return 'removed';
    const author = table?.authorOf(device) ?? null;
    return author === null ? 'unknown' : accessByRole(author.role);
  }
  return accountAccess(table, authorized);
}

/** Returns the access that a `join` with this invite would give a new device at the group's `time`. */
export function accessByInvite(table: AccessTable, id: InviteId, time: number): RecoveryAccess {
  try {
    const { isForDevice, by, role } = table.checkInvite(id, { time, wallTime: 0 });
    return accessByRole((isForDevice && by !== null ? table.user(by)?.role : null) ?? role);
  } catch (error) {
    if (error instanceof NotAllowed) return 'unknown';
    throw error;
  }
}

/** Returns the access that a sign-in would give an account. */
export function accountAccess(table: AccessTable | null, authorized: Authorization): RecoveryAccess {
  const account = table?.account(authorized.user) ?? null;
  if (account === null) return accessByRole(authorized.role);
  if (account.removedAt !== null) return 'removed';
  // P22: a role that an owner has set stays until `authorize` returns another role than before.
  const isChanged = account.authorizedRole !== null && account.authorizedRole !== authorized.role;
  return accessByRole(isChanged ? authorized.role : (account.role ?? authorized.role));
}
