/**
 * `flotilla serve --restore`. What a backup does depends on what the server has of its group:
 *
 * - **No complete copy**, as after a lost disk: the backup is imported as a new member, and nothing is rolled back. At
 *   the next visit the server pulls what the browsers have beyond it, and recovers the group if it has no quorum.
 * - **A complete copy**: a file rolls the group back; if browsers have brought the copy back while a restore was
 *   awaited, only when the command is repeated. A folder leaves the group alone.
 * - **A later generation without its data**: a file continues the group in a generation that succeeds it.
 * - **A tombstone**: a file undoes the deletion. A folder skips the group.
 */
import { dirname } from 'node:path';
import { configurationIn, isMember } from '../../../core/configuration.ts';
import { emptyState } from '../../../core/initial-state.ts';
import { RaftError } from '../../../errors.ts';
import { deleteStored } from '../../../host/delete-stored.ts';
import { type Generation, relationOf } from '../../../identity/group-generation.ts';
import { noKeys } from '../../../identity/stored-keys.ts';
import type { GroupId } from '../../../ids.ts';
import { statelessMachine } from '../../../machine/define/stateless-machine.ts';
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';
import { type Backup, replaceMember } from '../../../features/recovery/new-generation.ts';
import { newMemberId, storeNewMember } from '../../../storage/new-member.ts';
import { BackupFolder, type Manifest } from '../backup/backup-folder.ts';
import { type FolderContent, openBackup, type OpenedBackup, readGroup } from '../backup/folder-content.ts';
import { withoutNames } from '../recovery/carried-rights.ts';
import { isLoadable, withLogOf } from '../recovery/damaged-copy.ts';
import { latestOf } from '../catalog/checkpoint.ts';
import {
  backendOwner,
  type EntryChange,
  type GroupIndex,
  isIncomplete,
  type TopicSecrets,
} from '../catalog/group-index.ts';
import { adoptManifests, tableOwnedBy } from '../groups/inferred-owner.ts';
import { isPartialLog } from '../recovery/partial-log.ts';
import { reopenNote, startGeneration } from './recovery.ts';
import { backedUpServerKey } from '../catalog/server-keys.ts';
import type { ServerDeps } from '../groups/server-deps.ts';
import { messageOf } from '../catalog/server-settings.ts';
import { lastIndexOf, readStore, replay } from '../recovery/store-replay.ts';
import { isMoreUpToDate, withoutOverwrittenTail } from '../recovery/uncommitted-tail.ts';

export interface RestoreResult {
  /** The report for the operator, which may have several lines. */
  readonly report: string;
  /** False if some groups of a folder could not be restored. */
  readonly isComplete: boolean;
}

/** What restoring one backup folder has done. */
export interface FolderOutcome {
  readonly notes: readonly string[];
  /** The number of groups with each outcome. */
  readonly counts: Readonly<Record<'restored' | 'present' | 'deleted' | 'failed', number>>;
}

/** Combines the outcomes of one or more folders into a report. */
export function describeRestore(outcomes: readonly FolderOutcome[]): RestoreResult {
  const sum = (kind: keyof FolderOutcome['counts']): number => outcomes.reduce((n, { counts }) => n + counts[kind], 0);
  const lines = [
    ...outcomes.flatMap(({ notes }) => notes),
    `restored: ${sum('restored')}, already present: ${sum('present')}, skipped as deleted: ${sum('deleted')}, ` +
      `failed: ${sum('failed')}`,
    'Each restored group accepts writes a few seconds after its next visit, with what the connected browsers have added',
  ];
  return { report: lines.join('\n'), isComplete: sum('failed') === 0 };
}

/** Returns whether the database has a record of the group, even an unreadable one. A failed read proves nothing. */
const isStored = (database: LevelDatabase, group: GroupId): Promise<boolean> =>
  database.group(group).then(
    (record) => record !== null,
    async () => (await database.groupIds()).includes(group),
  );

/**
 * Reserves the groups and room names of a backup folder in a new database, until the operator restores them. A browser
 * that returns before that can neither start a second group in a room nor have its group recovered from an older copy.
 * @throws RaftError if the database fails. Skipping the group would free its names, because this runs only once.
 */
export async function awaitRestore(
  folder: BackupFolder,
  database: LevelDatabase,
  index: GroupIndex,
  name: string,
): Promise<void> {
  await adoptTombstones(folder, index);
  const manifests = new Map<GroupId, Manifest | null>();
  for (const [group, stores] of await folder.groups()) {
    const manifest = await folder.intactManifest(group, () => undefined);
    manifests.set(group, manifest);
    const secrets = manifest ?? (await readGroup(folder, group, stores)).newest?.record;
    if (secrets === undefined || (await isStored(database, group))) continue;
    const checkpoint = manifest?.checkpoint ?? null;
    const isDeleted = manifest?.isDeleted === true || index.tombstones.has(group);
    await index.retainCheckpoint(group, checkpoint && isDeleted ? withoutNames(checkpoint) : checkpoint);
    if (isDeleted) continue;
    const { access, rooms = [] } = secrets;
    await index.add({ group, access, rooms }, { owner: manifest?.owner ?? null, usedAt: 0, restore: 'awaited' });
    await restoreFeeds(index, group, manifest);
    await index.addInviteKeys(group, manifest?.inviteKeys ?? []);
    await index.addReruns(group, manifest?.reruns);
  }
  await adoptManifests(index, name, manifests);
}

/** Copies the tombstones of a backup folder, except those of groups that the server has. */
async function adoptTombstones(folder: BackupFolder, index: GroupIndex): Promise<void> {
  for (const group of await folder.deletedGroups()) {
    if (index.tombstones.has(group) || (await index.entry(group)) !== null) continue;
    await index.tombstones.add(group, await folder.tombstone(group));
  }
}

/** Registers the feeds of a backup, so that the log is retained until their consumers return. */
async function restoreFeeds(index: GroupIndex, group: GroupId, manifest: Manifest | null): Promise<void> {
  await index.updateFeeds(group, (feeds) => {
    for (const feed of manifest?.feeds ?? []) if (!feeds.has(feed)) feeds.set(feed, null);
  });
}

/** Implements `--restore`: restores all groups if `path` is a backup folder, or one group if it is a file. */
export async function restore(deps: ServerDeps, path: string): Promise<RestoreResult> {
  const isFolder = (await deps.files.list(path).catch(() => null)) !== null;
  if (isFolder) return describeRestore([await restoreFolder(deps, new BackupFolder(deps.files, path))]);
  return { report: await restoreFile(deps, path), isComplete: true };
}

/**
 * Checks that a folder contains backups or a server key.
 * @throws RaftError INVALID_ARGUMENT if it has neither
 */
export async function checkBackupFolder(folder: BackupFolder): Promise<void> {
  if ((await folder.groups()).size > 0 || (await backedUpServerKey(folder.files, folder.path)) !== null) return;
  throw new RaftError('INVALID_ARGUMENT', `${folder.path} has no backups: pass the folder that --backup has written`);
}

/** Restores the groups of a backup folder that the server lacks. */
export async function restoreFolder(deps: ServerDeps, folder: BackupFolder): Promise<FolderOutcome> {
  const { index, key, settings } = deps;
  await checkBackupFolder(folder);
  const theirs = await backedUpServerKey(folder.files, folder.path);
  if (theirs !== null && theirs.publicKey !== key.publicKey) {
    const remedy = 'stop the server, move its data directory away, and run this command again';
    throw new RaftError('INVALID_ARGUMENT', `${folder.path} belongs to a server with another key: ${remedy}`);
  }
  const lines = theirs === null ? ['the folder has no server-key.json, so this server has a new key and address'] : [];
  await adoptTombstones(folder, index);
  const counts = { restored: 0, present: 0, deleted: 0, failed: 0 };
  const manifests = new Map<GroupId, Manifest | null>();
  const restoreGroup = async (id: GroupId, stores: readonly string[]): Promise<keyof typeof counts> => {
    const entry = await index.entry(id);
    const manifest = await folder.intactManifest(id, () => undefined);
    if (entry === null) manifests.set(id, manifest);
    if (manifest?.isDeleted === true && entry === null) return 'deleted';
    return restoreUnlessPresent(deps, id, async () => {
      const content = await readGroup(folder, id, stores);
      lines.push(...content.problems.map((problem) => `group ${id}: ${problem}`));
      return content;
    });
  };
  for (const [id, stores] of await folder.groups()) {
    const outcome = await restoreGroup(id, stores).catch((error: unknown) => {
      lines.push(`group ${id}: ${messageOf(error)}`);
      return 'failed' as const;
    });
    counts[outcome]++;
  }
  await adoptManifests(index, settings.name ?? '', manifests);
  return { notes: lines, counts };
}

/**
 * Restores one group of a backup folder, unless it is deleted or the server has a complete copy. Never rolls back.
 * @param read called only if the backup is needed
 * @throws RaftError STORAGE_CORRUPT if the folder has no intact store; INVALID_ARGUMENT, STORAGE_FAILED
 */
export async function restoreUnlessPresent(
  deps: ServerDeps,
  id: GroupId,
  read: () => Promise<FolderContent>,
): Promise<'restored' | 'present' | 'deleted'> {
  const { groups, index } = deps;
  if (index.tombstones.has(id)) return 'deleted';
  if (await hasCompleteCopy(deps, id)) {
    await index.update(id, { restore: undefined });
    return 'present';
  }
  const content = await read();
  await groups.whileUnloaded(id, async () => {
    if (!index.tombstones.has(id)) await importGroup(deps, id, content.newest, content);
  });
  if (index.tombstones.has(id)) return 'deleted';
  if (content.newest !== null) return 'restored';
  throw new RaftError(
    'STORAGE_CORRUPT',
    'it has no intact backup; the group resumes when a browser that has its data connects',
  );
}

async function restoreFile(deps: ServerDeps, path: string): Promise<string> {
  const { files, groups, database, index, backups, settings } = deps;
  const backup = await openBackup(deps, path);
  const { group: id, access } = backup.record;
  const record = await database.group(id).catch(nullIfCorrupt);
  if (record !== null && record.access !== access) {
    throw new RaftError('INVALID_ARGUMENT', `the file and this server have different secrets for group ${id}`);
  }
  if (!index.tombstones.has(id) && (await hasCompleteCopy(deps, id))) {
    if ((await index.entry(id))?.restore === 'superseded') {
      await index.update(id, { restore: undefined });
      const remedy = 'To roll the group back to this file, run the command again';
      return `nothing was changed: browsers have already brought the group ${id} back to this server. ${remedy}`;
    }
    const notes = await groups.whileUnloaded(id, () => startGeneration(deps, id, { backup: { ...backup, path } }));
    return [`the group ${id} was rolled back to the file`, ...notes, reopenNote].join('. ');
  }
  // Newer files next to this one, or in the server's backup folder, may contain later permission changes.
  const contents: FolderContent[] = [];
  for (const folderPath of new Set([settings.backups?.directory ?? dirname(path), dirname(path)])) {
    const folder = new BackupFolder(files, folderPath);
    const stores = (await folder.groups().catch(() => null))?.get(id);
    if (stores !== undefined) contents.push(await readGroup(folder, id, stores));
  }
  const related = contents.filter(({ manifest, newest }) => (manifest ?? newest?.record)?.access === access);
  const notes = await groups.whileUnloaded(id, async () => {
    const later = await emptyGenerationAfter(deps, backup);
    await checkRoomsAreFree(index, id);
    await importGroup(deps, id, backup, ...related);
    if (index.tombstones.has(id)) {
      await index.tombstones.remove(id);
      // The next backup pass repeats this, and reports a failure.
      await backups?.saveTombstones(id).catch(() => undefined);
    }
    return later && startGeneration(deps, id, { mayReplaceServer: true, announced: later });
  });
  if (notes !== null) {
    const summary = `the group ${id} continues from the file, because no browser has supplied a later generation's data`;
    return [summary, ...notes, reopenNote].join('. ');
  }
  return `the group ${id} was restored. It accepts writes a few seconds after its next visit, with what the connected browsers have added`;
}

/** Refuses to undo a deletion if a new group has taken one of the rooms, because a room leads to only one group. */
async function checkRoomsAreFree(index: GroupIndex, id: GroupId): Promise<void> {
  for (const topic of index.tombstones.all.get(id) ?? []) {
    const other = await index.groupIn(topic);
    if (other === null || other === id) continue;
    throw new RaftError(
      'INVALID_ARGUMENT',
      `group ${other} has taken a room of the deleted group ${id}: delete it first`,
    );
  }
}

/**
 * Returns the generation for which the server has given up its copy, if it is later than the backup's and the server
 * has not received its initial state. After a plain import, the server would give up that copy again.
 */
async function emptyGenerationAfter({ database, index }: ServerDeps, backup: OpenedBackup): Promise<Generation | null> {
  const { group } = backup.record;
  const record = await database.group(group).catch(nullIfCorrupt);
  if (record?.generation === undefined || relationOf(backup.generation, record.generation) !== 'later') return null;
  // A server that awaits a restore has not asked the connected browsers for their data yet.
  if ((await index.entry(group))?.restore === 'awaited') return null;
  const stored = await readStore(database, record).catch(() => undefined);
  return stored === null || (stored !== undefined && isPartial(stored)) ? record.generation : null;
}

const isPartial = (log: Backup): boolean =>
  isPartialLog(log.generation, lastIndexOf(log), configurationIn(log.state).voters.length > 0);

function nullIfCorrupt(error: unknown): null {
  if (error instanceof RaftError && error.code === 'STORAGE_CORRUPT') return null;
  throw error;
}

/** Returns whether the server's store is intact and its member is in the group's configuration. */
async function hasCompleteCopy({ database, index }: ServerDeps, id: GroupId): Promise<boolean> {
  const entry = await index.entry(id);
  const record = await database.group(id).catch(nullIfCorrupt);
  if (entry === null || isIncomplete(entry) || record === null) return false;
  const stored = await readStore(database, record).catch(nullIfCorrupt);
  return stored !== null && isMember(configurationIn(stored.state), record.member) && isLoadable(database, id, stored);
}

/**
 * Adds an imported group to the index, unless a backend's group would then share its namespace with another (O4).
 * @throws RaftError INVALID_ARGUMENT
 */
async function addToNamespace(index: GroupIndex, secrets: TopicSecrets, change: EntryChange): Promise<void> {
  const { group } = secrets;
  const { former, tombstones } = index;
  const isOfBackend = change.owner === backendOwner;
  // An `open` may have taken the namespace after this group of pages was gone. Deleting the backend's groups undoes
  // that.
  const returnsToPages =
    !isOfBackend &&
    former.size > 0 &&
    former.all.every(({ id }) => tombstones.has(id)) &&
    (tombstones.has(group) || (await index.checkpoint(group)) !== null);
  if (returnsToPages && !index.hasBackendGroup) await former.clear();
  if (await index.addIf(() => (isOfBackend ? index.isFreeForBackend : !index.isBackendName), secrets, change)) return;
  const other = index.backendGroup ?? (isOfBackend ? (await index.all())[0]?.[0] : undefined);
  throw new RaftError(
    'INVALID_ARGUMENT',
    other === undefined
      ? `this namespace belongs to the backend, which has not created the group ${group}: restore it into another namespace`
      : `group ${other} has taken the namespace, and cannot share it with the group ${group}: delete it first`,
  );
}

/**
 * Imports a backup as the server's copy of a group, unless the server has already pulled more from a browser. It gets a
 * new member id, because the member that wrote the file may have voted or acknowledged entries since (D9). The group
 * must be unloaded.
 */
async function importGroup(
  { host, database, index, clock, settings }: ServerDeps,
  group: GroupId,
  backup: OpenedBackup | null,
  ...contents: readonly FolderContent[]
): Promise<void> {
  const manifest = contents.find((content) => content.manifest !== null)?.manifest ?? null;
  const { access } = backup?.record ?? manifest ?? {};
  if (access === undefined) throw new RaftError('STORAGE_CORRUPT', "none of the group's backup files is intact");
  const { rooms = [], secrets = null } = manifest ?? {};
  let known = latestOf(
    await index.checkpoint(group),
    ...contents.map((content) => content.manifest?.checkpoint ?? null),
  );
  for (const { newest } of contents) {
    if (newest === null || newest === backup) continue;
    const log = await withoutOverwrittenTail(database, group, newest, known);
    known = latestOf(known, (await replay(database, group, log)).checkpoint);
  }
  const source = backup && (await withoutOverwrittenTail(database, group, backup, known));
  const entry = await index.entry(group);
  const hasOwnAccounts = async (): Promise<boolean> =>
    source !== null &&
    tableOwnedBy(database.host, known ?? (await replay(database, group, source)).checkpoint) !== null;
  const recorded = entry?.owner === backendOwner ? backendOwner : ((manifest ?? entry)?.owner ?? null);
  const isOfBackend =
    index.former.has(group) || (entry === null && recorded !== backendOwner && (await hasOwnAccounts()));
  const owner = isOfBackend ? backendOwner : recorded;
  // If the process is killed during the import, the group is reported as waiting for it, unless an earlier one stands.
  const reservation = { owner, restore: entry?.restore === 'imported' ? 'imported' : 'awaited' } as const;
  if (entry === null) await addToNamespace(index, { group, access, rooms }, reservation);
  await index.retainCheckpoint(group, known);
  if (entry !== null) await index.add({ group, access, rooms }, reservation);
  await restoreFeeds(index, group, manifest);
  await index.addInviteKeys(group, manifest?.inviteKeys ?? []);
  await index.addReruns(group, manifest?.reruns);
  await host.restore(async (stores, random) => {
    const before = await stores.group(group).catch(nullIfCorrupt);
    const stored = before && (await readStore(database, before).catch(nullIfCorrupt));
    const hasAccessControl = secrets !== null || (known?.table ?? null) !== null || backup?.record.keys !== undefined;
    const keys = before?.keys ?? (hasAccessControl ? noKeys : undefined);
    const change = {
      machine: backup?.record.machine ?? before?.machine ?? statelessMachine.name,
      rooms: before?.rooms ?? rooms,
      ...(keys && { keys: { ...keys, secrets: [...new Set([...(secrets ?? []), ...keys.secrets])] } }),
    };
    if (before === null || stored === null) {
      const member = newMemberId(stores.host, random);
      const record = { group, member, access, signaling: null, generation: backup?.generation ?? [], ...change };
      // `storeNewMember` deletes only the record, and the store that is named after the group.
      if ((before?.store ?? before?.spareStores) !== undefined) await deleteStored({ database }, 'failedJoin', group);
      await storeNewMember(stores, record, source?.state ?? emptyState([]), source?.read);
      return record;
    }
    const isLonger = source !== null && lastIndexOf(source) > lastIndexOf(stored);
    if (source !== null && (isMoreUpToDate(source, stored) || (isLonger && isPartial(stored)))) {
      await replaceMember(stores, before, random, source);
    } else if (source !== null && !(await isLoadable(database, group, stored))) {
      const repaired = withLogOf(stored, source);
      await replaceMember(stores, before, random, repaired ?? source);
      const entries = `the entries after ${lastIndexOf(source)}, up to ${lastIndexOf(stored)}`;
      const loss = `its snapshot was damaged, and the backup does not reach its log: only browsers can supply ${entries}`;
      if (repaired === null) settings.logProblem(`damaged copy of group ${group}`, loss);
    }
    await stores.updateGroup(group, change);
    return before;
  });
  await index.update(group, { restore: 'imported', usedAt: Math.max(0, Math.floor(clock.wallTime())) });
}
