/** The `KeptTable` of an `IndexedDbDatabase`. `kept-table.ts` describes its keys. */
import type { GroupId } from '../../ids.ts';
import type { KeptRow, KeptTable, KeptWrite } from '../kept-table.ts';
import { type DatabaseUser, isDuplicateKey, readAtOnce, writeAtOnce } from './indexeddb-connection.ts';
import { announceListChange } from './list-changes.ts';

export function indexedDbKept(connection: DatabaseUser): KeptTable {
  return {
    read: (group) =>
      connection.use('reading the storage', async (database) => {
        const [rows, taken] = await readAtOnce<'chunks', unknown[][]>(database, 'chunks', (store) =>
          Promise.all([store.getAll(keptRange(group, 'kept')), store.getAll(keptRange(group, 'taken'))]),
        );
        return { rows: rows as KeptRow[], taken: taken as string[] };
      }),
    write: (writes) =>
      connection.use('writing to the storage', async (database) => {
        try {
          await writeAtOnce(database, ['chunks'], (transaction) => requestKept(transaction, writes));
          for (const group of new Set(writes.map((write) => write.group))) announceListChange(group);
          return true;
        } catch (error) {
          if (isDuplicateKey(error)) return false;
          throw error;
        }
      }),
  };
}

/** Issues the requests for `writes`. An existing tombstone aborts the transaction with a duplicate key. */
export function requestKept(transaction: IDBTransaction, writes: readonly KeptWrite[]): void {
  for (const write of writes) {
    const store = transaction.objectStore('chunks');
    if ('put' in write) store.put(write.put, [write.group, 'kept', write.put.id]);
    else {
      store.delete([write.group, 'kept', write.take]);
      store.add(write.take, [write.group, 'taken', write.take]);
    }
  }
}

export const keptRange = (group: GroupId, kind: 'kept' | 'taken'): IDBKeyRange =>
  IDBKeyRange.bound([group, kind], [group, kind, []]);
