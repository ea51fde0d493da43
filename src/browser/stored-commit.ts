/**
 * Makes `exportStore` include the latest commands of an open group (D14). The member may run in another tab, so
 * `Database.flush` cannot reach it. Every command that it has acknowledged is already in its log, and it persists the
 * commit index on request, or within 200 ms if its release is before 0.5. A secondary tab can be ahead of that log,
 * because the member passes on committed entries while it is writing them.
 */
import { pause } from '../clock.ts';
import type { Index, PersistentState } from '../core/types.ts';
import type { GroupId } from '../ids.ts';
import { storeOf } from '../storage/database.ts';
import type { RecordDatabase } from '../storage/record-storage.ts';
import { StoredState } from '../storage/stored-state.ts';
import { systemClock } from '../system-clock.ts';
import { requestCommitIndexes } from './commit-requests.ts';

/**
 * The delays between polls in milliseconds, 3 s in total. The wait is bounded because a member without a quorum never
 * commits the end of its log.
 */
const pausesMs = [50, 100, 150, 200, 500, 1000, 1000];

/**
 * Waits until the stored commit index covers all commands currently in the log, and the index that this tab has
 * `applied`, or for at most 3 seconds.
 */
export async function waitForCommitIndex(database: RecordDatabase, group: GroupId, applied: Index): Promise<void> {
  const last = (await readState(database, group))?.entries.findLast(({ kind }) => kind === 'command');
  const target = Math.max(applied, last?.index ?? 0);
  for (const pauseMs of pausesMs) {
    const state = await readState(database, group);
    if (state === null || state.hardState.commit >= target) return;
    requestCommitIndexes();
    await pause(systemClock, pauseMs);
  }
}

/** Waits until a newcomer has discarded the commands from before its arrival (K28), or for at most 3 seconds. */
export async function waitForDiscard(database: RecordDatabase, group: GroupId): Promise<void> {
  const { replayedThrough, store } = (await database.group(group)) ?? {};
  if (replayedThrough === undefined || store !== undefined) return;
  for (const pauseMs of pausesMs) {
    const state = await readState(database, group);
    if (state === null || state.start.index >= replayedThrough) return;
    await pause(systemClock, pauseMs);
  }
}

/** Reads a group's stored Raft state. Returns null for a missing, empty or corrupt store, which the export handles. */
async function readState(database: RecordDatabase, group: GroupId): Promise<PersistentState | null> {
  try {
    const record = await database.group(group);
    if (record === null) return null;
    return new StoredState().load(await database.records(storeOf(record)).read(), Number.MAX_SAFE_INTEGER);
  } catch {
    return null;
  }
}
