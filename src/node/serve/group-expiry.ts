/** `flotilla serve --forget-after`: deletes the groups that no page has visited within the given time. */
import type { GroupId } from '../../ids.ts';
import { CarriedRights } from './carried-rights.ts';
import { type IndexEntry, isIncomplete } from './group-index.ts';
import type { ServerDeps } from './server-deps.ts';
import { messageOf } from './server-settings.ts';
import { checkpointOfStore } from './store-replay.ts';

const maxSweepMs = 3_600_000;

/**
 * Starts a periodic sweep that deletes groups unused for `afterMs`, except those whose restore is unfinished. Returns a
 * function that stops the sweep.
 */
export function expireGroups(deps: ServerDeps, afterMs: number): () => void {
  const { clock, index, groups, settings } = deps;
  let state: 'idle' | 'sweeping' | 'stopped' = 'idle';
  const isStopped = (): boolean => state === 'stopped';
  const isExpired = (entry: IndexEntry | null): boolean =>
    entry !== null && entry.usedAt !== null && clock.wallTime() - entry.usedAt >= afterMs && !isIncomplete(entry);
  const sweep = async (): Promise<void> => {
    for (const [group, listed] of await index.all()) {
      // The group may have been visited since the list was read.
      if (!isExpired(listed) || !isExpired(await index.entry(group)) || groups.isInUse(group) || isStopped()) continue;
      await groups
        .whileUnloaded(group, () => deleteGroup(deps, group))
        .catch((error: unknown) => {
          settings.advise(`group ${group}`, `it has expired, but cannot be deleted: ${messageOf(error)}`);
        });
    }
  };
  const stopTimer = clock.every(Math.min(maxSweepMs, afterMs), () => {
    if (state !== 'idle') return;
    state = 'sweeping';
    void sweep()
      .catch((error: unknown) => settings.advise('data', messageOf(error)))
      .finally(() => (state = isStopped() ? 'stopped' : 'idle'));
  });
  return () => {
    state = 'stopped';
    stopTimer();
  };
}

/**
 * Deletes the log, the snapshots and the secrets of a group. A checkpoint without names remains: if a browser brings
 * the group back from an outdated copy, removed people stay removed.
 */
async function deleteGroup({ host, database, index, backups }: ServerDeps, group: GroupId): Promise<void> {
  const record = await database.group(group);
  if (record !== null) {
    await backups?.retire(group);
    const checkpoint = await checkpointOfStore(database, record);
    if (checkpoint !== null) {
      const people = checkpoint.people && new CarriedRights(checkpoint.people).anonymize().encode();
      await index.retainCheckpoint(group, { ...checkpoint, people });
    }
    await host.forget(group);
  }
  await index.remove(group);
}
