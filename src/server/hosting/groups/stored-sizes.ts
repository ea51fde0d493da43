/** Measures groups in the database, whether they are loaded or not: for the operator, and for a shared size limit. */
import { entryBytes } from '../../../core/types.ts';
import type { GroupId } from '../../../ids.ts';
import { measureSessions } from '../../../machine/snapshot/snapshot-size.ts';
import { storeOf } from '../../../storage/database.ts';
import { StoredState } from '../../../storage/stored-state.ts';
import type { IndexEntry, StoredSize } from '../catalog/group-index.ts';
import type { HostingDeps } from './hosting-context.ts';

type Deps = Pick<HostingDeps, 'database' | 'index'>;

const sumOf = (sizes: readonly number[]): number => sizes.reduce((sum, size) => sum + size, 0);

const nothing: StoredSize = { snapshotBytes: 0, sessionBytes: 0, olderSessionBytes: 0, logBytes: 0 };

async function measure({ database }: Deps, group: GroupId): Promise<StoredSize> {
  const record = await database.group(group);
  if (record === null) return nothing;
  await database.flush(storeOf(record));
  const records = database.records(storeOf(record));
  const stored = new StoredState();
  const state = stored.load(await records.read(), Number.MAX_SAFE_INTEGER);
  if (state === null) return nothing;
  const sessions: number[] = [];
  for (const { snapshot } of stored.snapshots.retained) {
    sessions.push(
      await measureSessions(snapshot, (at, length) => stored.snapshots.read(records, snapshot, at, length)),
    );
  }
  const later = state.entries.filter(({ index }) => index > (state.snapshot?.index ?? 0));
  return {
    snapshotBytes: state.snapshot?.bytes ?? 0,
    sessionBytes: sessions.at(-1) ?? 0,
    olderSessionBytes: sumOf(sessions.slice(0, -1)),
    logBytes: sumOf(later.map((entry) => entryBytes(entry))),
  };
}

/**
 * Returns the size of a group. Measuring reads its whole log, so the result is saved until the group is used again.
 * @throws RaftError STORAGE_CORRUPT, STORAGE_FAILED
 */
export async function storedSizeOf(deps: Deps, group: GroupId, { usedAt, size }: IndexEntry): Promise<StoredSize> {
  if (size?.usedAt === usedAt) return size;
  const measured = await measure(deps, group);
  // Only later calls need it, and a full disk is a reason to ask for sizes.
  if (usedAt !== null) await deps.index.update(group, { size: { ...measured, usedAt } }).catch(() => undefined);
  return measured;
}
