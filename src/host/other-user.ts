/** How a tab notices and reports that its browser has passed to another user. */
import { RaftError } from '../errors.ts';
import type { GroupRecord } from '../storage/database.ts';

/** Returns whether a group that was opened for an account is now stored for somebody else (P25). */
export function hasOtherUser(stored: GroupRecord, opened: Pick<GroupRecord, 'account'>): boolean {
  return opened.account !== undefined && stored.account !== opened.account;
}

export const otherUserError = (): RaftError =>
  new RaftError(
    'NOT_ALLOWED',
    'another user has signed in on this browser, or nobody is signed in: open the group again with openRoom',
    {
      userMessage: 'Someone else has signed in on this device. Reload the page to continue.',
    },
  );
