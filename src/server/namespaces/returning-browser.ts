/**
 * The part of `POST /g/NAME/join` for a browser that has stored a group which the namespace does not have at present.
 */
import type { OpenedJoinRequest } from '../../features/server-client/join-messages.ts';
import { type Authorization, recoveryAccess } from '../hosting/recovery/recovery-access.ts';
import type { ServerDeps } from '../hosting/groups/server-deps.ts';
import { isUnusedSuccessor } from '../hosting/groups/unused-successor.ts';

/**
 * Decides about a sign-in to a namespace whose group has expired (O2).
 * @returns `returning` if the page should open its own copy, and null if the sign-in continues as usual
 */
export async function meetExpiredGroup(
  deps: ServerDeps,
  account: Authorization,
  { device, member, openAs, stored = null }: OpenedJoinRequest,
): Promise<'returning' | 'removed' | null> {
  const { index, expired } = deps;
  const { group } = expired;
  if (group === null) return null;
  const table = await expired.table();
  const access = recoveryAccess(table, device, account);
  const successor = index.backendGroup;
  if (access === 'removed') return successor === null ? 'removed' : null;
  if ((member ?? openAs) === null || (stored ?? group.id) !== group.id) return null;
  // Open pages, and pages before 0.4, do not send the id of their group.
  const hasCopy =
    table === null ? stored !== null || index.former.size === 1 : table.accountOf(device) === account.user;
  if (!hasCopy) return null;
  // A reader cannot supply the data, but must not occupy the successor before a writer does.
  const canReturn =
    access === 'writer'
      ? await expired.prepareReturn()
      : successor === null || (await isUnusedSuccessor(deps, successor));
  if (canReturn) return 'returning';
  if (table !== null) expired.reportReplaced(group.id);
  return null;
}

/** Returns whether the namespace has replaced the page's stored group, which nobody has deleted, and logs that. */
export function reportIfReplaced({ index, expired }: ServerDeps, { stored = null }: OpenedJoinRequest): boolean {
  if (stored === null || stored === index.backendGroup || index.tombstones.has(stored)) return false;
  expired.reportReplaced(stored);
  return true;
}
