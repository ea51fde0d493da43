/**
 * `flotilla serve --backup`: exports each group that has changed at a fixed interval and retains the newest files. A
 * group's secrets, rooms and permissions are small, and are copied to its manifest as soon as they change.
 */
import { configurationIn } from '../../../core/configuration.ts';
import type { Clock } from '../../../clock.ts';
import { RaftError } from '../../../errors.ts';
import type { ServerKey } from '../../../features/server-client/server-public-key.ts';
import type { GroupId } from '../../../ids.ts';
import { SerialQueue } from '../../../queue.ts';
import { equalBytes } from '../../../realms.ts';
import { committedIn } from '../../../storage/cross-tab-database.ts';
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';
import { verifiedStateIn } from '../../../storage/restore-backup.ts';
import {
  type BackupFolder,
  dateOfStore,
  encodeManifest,
  inWriteOrder,
  type Manifest,
  nameOfStore,
  openStoreFile,
} from './backup-folder.ts';
import { type RightsCheckpoint, latestOf } from '../catalog/checkpoint.ts';
import { FolderEvidence, markOf } from './folder-evidence.ts';
import { type GroupIndex, type IndexEntry, isIncomplete } from '../catalog/group-index.ts';
import { writeDurably } from '../catalog/server-files.ts';
import { backUpKeys } from '../catalog/server-keys.ts';
import { type ProblemLog, messageOf } from '../catalog/server-settings.ts';

export interface BackupsInit {
  readonly key: ServerKey;
  readonly clock: Clock;
  readonly database: LevelDatabase;
  readonly index: GroupIndex;
  readonly folder: BackupFolder;
  readonly everyMs: number;
  /** How many stores of each group are retained. */
  readonly kept: number;
  readonly logProblem: ProblemLog;
  /** Whether the folder and its key files are only created for the first group. Any page can open a namespace. */
  readonly isLazy?: boolean;
}

/** How often per interval the groups are checked for a backup that is due. */
const passesPerInterval = 10;
const maxPassMs = 600_000;

const hasReturned =
  'the group was deleted, but the store has it again. Unless you have undone the deletion, the store was rolled ' +
  'back: delete the group again';

/** Returns the interval between two checks for backups that are due. */
export const backupCheckMs = (everyMs: number): number => Math.min(maxPassMs, everyMs / passesPerInterval);

/** Returns whether a group has no backup, or has changed since a backup that is at least `everyMs` old. */
export function needsBackup(
  entry: IndexEntry,
  manifest: Manifest,
  present: readonly string[],
  { wallTime, everyMs }: { readonly wallTime: number; readonly everyMs: number },
): boolean {
  const newest = inWriteOrder(present, manifest).at(-1);
  if (newest === undefined) return true;
  const age = wallTime - dateOfStore(newest);
  // A date in the future means that some clock was wrong. Treat that backup as old, so that backups continue.
  return hasChanged(entry, manifest) && !(age >= 0 && age < everyMs);
}

/** Discards the backup of a store without committed entries or a configuration, which would displace useful ones. */
class EmptyStore extends Error {}

/**
 * At most one pass runs at a time. An export may wait for the queue of manifests, and either for that of the keys, but
 * never the reverse.
 *
 * Invariants:
 *
 * - A backup is verified before it gets its name, and is in the manifest before any older one is deleted.
 * - A manifest is not written while the server's copy of the group is incomplete, or is known to be rolled back.
 * - The checkpoint of an intact manifest is never replaced by an earlier one.
 * - After `close`, a pass starts no further export, and `groupChanged` does nothing.
 */
export class Backups {
  readonly evidence: FolderEvidence;
  readonly #init: BackupsInit;
  readonly #stopTimer: () => void;
  /** Serializes the exports. */
  readonly #exports = new SerialQueue();
  /** Manifests have their own queue, so that a change of rights does not wait for a large export. */
  readonly #manifests = new SerialQueue();
  /** Checkpoints that are not in their manifests yet. A failed write is repeated by the next pass. */
  readonly #unsaved = new Map<GroupId, RightsCheckpoint>();
  /** Groups that are being deleted. A backup pass that still sees one must not clear `isDeleted` in its manifest. */
  readonly #retired = new Set<GroupId>();
  /** Serializes the writes of the key files. */
  readonly #keys = new SerialQueue();
  #running: Promise<void> | null = null;
  #isClosed = false;

  constructor(init: BackupsInit) {
    this.#init = init;
    this.evidence = new FolderEvidence(init);
    this.#stopTimer = init.clock.every(backupCheckMs(init.everyMs), () => void this.runPass());
    void this.runPass();
  }

  /** Makes the backups that are due, or waits for the pass that is running. Logs its failures. */
  runPass(): Promise<void> {
    return (this.#running ??= this.#pass().finally(() => (this.#running = null)));
  }

  async #pass(): Promise<void> {
    const { index, folder, logProblem, isLazy = false } = this.#init;
    if (isLazy && index.size + index.tombstones.all.size === 0) return;
    const problems: unknown[] = [];
    try {
      await this.#exports.run(async () => {
        if (this.#isClosed) return;
        await this.#prepareFolder();
        await folder.removePartialStores();
      });
      for (const group of this.#retired) if ((await index.entry(group)) === null) this.#retired.delete(group);
      const stores = await folder.groups();
      for (const [group] of await index.all()) {
        // One damaged group must not keep the others from being backed up.
        await this.#exportIfDue(group, stores.get(group) ?? []).catch((error: unknown) => problems.push(error));
      }
      await this.saveTombstones();
    } catch (error) {
      problems.push(error);
    }
    if (!this.#isClosed) logProblem('backups', problems.length === 0 ? null : this.#failure(problems[0]));
  }

  #failure(error: unknown): string {
    return `not every group is backed up to ${this.#init.folder.path}: ${messageOf(error)}`;
  }

  #prepareFolder(): Promise<void> {
    const { folder } = this.#init;
    return this.#keys.run(async () => {
      await folder.files.makeFolder(folder.path);
      await this.#copyKeys();
    });
  }

  async #copyKeys(): Promise<void> {
    const { folder, key, database, logProblem } = this.#init;
    const { isForeign, replaced } = await backUpKeys(folder.files, folder.path, key, await database.hostKey());
    const foreign =
      `${folder.path} holds the keys of another server, which were left as they are. To continue as that server, ` +
      `stop this one, move its data directory away, and run: flotilla serve --restore ${folder.path}. Otherwise use ` +
      'another folder for --backup';
    const damaged = replaced.length === 0 ? null : `replaced the empty or damaged ${replaced.join(' and ')}`;
    logProblem('backup keys', isForeign ? foreign : damaged);
  }

  /** @param listed the group's stores in the folder; by default, those in its manifest once earlier exports are done */
  #exportIfDue(group: GroupId, listed?: readonly string[]): Promise<void> {
    const { clock, index, everyMs } = this.#init;
    return this.#exports.run(async () => {
      const entry = this.#isClosed ? null : await index.entry(group);
      const manifest = entry && (await this.#updateManifest(group));
      if (entry === null || manifest === null) return;
      const present = listed ?? manifest.stores;
      if (needsBackup(entry, manifest, present, { wallTime: clock.wallTime(), everyMs }))
        await this.#export(group, present);
    });
  }

  /**
   * Exports a group, and then deletes its oldest stores beyond the limit.
   * @param present the stores that may be deleted
   * @returns the path of the file; null if there was nothing to export
   */
  async #export(group: GroupId, present: readonly string[]): Promise<string | null> {
    const { clock, database, index, folder, kept } = this.#init;
    const { files } = folder;
    const usedAt = (await index.entry(group))?.usedAt ?? null;
    let date = Math.max(0, Math.floor(clock.wallTime()));
    while ((await files.open(folder.pathOf(nameOfStore(group, date)))) !== null) date++;
    const name = nameOfStore(group, date);
    try {
      // Verify the file first, so that an unrestorable backup never displaces a good one.
      await writeDurably(files, folder.pathOf(name), database.export(group), async (path) => {
        const file = await openStoreFile(files, path);
        if (((await committedIn(file))?.state.hardState.commit ?? 0) === 0) throw new EmptyStore();
        if (configurationIn((await verifiedStateIn(file)).state).voters.length === 0) throw new EmptyStore();
      });
    } catch (error) {
      if (error instanceof EmptyStore || (error instanceof RaftError && error.code === 'NO_SUCH_GROUP')) return null;
      throw error;
    }
    let surplus: readonly string[] = [];
    await this.#updateManifest(group, (manifest) => {
      const all = [...inWriteOrder([...new Set([...present, ...manifest.stores])], manifest), name];
      surplus = present.length === 0 ? [] : all.slice(0, -Math.ceil(kept));
      return { ...manifest, stores: all.slice(surplus.length), usedAt };
    });
    for (const old of surplus) await files.remove(folder.pathOf(old));
    return folder.pathOf(name);
  }

  /**
   * Brings the manifest of a group up to date with the database, and writes it if it has changed.
   * @returns null if the server has no complete copy of the group: the folder then knows more than the server
   */
  #updateManifest(group: GroupId, change = (manifest: Manifest) => manifest): Promise<Manifest | null> {
    const { database, index, folder, logProblem } = this.#init;
    return this.#manifests.run(async () => {
      if (await this.evidence.showsRollback(group)) return null;
      const entry = await index.entry(group);
      const record = await database.group(group);
      if (entry === null || record === null || isIncomplete(entry)) return null;
      logProblem('backup manifests', null);
      const before = await folder.intactManifest(group, (problem) => logProblem('backup manifests', problem));
      const unsaved = this.#unsaved.get(group) ?? null;
      const manifest = change({
        access: record.access,
        owner: entry.owner,
        rooms: record.rooms ?? before?.rooms ?? [],
        secrets: record.keys?.secrets ?? null,
        checkpoint: mergeCheckpoints(before?.checkpoint ?? null, unsaved),
        stores: before?.stores ?? [],
        usedAt: before?.usedAt ?? null,
        isDeleted: before?.isDeleted === true && this.#retired.has(group),
        ...(entry.feeds && { feeds: entry.feeds.map(([feed]) => feed) }),
        inviteKeys: await index.inviteKeys(group),
        ...(record.generation && { reruns: await index.reruns(group) }),
      });
      if (before === null || !equalBytes(encodeManifest(before), encodeManifest(manifest))) {
        if (before === null && this.#init.isLazy === true) await this.#prepareFolder();
        await folder.files.makeFolder(folder.path);
        await folder.writeManifest(group, manifest);
      }
      // A full database must not stop the backups. Without the mark, the next start compares the logs.
      await index.markBackedUp(group, markOf(manifest)).catch(() => undefined);
      if (this.#unsaved.get(group) === unsaved) this.#unsaved.delete(group);
      return manifest;
    });
  }

  /**
   * Updates a group's manifest with its rooms and secrets, in the background. Given a checkpoint, also saves its
   * permissions, and makes the group's first backup if it has none.
   */
  groupChanged(group: GroupId, checkpoint: RightsCheckpoint | null = null): void {
    if (this.#isClosed) return;
    // Only a loaded group has a checkpoint, so this one is in use again.
    if (checkpoint !== null) {
      this.#retired.delete(group);
      this.#unsaved.set(group, checkpoint);
    }
    const update = async (): Promise<void> => {
      const manifest = await this.#updateManifest(group);
      if (checkpoint !== null && manifest?.stores.length === 0) await this.#exportIfDue(group);
    };
    update().catch((error: unknown) => {
      if (!this.#isClosed) this.#init.logProblem('backups', this.#failure(error));
    });
  }

  /** Updates a group's manifest now. Never rejects: a failure is logged, and the next pass retries. */
  async updateManifest(group: GroupId): Promise<void> {
    await this.#updateManifest(group).catch((error: unknown) => this.#init.logProblem('backups', this.#failure(error)));
  }

  /**
   * Exports a group now, without deleting older stores.
   * @returns the path of the file; null if there was nothing to export
   */
  exportNow(group: GroupId): Promise<string | null> {
    return this.#exports.run(async () => {
      if (this.#init.isLazy === true) await this.#prepareFolder();
      return this.#export(group, []);
    });
  }

  /**
   * Exports a new generation, and clears `isBackupDue`. Call it before the group is loaded: a browser that learns of
   * the generation abandons the previous one, and so does a server that is restored from an older backup.
   */
  async exportGeneration(group: GroupId): Promise<void> {
    await this.exportNow(group);
    await this.#init.index.update(group, { isBackupDue: undefined });
  }

  /** Prepares for the deletion of a group: exports any changes since its last backup, and sets `isDeleted`. */
  async retire(group: GroupId): Promise<void> {
    const entry = await this.#init.index.entry(group);
    const manifest = await this.#updateManifest(group);
    if (entry !== null && manifest !== null && hasChanged(entry, manifest)) await this.exportNow(group);
    this.#retired.add(group);
    await this.#updateManifest(group, (latest) => ({ ...latest, isDeleted: true }));
  }

  /**
   * Exports a group that an operator is deleting, unless the server has no complete copy of it.
   * @returns the path of the file; null if there was nothing to export
   */
  async exportLast(group: GroupId): Promise<string | null> {
    return (await this.#updateManifest(group)) && this.exportNow(group);
  }

  /**
   * Copies the server's tombstones to the folder, and removes those of groups that the server has again. It reports
   * such a group instead of deleting it, because a rollback looks like an undo that a crash has interrupted.
   * @param undone the group whose deletion the caller has just undone
   */
  saveTombstones(undone?: GroupId): Promise<void> {
    const { index, folder, logProblem } = this.#init;
    return this.#manifests.run(async () => {
      if (this.#isClosed) return;
      const saved = await folder.deletedGroups();
      const unsaved = [...index.tombstones.all].filter(([group]) => !saved.has(group));
      if (unsaved.length > 0) await this.#prepareFolder();
      for (const [group, topics] of unsaved) await folder.writeTombstone(group, topics);
      for (const group of saved) {
        const entry = index.tombstones.has(group) ? null : await index.entry(group);
        if (entry === null || entry.restore === 'awaited') continue;
        if (group !== undone) logProblem(`deletion of group ${group}`, hasReturned);
        await folder.removeTombstone(group);
      }
    });
  }

  /** Stops the periodic backups, and waits until the files being written are complete. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopTimer();
    await this.#exports.run(() => this.#manifests.run(() => Promise.resolve()));
  }
}

/**
 * Returns whether a group is loaded or has been used since its last backup. The times are compared for equality,
 * because the clock may have been set back.
 */
const hasChanged = ({ usedAt }: IndexEntry, manifest: Manifest): boolean =>
  usedAt === null || usedAt !== manifest.usedAt;

/** Returns the later checkpoint, but keeps `saved` if only the log index differs, to avoid a write on every load. */
function mergeCheckpoints(saved: RightsCheckpoint | null, next: RightsCheckpoint | null): RightsCheckpoint | null {
  const isSame =
    saved?.version === next?.version &&
    saved?.generation.length === next?.generation.length &&
    equalBytes(saved?.table ?? noBytes, next?.table ?? noBytes);
  return isSame ? saved : latestOf(saved, next);
}

const noBytes = new Uint8Array(0);
