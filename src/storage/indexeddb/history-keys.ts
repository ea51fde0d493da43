/**
 * The keys of the version history in `chunks`. Every page needs them, because it must be able to delete a history that
 * it does not keep. Earlier releases read only numeric keys there, but delete all keys with the group.
 */
import type { GroupId } from '../../ids.ts';

/** A state has its `HistoryRecord` and its data under `[group, kind, erasedAt, at]`. */
export const recordKind = 'history-record';
export const dataKind = 'history';

/** Returns the keys of one kind. */
export const historyRange = (group: GroupId, kind: string): IDBKeyRange =>
  IDBKeyRange.bound([group, kind, 0], [group, kind, Infinity]);

/** Issues the requests that delete all states. */
export function deleteHistory(transaction: IDBTransaction, group: GroupId): void {
  const chunks = transaction.objectStore('chunks');
  for (const kind of [recordKind, dataKind]) chunks.delete(historyRange(group, kind));
}
