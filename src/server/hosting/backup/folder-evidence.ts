/**
 * Detects a rolled-back database by its backup folder. The folder receives only what the database has stored, so a
 * store that is behind it has lost data. Such a store must not lead, admit users or overwrite the folder. It is treated
 * like an imported backup, and recovered with the folder's permissions.
 */
import { configurationIn, isMember } from '../../../core/configuration.ts';
import { RaftError } from '../../../errors.ts';
import { type Backup, replaceMember } from '../../../features/recovery/new-generation.ts';
import type { ServerKey } from '../../../features/server-client/server-public-key.ts';
import type { Host } from '../../../host/host.ts';
import { noKeys } from '../../../identity/stored-keys.ts';
import type { GroupId } from '../../../ids.ts';
import type { GroupRecord } from '../../../storage/database.ts';
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';
import type { GroupIndex } from '../catalog/group-index.ts';
import { backedUpServerKey } from '../catalog/server-keys.ts';
import { messageOf, type ProblemLog } from '../catalog/server-settings.ts';
import { type BackupFolder, type Manifest, openStoreFile } from './backup-folder.ts';
import { isAhead } from '../catalog/checkpoint.ts';
import { lastIndexOf, readFile, readStore } from '../recovery/store-replay.ts';
import { isMoreUpToDate, withoutOverwrittenTail } from '../recovery/uncommitted-tail.ts';

interface FolderEvidenceInit {
  readonly key: ServerKey;
  readonly database: LevelDatabase;
  readonly index: GroupIndex;
  readonly folder: BackupFolder;
  readonly logProblem: ProblemLog;
}

/** What the folder has of a group. */
interface Evidence {
  readonly manifest: Manifest;
  /** The newest intact backup. */
  readonly backup: Backup | null;
}

interface Rollback {
  readonly record: GroupRecord;
  readonly manifest: Manifest;
  /** The more up to date of the store and the newest backup. */
  readonly log: Backup;
}

/** Identifies the newest checkpoint and backup of a manifest. See `IndexEntry.backedUp`. */
export function markOf({ checkpoint, stores }: Manifest): string {
  return [checkpoint?.generation.length, checkpoint?.index, stores.at(-1)].join(' ');
}

/**
 * A group is compared with the folder until `prepareLoad` has succeeded for it, and is trusted from then on. The
 * comparison is skipped if the manifest has the mark that the index has recorded (`backedUp`), or the folder belongs to
 * another server. A folder that cannot be read is no evidence.
 */
export class FolderEvidence {
  readonly #init: FolderEvidenceInit;
  /** The groups that were loaded since the database was opened. A rollback always closes the database. */
  readonly #loaded = new Set<GroupId>();

  constructor(init: FolderEvidenceInit) {
    this.#init = init;
  }

  /** Returns whether a group's store is behind the folder. Retains the folder's permissions if they are newer. */
  async showsRollback(group: GroupId): Promise<boolean> {
    return !this.#loaded.has(group) && (await this.#findRollback(group)) !== null;
  }

  /** Replaces the member of a rolled-back store, which must not vote again (I3). Call it before each load. */
  async prepareLoad(group: GroupId, host: Host): Promise<void> {
    const rollback = this.#loaded.has(group) ? null : await this.#findRollback(group);
    if (rollback !== null) await this.#import(rollback, host);
    this.#loaded.add(group);
  }

  async #findRollback(group: GroupId): Promise<Rollback | null> {
    const { database, index, logProblem } = this.#init;
    const entry = await index.entry(group);
    // A failing backup folder must not stop the group.
    const evidence = await this.#read(group, entry?.backedUp).catch((error: unknown) => {
      logProblem('backups', `cannot check group ${group} for a rollback: ${messageOf(error)}`);
      return null;
    });
    if (evidence === null) return null;
    const { manifest, backup } = evidence;
    const { checkpoint } = manifest;
    const record = await database.group(group);
    const whole = record && (await readStore(database, record));
    const stored = whole && (await withoutOverwrittenTail(database, group, whole, checkpoint));
    if (stored !== null && !isBehind(stored, evidence)) return null;
    await index.retainCheckpoint(group, checkpoint);
    await index.addReruns(group, manifest.reruns);
    if (record === null || stored === null) return null;
    // A member that is still joining is expected to be behind, and a known clone waits for the operator.
    if (record.isCopy === true || !isMember(configurationIn(stored.state), record.member)) return null;
    const newer = backup && (await withoutOverwrittenTail(database, group, backup, checkpoint));
    return { record, manifest, log: newer !== null && isMoreUpToDate(newer, stored) ? newer : stored };
  }

  /** Returns null if the folder has nothing beyond the mark `known`, or belongs to another server. */
  async #read(group: GroupId, known: string | undefined): Promise<Evidence | null> {
    const { folder, key } = this.#init;
    const manifest = await folder.intactManifest(group, () => undefined);
    if (manifest === null || markOf(manifest) === known) return null;
    const owner = await backedUpServerKey(folder.files, folder.path).catch(nullIfDamaged);
    if (owner !== null && owner.publicKey !== key.publicKey) return null;
    for (const name of manifest.stores.toReversed()) {
      const backup = await openStoreFile(folder.files, folder.pathOf(name)).then(readFile).catch(nullIfDamaged);
      if (backup !== null) return { manifest, backup };
    }
    return { manifest, backup: null };
  }

  /** Replaces the member last, so that the next load repeats an import that a crash has interrupted. */
  async #import({ record, manifest, log }: Rollback, host: Host): Promise<void> {
    const { index, logProblem } = this.#init;
    const { group, keys = noKeys } = record;
    const { rooms, inviteKeys = [], feeds = [] } = manifest;
    const secrets = manifest.secrets && [...new Set([...keys.secrets, ...manifest.secrets])];
    await index.update(group, { restore: 'imported' });
    await index.addInviteKeys(group, inviteKeys);
    await index.updateFeeds(group, (registered) => {
      for (const feed of feeds) if (!registered.has(feed)) registered.set(feed, null);
    });
    await host.restore(async (stores, random) => {
      await stores.updateGroup(group, { rooms, ...(secrets && { keys: { ...keys, secrets } }) });
      await replaceMember(stores, record, random, log);
      return record;
    });
    const remedy = 'It is recovered at the next visit, from the folder and the connected browsers';
    logProblem(`rollback of group ${group}`, `its store is older than the backup folder. ${remedy}`);
  }
}

function isBehind(stored: Backup, { manifest: { checkpoint }, backup }: Evidence): boolean {
  const end = { generation: stored.generation, index: lastIndexOf(stored) };
  const backedUp = backup && { generation: backup.generation, index: backup.state.hardState.commit };
  return [checkpoint, backedUp].some((position) => position !== null && isAhead(position, end));
}

function nullIfDamaged(error: unknown): null {
  if (error instanceof RaftError) return null;
  throw error;
}
