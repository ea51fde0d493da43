/** Decides which button can end the error of a group that has stopped, or has not opened. */
import { isUnlisted, type RaftError, type RaftErrorCode } from '../errors.ts';
import type { SomeGroup } from './context.ts';

/** The user needs another link, another device or somebody's help. */
const lastingCodes: readonly RaftErrorCode[] = [
  'BANNED',
  'INVALID_INVITE',
  'INVITE_ENDED',
  'NO_SUCH_GROUP',
  'ROOM_CONFLICT',
  'STORAGE_CORRUPT',
  'WRONG_MACHINE',
];

/** The page's code or the browser's settings must change, which takes a new page. */
const pageCodes: readonly RaftErrorCode[] = ['INVALID_ARGUMENT', 'NOT_SUPPORTED'];

export function remedyFor(error: RaftError, group: SomeGroup | null): 'reopen' | 'reload' | 'none' {
  if (error.code === 'REMOVED') {
    // The opening call asks for a new admission, with the user's account or with an invite that is still valid.
    const hasAccount = group?.control.replica().record?.account !== undefined;
    return hasAccount || isUnlisted(error) ? 'reopen' : 'none';
  }
  if (lastingCodes.includes(error.code)) return 'none';
  return pageCodes.includes(error.code) ? 'reload' : 'reopen';
}
