/**
 * Restores a backup folder that arrives in requests (`site-transfer.ts`), into a server that may have run without it.
 * The plan comes first, and then each group. Any request may be repeated.
 *
 * The plan reserves the groups before it changes the host key. With the backup's key, the server would otherwise
 * recover a group from the first browser that returns, whose copy may be older than the backup.
 */
import { invalid } from '../../../arguments.ts';
import { configurationIn, membersOf } from '../../../core/configuration.ts';
import { isGzip } from '../../../encoding/gzip.ts';
import { type AccessSecret, deriveTopic } from '../../../identity/derived-keys.ts';
import { relationOf } from '../../../identity/group-generation.ts';
import { type GroupId, hostOf } from '../../../ids.ts';
import { missingIds } from '../../../machine/log/command-ids.ts';
import type { SessionId } from '../../../machine/log/log-command.ts';
import { BackupFile } from '../../../storage/read-backup.ts';
import { bytesOf, lengthBytes } from '../../../storage/write-backup.ts';
import type { Manifest } from '../backup/backup-folder.ts';
import type { OpenedBackup } from '../backup/folder-content.ts';
import type { GroupFiles, GroupOutcome, PlanOutcome, RestorePlan, Tombstone } from '../backup/site-transfer.ts';
import type { IndexEntry } from '../catalog/group-index.ts';
import { checkKeys } from '../catalog/server-keys.ts';
import { deleteGroup } from '../groups/group-deletion.ts';
import type { ServerDeps } from '../groups/server-deps.ts';
import { withoutNames } from '../recovery/carried-rights.ts';
import { logLostCommands } from '../recovery/lost-commands.ts';
import { readFile, readStore, replay } from '../recovery/store-replay.ts';
import { isMoreUpToDate } from '../recovery/uncommitted-tail.ts';
import { beginKeyChange, hostKeysOf, unknownKeyOf } from './key-change.ts';
import { restoreUnlessPresent } from './restore.ts';

export interface AppliedPlan extends PlanOutcome {
  /** Whether the server must be closed and opened again before the groups follow. */
  readonly needsReopening: boolean;
}

/** @throws RaftError INVALID_ARGUMENT for a damaged key, which changes nothing */
export async function applyPlan(deps: ServerDeps, plan: RestorePlan): Promise<AppliedPlan> {
  const { database, index } = deps;
  await checkKeys(plan.keys).catch((cause: unknown) => {
    throw invalid('a key of the backup is damaged', cause);
  });
  const changesKey = unknownKeyOf(plan.keys.host, await hostKeysOf(database, index)) !== null;
  const deletedAgain = await adoptTombstones(deps, plan.tombstones);
  for (const [group, { checkpoint }] of plan.absent) {
    await index.retainCheckpoint(
      group,
      checkpoint && index.tombstones.has(group) ? withoutNames(checkpoint) : checkpoint,
    );
  }
  const imported: GroupId[] = [];
  for (const [group, manifest] of plan.groups) {
    if (index.tombstones.has(group)) continue;
    const { access, rooms, owner } = manifest;
    const entry = await index.entry(group);
    if (entry === null) await index.add({ group, access, rooms }, { owner, usedAt: 0, restore: 'awaited' });
    else if (changesKey && (await hasSecret(entry, group, manifest))) await index.update(group, { restore: 'awaited' });
    else if (entry.restore === 'imported' && entry.backedUp === markOf(manifest)) imported.push(group);
  }
  return { imported, deletedAgain, needsReopening: await beginKeyChange(database, index, plan.keys.host) };
}

/** A deletion is permanent, so it also covers a group that a browser has registered since the storage was lost. */
async function adoptTombstones(deps: ServerDeps, tombstones: readonly Tombstone[]): Promise<readonly GroupId[]> {
  const deletedAgain: GroupId[] = [];
  for (const [group, topics] of tombstones) {
    if (deps.index.tombstones.has(group)) continue;
    // The tombstone comes first, so that no page registers the group in between.
    await deps.index.tombstones.add(group, topics);
    if ((await deleteGroup(deps, group)) !== null) deletedAgain.push(group);
  }
  return deletedAgain;
}

/** Identifies the files of a group. See `IndexEntry.backedUp`. */
const markOf = ({ stores }: Manifest): string => stores.join(' ');

const hasSecret = async ({ topics }: IndexEntry, group: GroupId, { access }: Manifest): Promise<boolean> =>
  topics[0] === (await deriveTopic(group, access));

/**
 * Restores one group of the plan.
 * @throws RaftError INVALID_ARGUMENT or STORAGE_CORRUPT if the files are refused, which changes nothing
 */
export async function restoreSentGroup(deps: ServerDeps, id: GroupId, files: GroupFiles): Promise<GroupOutcome> {
  const { index, settings } = deps;
  const { manifest } = files;
  const backup = await openSentStore(id, manifest.access, files.store);
  if (index.tombstones.has(id)) return { outcome: 'deleted', missing: [] };
  const entry = await index.entry(id);
  if (entry === null || index.formerKeys.next !== null) throw invalid('the restore has not begun: run it again');
  if (!(await hasSecret(entry, id, manifest))) throw invalid('the Worker hosts this group id with a different secret');
  const content = { manifest, newest: backup, problems: [] };
  const outcome = (await keepRivalCopy(deps, id, backup))
    ? 'present'
    : await restoreUnlessPresent(deps, id, () => Promise.resolve(content));
  const missing = outcome === 'deleted' ? [] : await commandsLeftOut(deps, id, backup, outcome);
  logLostCommands(settings, id, 'it was recovered without these commands, which its backup has', missing);
  // A repeated restore must report the missing commands again.
  if (outcome === 'restored' && missing.length === 0) await index.markBackedUp(id, markOf(manifest));
  if (index.awaitedCount === 0) settings.logProblem('restore', null);
  return { outcome, missing };
}

/** @throws RaftError INVALID_ARGUMENT or STORAGE_CORRUPT unless it is an intact store of this group */
export async function openSentStore(id: GroupId, access: AccessSecret, store: Blob): Promise<OpenedBackup> {
  // The limit on the request must also bound the memory.
  if (isGzip(await bytesOf(store, 0, lengthBytes))) throw invalid('the file is compressed');
  const file = await BackupFile.open(store);
  const { record } = file;
  if (record.group !== id || record.access !== access) throw invalid('the file belongs to another group');
  return { ...(await readFile(file)), record };
}

/**
 * Keeps a copy that the server has hosted since a user's recovery from a browser which had missed one in the backup.
 * Neither continues the other, and an import would roll the hosted side back (M24).
 */
async function keepRivalCopy(
  { database, index, groups }: ServerDeps,
  id: GroupId,
  backup: OpenedBackup,
): Promise<boolean> {
  const record = await database.group(id);
  if (record === null || relationOf(backup.generation, record.generation ?? []) !== 'apart') return false;
  const stored = await readStore(database, record);
  const hosts = [database.host, ...index.formerKeys.identities.map(({ host }) => host)];
  if (stored === null || !membersOf(configurationIn(stored.state)).some((member) => hosts.includes(hostOf(member))))
    return false;
  if ((await index.entry(id))?.restore === 'awaited')
    await groups.whileUnloaded(id, () => index.update(id, { restore: 'imported' }));
  return true;
}

/** Returns the commands of a backup that the server's copy lacks, as after a recovery from an older browser. */
async function commandsLeftOut(
  { database }: ServerDeps,
  id: GroupId,
  backup: OpenedBackup,
  outcome: 'restored' | 'present',
): Promise<readonly string[]> {
  const record = await database.group(id);
  if (record === null) return [];
  const isSameGeneration = relationOf(backup.generation, record.generation ?? []) === 'same';
  // An import keeps the more up to date of two logs, so the usual case needs no further read.
  const stored = isSameGeneration && outcome === 'restored' ? null : await readStore(database, record);
  if (stored === null || (isSameGeneration && !isMoreUpToDate(backup, stored))) return [];
  const current = (await replay(database, id, stored)).machine;
  const { sessionProgress } = (await replay(database, id, backup)).machine;
  // An expired session proves nothing, and an old backup has many.
  const lastOf = (session: SessionId): number =>
    current.isForgotten(session) ? Number.POSITIVE_INFINITY : current.lastOf(session);
  return missingIds({ sessions: sessionProgress, entries: backup.state.entries }, lastOf);
}
