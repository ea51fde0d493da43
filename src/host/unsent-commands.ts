/** Reads from a database which commands of a group are not saved yet, for the list of groups and for `signOut`. */
import type { Entry } from '../core/types.ts';
import { decodeHeader } from '../machine/log/log-command.ts';
import { outboxStore, type SharedDatabase } from '../storage/cross-tab-database.ts';
import { type Database, type GroupRecord, storeOf } from '../storage/database.ts';
import { RecordDatabase } from '../storage/record-storage.ts';
import { type OutboxContent, sequencesIn } from '../storage/storage.ts';

/** Reads the outbox in the member's store and those of the tabs, without fencing off their writers. */
export async function readOutboxes(database: RecordDatabase, record: GroupRecord): Promise<OutboxContent[]> {
  const numbers = (await (database as Partial<SharedDatabase>).outboxes?.(record.group)) ?? [];
  const stores = [storeOf(record), ...numbers.map((number) => outboxStore(record.group, number))];
  return Promise.all(stores.map((store) => database.readOutbox(store)));
}

function sequenceIn(entry: Entry, session: string): number | null {
  if (entry.kind !== 'command') return null;
  try {
    const header = decodeHeader(entry.data);
    return header.session === session ? header.sequence : null;
  } catch {
    // The apply loop ignores a malformed entry too.
    return null;
  }
}

/** Counts the leading commands of an outbox that the committed entries have in their order, and so have run. */
function countCommitted(outbox: OutboxContent, committed: readonly Entry[]): number {
  if (outbox.placement === null) return 0;
  const { count, first } = sequencesIn(outbox);
  let found = 0;
  for (const entry of committed) {
    if (found < count && sequenceIn(entry, outbox.placement.session) === first + found) found++;
  }
  return found;
}

/**
 * Counts a group's unsaved commands. A command leaves its outbox only after the commit index is stored (D21), so a tab
 * that closes right after an outcome leaves a saved one there.
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT
 */
export async function countUnsent(database: Database, record: GroupRecord): Promise<number> {
  const stored = await database.waiting(record.group, storeOf(record));
  if (stored === 0 || !(database instanceof RecordDatabase)) return stored;
  const outboxes = await readOutboxes(database, record);
  const wasSent = outboxes.some((outbox) => sequencesIn(outbox).count > 0);
  const committed = (wasSent ? await database.committed(storeOf(record)) : null)?.state.entries ?? [];
  return outboxes.reduce((sum, outbox) => sum + outbox.commands.length - countCommitted(outbox, committed), 0);
}
