/** Deletes a group from a server: for an operator, which leaves a tombstone, or because it has expired. */
import { RaftError } from '../../../errors.ts';
import { type CallerSteps, deleteStored } from '../../../host/delete-stored.ts';
import type { GroupId } from '../../../ids.ts';
import { withoutNames } from '../recovery/carried-rights.ts';
import { backendOwner, type IndexEntry } from '../catalog/group-index.ts';
import type { HostedGroups } from './hosted-groups.ts';
import type { HostingDeps } from './hosting-context.ts';
import { messageOf, suggestCommand } from '../catalog/server-settings.ts';
import { checkpointOfStore } from '../recovery/store-replay.ts';
import { deleteOrphanedStores } from './orphaned-stores.ts';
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
    await remove(deps, 'serverDeletion', group);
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
  if (await isUnusedSuccessor(deps, group)) await deps.groups.whileUnloaded(group, () => deleteIfUnused(deps, group));
}

async function deleteIfUnused(deps: DeletionDeps, group: GroupId): Promise<boolean> {
  if (!(await isUnusedSuccessor(deps, group))) return false;
  await deps.index.tombstones.add(group, []);
  // The next backup pass repeats this, and reports a failure.
  await deps.backups?.saveTombstones().catch(() => undefined);
  await remove(deps, 'serverDeletion', group);
  return true;
}

/** Deletes the groups that have a tombstone but are still stored, because the process ended during their deletion. */
export async function finishDeletions(deps: DeletionDeps): Promise<void> {
  for (const group of deps.index.tombstones.all.keys()) {
    if ((await deps.index.entry(group)) !== null) await remove(deps, 'serverDeletion', group);
  }
}

/** Deletes an expired group, which must be unloaded. A browser that has the group can bring it back. */
export async function deleteExpiredGroup(deps: DeletionDeps, group: GroupId): Promise<void> {
  const { index } = deps;
  if (group === index.backendGroup) {
    // Another group of the backend would silently take the namespace, so that one expires first.
    if (index.backendGroups.length > 1 || (await deleteIfUnused(deps, group))) return;
    await index.former.add(group, (await index.entry(group))?.topics[0] ?? null);
  }
  if ((await deps.database.group(group)) !== null) await deps.backups?.retire(group);
  await retainRights(deps, group);
  await remove(deps, 'serverExpiry', group);
}

/** Retains a checkpoint without names: if the group returns from an outdated copy, removed users stay removed. */
async function retainRights({ database, index }: DeletionDeps, group: GroupId): Promise<void> {
  const record = await database.group(group);
  const checkpoint = record && (await checkpointOfStore(database, record));
  if (checkpoint !== null) await index.retainCheckpoint(group, withoutNames(checkpoint));
}

/** Deletes the logs that the server's member has set aside when it replaced a rolled-back store (I4). */
export async function deleteCopies(deps: DeletionDeps, isOf: (origin: GroupId) => boolean): Promise<void> {
  const { database, groups, index } = deps;
  for (const { group, origin } of await database.groups()) {
    if (origin === undefined || !isOf(origin.group)) continue;
    await groups.whileUnloaded(group, async () => {
      // A copy is listed and backed up from the next start on, and a restore must then skip it.
      if ((await index.entry(group)) !== null) await index.tombstones.add(group, []);
      await remove(deps, 'serverDeletion', group);
    });
  }
}

/** Deletes what the table of places says of an unloaded group, even if its record is damaged. */
async function remove(deps: DeletionDeps, kind: 'serverDeletion' | 'serverExpiry', group: GroupId): Promise<void> {
  const { database, index } = deps;
  const record = await database.group(group).catch(() => undefined);
  // The search for copies reads all records, and only a member that is being replaced leaves one.
  const mayHaveCopies = record === undefined || record?.store !== undefined || record?.isCopy === true;
  const steps: CallerSteps<'serverDeletion'> = {
    copies: () => mayHaveCopies && deleteCopies(deps, (origin) => origin === group),
    // A restore retains a checkpoint with names, which `retainRights` replaces only with a later one.
    serverPermissions: () =>
      index.rewriteCheckpoints((checkpoint) => withoutNames(checkpoint).table, group).catch(unlessDamaged),
    serverIndex: () => index.remove(group),
  };
  await deleteOrphanedStores(database);
  const run = (): Promise<void> => deleteStored<typeof kind>({ database }, kind, group, steps);
  // Record and store wait for the write that removes the entry. A crash between them would orphan the store.
  await database.inOneBatch(group, 'added', () => database.inOneBatch(record?.store ?? group, 'added', run));
  // A damaged record has not named its store.
  if (record === undefined) await deleteOrphanedStores(database);
}

/** A damaged checkpoint must not prevent a deletion. */
function unlessDamaged(error: unknown): void {
  if (!(error instanceof RaftError) || error.code !== 'STORAGE_CORRUPT') throw error;
}
