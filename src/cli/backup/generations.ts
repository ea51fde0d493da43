/**
 * The generations that `flotilla backup --keep-days` keeps of one group: `generations/GROUP/GROUP.DATE.flotilla`.
 *
 * Each is a copy of a store, made when that store is saved. A run without the option, or of release 0.8.0, never looks
 * into this folder, so it cannot delete one. They are unrelated to the `Generation` that a recovery starts.
 */
import { basename, dirname, join, resolve } from 'node:path';
import { type GroupId, isGroupId } from '../../ids.ts';
import { BackupFolder, dateOfStore } from '../../server/hosting/backup/backup-folder.ts';
import { readBytes, writeDurably } from '../../server/hosting/catalog/server-files.ts';

const folderName = 'generations';
const dayMs = 86_400_000;

const dayOf = (store: string): number => Math.floor(dateOfStore(store) / dayMs);

/** Returns whether a path names the generations of a group. */
export function isGenerationsFolder(path: string): boolean {
  const absolute = resolve(path);
  return isGroupId(basename(absolute)) && basename(dirname(absolute)) === folderName;
}

export async function groupsWithGenerations(backup: BackupFolder): Promise<readonly GroupId[]> {
  return (await backup.files.list(backup.pathOf(folderName)))?.filter(isGroupId) ?? [];
}

export class Generations {
  readonly #backup: BackupFolder;
  readonly #folder: BackupFolder;
  readonly #group: GroupId;
  readonly #days: number;

  constructor(backup: BackupFolder, group: GroupId, days: number) {
    this.#backup = backup;
    this.#folder = new BackupFolder(backup.files, join(backup.path, folderName, group));
    this.#group = group;
    this.#days = days;
  }

  /**
   * Copies a verified store of the backup, unless the preceding generation is identical.
   * @returns the name of the generation with its content
   */
  async keep(store: string): Promise<string> {
    const folder = this.#folder;
    const { files } = folder;
    const bytes = await readBytes(files, this.#backup.pathOf(store));
    if (bytes === null) throw new Error(`${store} has disappeared: is another backup running?`);
    const preceding = (await this.#names()).findLast((name) => name <= store);
    if (preceding !== undefined) {
      const kept = await readBytes(files, folder.pathOf(preceding));
      if (kept !== null && Buffer.compare(kept, bytes) === 0) return preceding;
    }
    await files.makeFolder(folder.path);
    await folder.removePartialStores();
    await writeDurably(files, folder.pathOf(store), [bytes]);
    return store;
  }

  /**
   * Keeps the group's current store, and deletes the generations that are too many days before it. Only days with a
   * generation count, so neither repeated runs, nor weeks of failures, nor a jump of the clock use up the limit.
   */
  async advanceTo(store: string): Promise<void> {
    const currentDay = dayOf(await this.keep(store));
    const earlier = (await this.#names()).filter((name) => dayOf(name) < currentDay);
    const keptDays = [...new Set(earlier.map(dayOf))].slice(-this.#days);
    for (const name of earlier) {
      if (!keptDays.includes(dayOf(name))) await this.#folder.files.remove(this.#folder.pathOf(name));
    }
  }

  /** Lists the generations by date, oldest first. */
  async #names(): Promise<readonly string[]> {
    return (await this.#folder.groups()).get(this.#group)?.toSorted() ?? [];
  }
}
