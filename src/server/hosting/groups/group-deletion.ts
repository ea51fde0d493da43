/** Deletes a group from a server: for an operator, which leaves a tombstone, or because it has expired. */
import type { GroupId } from '../../../ids.ts';
import { CarriedRights } from '../recovery/carried-rights.ts';
import { backendOwner, type IndexEntry } from '../catalog/group-index.ts';
import type { HostedGroups } from './hosted-groups.ts';
import type { HostingDeps } from './hosting-context.ts';
import { messageOf, suggestCommand } from '../catalog/server-settings.ts';
import { checkpointOfStore } from '../recovery/store-replay.ts';
import { isUnusedSuccessor } from './unused-successor.ts';

export interface DeletionDeps extends HostingDeps {
  readonly groups: HostedGroups;
}

/**
 * Implements `--delete`. The tombstone is the commit point: `finishDeletions` completes the rest after a crash. A
 * damaged store or a failing backup folder does not prevent the deletion, and is reported.
 * @returns a report for the operator; null if the server does not have the group
 */
export async function deleteGroup(deps: DeletionDeps, group: GroupId): Promise<string | null> {
  const { groups, index, backups, settings } = deps;
  return groups.whileUnloaded(group, async () => {
    const entry = (await index.entry(group)) ?? expiredEntry(deps, group);
    if (entry === null) return null;
    const notes = [`the group ${group} was deleted`];
    const report =
      (what: string) =>
      (error: unknown): null => {
        notes.push(`${what}: ${messageOf(error)}`);
        return null;
      };
    const saved = (await backups?.exportLast(group).catch(report('Its last backup has failed'))) ?? null;
    await retainRights(deps, group).catch(report('Its permissions could not be read'));
    if (entry.owner === backendOwner) await index.former.add(group, entry.topics[0] ?? null);
    await index.tombstones.add(group, entry.topics);
    // All pages share the empty namespace, so a deletion returns it to them.
    if (entry.owner === backendOwner && (settings.name ?? '') === '') await index.former.clear();
    await backups?.saveTombstones().catch(report('The backup folder does not record the deletion yet'));
    await erase(deps, group);
    settings.logProblem(`group ${group}`, null);
    notes.push(
      saved === null ? 'No backup was made' : `To undo this, run: ${suggestCommand(settings, 'restore', saved)}`,
    );
    return notes.join('. ');
  });
}

/** Returns an entry for a backend's expired group, which a deletion keeps from returning. Null for any other group. */
function expiredEntry({ index }: DeletionDeps, group: GroupId): IndexEntry | null {
  const former = index.former.all.find(({ id }) => id === group);
  if (former === undefined || index.tombstones.has(group)) return null;
  return { owner: backendOwner, usedAt: null, topics: former.topic === null ? [] : [former.topic] };
}

/** Deletes a group if it is an unused successor, so that the expired group can return (O3). */
export async function deleteUnusedSuccessor(deps: DeletionDeps, group: GroupId): Promise<void> {
  // Check first, because unloading would interrupt a group that is in use.
  if (await isUnusedSuccessor(deps, group)) await deps.groups.whileUnloaded(group, () => eraseIfUnused(deps, group));
}

async function eraseIfUnused(deps: DeletionDeps, group: GroupId): Promise<boolean> {
  if (!(await isUnusedSuccessor(deps, group))) return false;
  await deps.index.tombstones.add(group, []);
  // The next backup pass repeats this, and reports a failure.
  await deps.backups?.saveTombstones().catch(() => undefined);
  await erase(deps, group);
  return true;
}

/** Erases the groups that have a tombstone but are still stored, because the process ended during their deletion. */
export async function finishDeletions(deps: DeletionDeps): Promise<void> {
  for (const group of deps.index.tombstones.all.keys()) {
    if ((await deps.index.entry(group)) !== null) await erase(deps, group);
  }
}

/** Deletes an expired group, which must be unloaded. A browser that has the group can bring it back. */
export async function deleteExpiredGroup(deps: DeletionDeps, group: GroupId): Promise<void> {
  const { index } = deps;
  if (group === index.backendGroup) {
    // Another group of the backend would silently take the namespace, so that one expires first.
    if (index.backendGroups.length > 1 || (await eraseIfUnused(deps, group))) return;
    await index.former.add(group, (await index.entry(group))?.topics[0] ?? null);
  }
  if ((await deps.database.group(group)) !== null) await deps.backups?.retire(group);
  await retainRights(deps, group);
  await erase(deps, group);
}

/** Retains a checkpoint without names: if the group returns from an outdated copy, removed users stay removed. */
async function retainRights({ database, index }: DeletionDeps, group: GroupId): Promise<void> {
  const record = await database.group(group);
  const checkpoint = record && (await checkpointOfStore(database, record));
  if (checkpoint === null) return;
  const table = checkpoint.table && new CarriedRights(checkpoint.table).anonymize().encode();
  await index.retainCheckpoint(group, { ...checkpoint, table });
}

/** Deletes the log, the snapshots, the secrets and the index entry of a group, even if its record is damaged. */
async function erase({ host, database, index }: DeletionDeps, group: GroupId): Promise<void> {
  if ((await database.group(group).catch(() => undefined)) !== null) await host.forget(group);
  await index.remove(group);
}
