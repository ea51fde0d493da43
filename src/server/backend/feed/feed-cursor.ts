/** The cursors of a change feed: a group and a position in its log, as a string that applications store. */
import { invalid } from '../../../arguments.ts';
import type { GroupId } from '../../../ids.ts';
import { type FeedPosition, origin } from '../../hosting/catalog/feed-position.ts';

const cursorForm = /^c1\.([\w-]+)\.([\w-]*)\.(\d{1,15})\.(\d{1,15})\.(\d{1,10})$/;

export const isCursor = (given: unknown): boolean => typeof given === 'string' && cursorForm.test(given);

export const encodeCursor = (group: GroupId, { recovery, index, term, checksum }: FeedPosition): string =>
  ['c1', group, recovery, index, term, checksum].join('.');

/** A position that no log has, because no recovery precedes the first entry. */
const foreign: FeedPosition = { ...origin, recovery: 'replaced' };

/**
 * Returns the position of a cursor, or the origin for null.
 * @throws RaftError INVALID_ARGUMENT if it is a cursor of another group, unless `mayBeReplaced`
 */
export function decodeCursor(group: GroupId, cursor: string | null, mayBeReplaced = false): FeedPosition {
  if (cursor === null) return origin;
  const [, own, recovery = '', index, term, checksum] = cursorForm.exec(cursor) ?? [];
  if (own !== group) {
    if (mayBeReplaced) return foreign;
    const remedy = 'store one cursor for each group, or pass `resyncIfReplaced` if the namespace was created again';
    throw invalid(`after is a cursor of group ${own}, but this feed reads group ${group}: ${remedy}`);
  }
  return { recovery, index: Number(index), term: Number(term), checksum: Number(checksum) };
}
