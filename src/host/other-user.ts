/** How a tab notices and reports that its browser has passed to another user. */
import { RaftError } from '../errors.ts';
import type { Database, GroupRecord } from '../storage/database.ts';

/** Returns whether a group that was opened for an account is now stored for somebody else (P25). */
export function hasOtherUser(stored: GroupRecord, opened: Pick<GroupRecord, 'account'>): boolean {
  return opened.account !== undefined && stored.account !== opened.account;
}

const otherUserMessage =
  'another user has signed in on this browser, or nobody is signed in: open the group again with openRoom';

export const otherUserError = (): RaftError =>
  new RaftError('NOT_ALLOWED', otherUserMessage, {
    userMessage: 'Someone else has signed in on this device. Reload the page to continue.',
  });

export const isOtherUserError = (error: unknown): boolean =>
  error instanceof RaftError && error.message === otherUserMessage;

const lostRaces = new WeakSet<object>();

/** The error of an opening that finds the group stored for another user, or not at all, because of another tab. */
export function storeChangedError(): RaftError {
  const error = otherUserError();
  lostRaces.add(error);
  return error;
}

export const isStoreChanged = (error: unknown): boolean => error instanceof RaftError && lostRaces.has(error);

/**
 * Checks that a group is still stored for the account for which it was opened. A tab without the store lock calls it
 * after it has taken an outbox: a change of account is then either visible here, or fences that outbox later (P25).
 * @throws RaftError NOT_ALLOWED, STORAGE_FAILED, STORAGE_CORRUPT
 */
export async function checkStoredUser(
  database: Database,
  { group, account }: Pick<GroupRecord, 'group' | 'account'>,
): Promise<void> {
  if (account !== undefined && (await database.group(group))?.account !== account) throw storeChangedError();
}
