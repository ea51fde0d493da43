/**
 * The keys of the version history in `chunks`. Every page needs them, because it must be able to delete a history that
 * it does not keep. Earlier releases read only numeric keys there, but delete all keys with the group.
 */
import type { GroupId } from '../../ids.ts';

/** A state has its `HistoryRecord` and its data under `[group, kind, erasedAt, at]`. */
export const recordKind = 'history-record';
export const dataKind = 'history';

/** Returns the keys of one kind whose `erasedAt` is in [`from`, `to`). */
export const historyRange = (group: GroupId, kind: string, from = 0, to?: number): IDBKeyRange =>
  IDBKeyRange.bound([group, kind, from], [group, kind, to ?? Infinity]);

/** Issues the requests that delete the states whose `erasedAt` is in [`from`, `to`). */
export function deleteHistory(transaction: IDBTransaction, group: GroupId, from?: number, to?: number): void {
  const chunks = transaction.objectStore('chunks');
  for (const kind of [recordKind, dataKind]) chunks.delete(historyRange(group, kind, from, to));
}
