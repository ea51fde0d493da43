import type { SyncContext } from './context.ts';

/**
 * Calls `hide` when another user's sign-in deletes the text of a tracker that has just stopped. The stop alone is not
 * enough, because an expired session has the same error, and its user must get her text back.
 */
export function whenUserChanges({ group, host }: SyncContext, hide: () => void): void {
  if (group.status().stopped?.code === 'NOT_ALLOWED') host.memory.onErased.add(hide);
}
