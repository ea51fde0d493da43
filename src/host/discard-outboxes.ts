/**
 * Deletes the commands that a removed user has left on this host, so that a readmission does not send them (P30, P44).
 */
import { type GroupRecord, storeOf } from '../storage/database.ts';
import { loadFrom, type Storage } from '../storage/storage.ts';
import { deleteStored } from './delete-stored.ts';
import type { Platform } from './platform.ts';
import { takeOutbox } from './tab-outbox.ts';

/**
 * Empties the outboxes of a group that is not open on this host, and deletes its kept rows. The log stays, because a
 * recovery may need it.
 * @returns false if another tab still holds an outbox with commands
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT
 */
export async function discardOutboxes(platform: Platform, record: GroupRecord): Promise<boolean> {
  const { database, shared } = platform;
  const { group } = record;
  let isComplete = true;
  await deleteStored(platform, 'readmission', group, {
    async tabOutboxes() {
      if (shared === undefined) return;
      for (const number of await shared.database.outboxes(group)) {
        const outbox = await takeOutbox(shared, group, number);
        if (outbox === null) isComplete = false;
        else await emptyAndClose(outbox.storage).finally(() => outbox.lock.release());
      }
    },
    keptChanges: () => database.removeKept?.(group),
    async member() {
      if (shared !== undefined) return;
      await database.flush?.(storeOf(record));
      const storage = database.storage(storeOf(record));
      await loadFrom(storage);
      await emptyAndClose(storage);
    },
  });
  return isComplete;
}

function emptyAndClose(storage: Storage): Promise<void> {
  const remove = storage.outbox.commands.map(({ number }) => number);
  return new Promise<void>((resolve, reject) => {
    if (remove.length === 0) resolve();
    else storage.keep({ add: [], remove, placement: null }, (error) => (error === null ? resolve() : reject(error)));
  }).finally(() => storage.close());
}
