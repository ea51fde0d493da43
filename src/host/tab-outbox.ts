/** Locks and opens the outboxes of a browser's tabs. */
import type { GroupId } from '../ids.ts';
import { bodyAt, isCommand, versionOf } from '../machine/log/log-command.ts';
import { outboxStore } from '../storage/cross-tab-database.ts';
import { loadFrom, type Storage, type StoredProposal } from '../storage/storage.ts';
import type { AnyMachine } from './feature.ts';
import type { SharedStores, StoreLock } from './platform.ts';
import { decodeContent } from '../machine/log/entries.ts';

/** An outbox that one tab has locked for its exclusive use. */
export interface TabOutbox {
  readonly number: number;
  readonly storage: Storage;
  readonly lock: StoreLock;
}

/**
 * Locks an outbox that a closed tab has left, or otherwise an empty one.
 * @param keepsNew whether new commands are persisted. If false and no outbox was left, returns null.
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT
 */
export async function chooseOutbox(
  stores: SharedStores,
  group: GroupId,
  keepsNew: boolean,
  machine: AnyMachine,
): Promise<TabOutbox | null> {
  const left = await stores.database.outboxes(group);
  for (const number of left) {
    const outbox = await takeOutbox(stores, group, number);
    if (outbox === null) continue;
    if (!needsOtherRelease(outbox.storage.outbox.commands, machine)) return outbox;
    releaseOutbox(outbox);
  }
  return keepsNew ? takeEmptyOutbox(stores, group) : null;
}

/**
 * Locks the lowest-numbered outbox that is free and empty.
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT
 */
export async function takeEmptyOutbox(stores: SharedStores, group: GroupId): Promise<TabOutbox> {
  for (let number = 1; ; number++) {
    const outbox = await takeOutbox(stores, group, number);
    if (outbox === null) continue;
    if (outbox.storage.outbox.commands.length === 0) return outbox;
    releaseOutbox(outbox);
  }
}

/**
 * Returns whether an outbox has a command of a release that this code lacks, as after a rollback. Sending it would
 * only end it with an error, so it waits for the deployment that has this release again (C24).
 */
function needsOtherRelease(commands: readonly StoredProposal[], machine: AnyMachine): boolean {
  return commands.some(
    ({ payload }) => isCommand(payload) && machine.canDecode?.(bodyAt(payload, 0), versionOf(payload)) === false,
  );
}

/** Returns whether an outbox has a command that `machine` cannot convert, which a tab with other code must send. */
export function needsOtherCode(commands: readonly StoredProposal[], machine: AnyMachine): boolean {
  const isNewer = (payload: Uint8Array): boolean =>
    decodeContent(payload).kind !== 'minimum' && versionOf(payload) > machine.version;
  return commands.some(({ payload }) => isNewer(payload)) || needsOtherRelease(commands, machine);
}

export function releaseOutbox({ storage, lock }: TabOutbox): void {
  storage.close();
  lock.release();
}

/** Locks and loads the outbox with this number. Returns null if another tab holds its lock. */
export async function takeOutbox(
  { database, locks }: SharedStores,
  group: GroupId,
  number: number,
): Promise<TabOutbox | null> {
  const store = outboxStore(group, number);
  const lock = await locks.take(store);
  if (lock === null) return null;
  const storage = database.storage(store);
  try {
    await loadFrom(storage);
    return { number, storage, lock };
  } catch (error) {
    lock.release();
    throw error;
  }
}
