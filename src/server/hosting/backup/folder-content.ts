/** Reads and verifies what a backup folder has of one group. */
import type { Backup } from '../../../features/recovery/new-generation.ts';
import type { GroupId } from '../../../ids.ts';
import type { GroupRecord } from '../../../storage/database.ts';
import { messageOf } from '../catalog/server-settings.ts';
import { readFile } from '../recovery/store-replay.ts';
import { isMoreUpToDate } from '../recovery/uncommitted-tail.ts';
import { type BackupFolder, inWriteOrder, type Manifest, openStoreFile } from './backup-folder.ts';

export interface OpenedBackup extends Backup {
  readonly record: GroupRecord;
}

export async function openBackup({ files }: Pick<BackupFolder, 'files'>, path: string): Promise<OpenedBackup> {
  const file = await openStoreFile(files, path);
  return { ...(await readFile(file)), record: file.record };
}

/** The contents of a backup folder for one group. */
export interface FolderContent {
  readonly manifest: Manifest | null;
  /** The most advanced store that is intact. */
  readonly newest: OpenedBackup | null;
  /** Files that were skipped, and why. */
  readonly problems: readonly string[];
}

export async function readGroup(
  folder: BackupFolder,
  group: GroupId,
  stores: readonly string[],
): Promise<FolderContent> {
  const problems: string[] = [];
  const manifest = await folder.intactManifest(group, (problem) => problems.push(problem));
  let newest: OpenedBackup | null = null;
  // Compare the backups by content, because the dates in their names may be wrong.
  for (const name of inWriteOrder(stores, manifest).toReversed()) {
    try {
      const backup = await openBackup(folder, folder.pathOf(name));
      if (backup.record.group !== group || backup.record.access !== (manifest ?? backup.record).access) {
        problems.push(`skipped ${name}: it belongs to another group`);
      } else if (newest === null || isMoreUpToDate(backup, newest)) newest = backup;
    } catch (error) {
      problems.push(`skipped ${name}: ${messageOf(error)}`);
    }
  }
  return { manifest, newest, problems };
}
