/**
 * Saves single groups for `flotilla backup`, so that the folder is a usable backup at every moment:
 *
 * - A store is verified before it gets its name, and is in the manifest before an older one is deleted.
 * - An older store is deleted only if the new one continues it. After a recovery it may have commands that the group
 *   lacks, so it stays.
 * - Generations are deleted last, and only those of a group whose current store is kept.
 */
import { configurationIn, membersOf } from '../../core/configuration.ts';
import { relationOf } from '../../identity/group-generation.ts';
import type { HostIdentity } from '../../identity/host-keys.ts';
import { type GroupId, type HostId, hostOf } from '../../ids.ts';
import { inWriteOrder, nameOfStore } from '../../server/hosting/backup/backup-folder.ts';
import type { OpenedBackup } from '../../server/hosting/backup/folder-content.ts';
import type { SiteGroup } from '../../server/hosting/backup/site-transfer.ts';
import { latestOf } from '../../server/hosting/catalog/checkpoint.ts';
import { writeDurably } from '../../server/hosting/catalog/server-files.ts';
import { mayBeCommand } from '../../server/hosting/groups/empty-group.ts';
import { replay } from '../../server/hosting/recovery/store-replay.ts';
import { isMoreUpToDate } from '../../server/hosting/recovery/uncommitted-tail.ts';
import { storedIn } from '../../storage/cross-tab-database.ts';
import { BackupFile } from '../../storage/read-backup.ts';
import type { Generations } from './generations.ts';
import { newestStoreOf } from './inventory.ts';
import { type SiteFolder, verifyStore } from './site-folder.ts';
import type { WorkerClient } from './worker-client.ts';

export interface SavedGroup {
  readonly outcome: 'saved' | 'unchanged';
  readonly store: string;
  /** Whether the group has data, but the Worker is not among its members. */
  readonly excludesWorker: boolean;
}

export class GroupBackup {
  readonly #worker: WorkerClient;
  readonly #folder: SiteFolder;
  readonly #hosts: readonly HostId[];
  /** A replay needs some identity, but signs nothing. */
  readonly #identity: HostIdentity;

  constructor(worker: WorkerClient, folder: SiteFolder, hosts: readonly HostId[], identity: HostIdentity) {
    this.#worker = worker;
    this.#folder = folder;
    this.#hosts = hosts;
    this.#identity = identity;
  }

  /**
   * Resolves to null if the Worker has no data of the group.
   * @param present the group's stores in the folder
   */
  async save(
    { id, usedAt }: SiteGroup,
    present: readonly string[],
    generations: Generations | null,
  ): Promise<SavedGroup | null> {
    const folder = this.#folder;
    const before = await folder.intactManifest(id, () => undefined);
    const earlier = await this.#readStores(id, inWriteOrder(present, before));
    const isIntact =
      before?.isDeleted === false && present.length > 0 && before.stores.every((name) => earlier.get(name));
    const newestName = newestStoreOf(before) ?? '';
    const newest = earlier.get(newestName);
    if (isIntact && newest && usedAt !== null && usedAt === before.usedAt) {
      await generations?.advanceTo(newestName);
      return { outcome: 'unchanged', store: newestName, excludesWorker: excludesWorker(newest, this.#hosts) };
    }

    const files = await this.#worker.download(id);
    if (files === null || !(await hasConfiguration(files.store))) return null;
    const { manifest, store } = files;
    const latest = await verifyStore(store, id, this.#hosts);
    const name = await this.#freeName(id);
    await writeDurably(folder.files, folder.pathOf(name), [new Uint8Array(await store.arrayBuffer())]);

    const kept = [...earlier].filter(([, old]) => old !== null && !isContinuedBy(old, latest)).map(([old]) => old);
    // A run without generations may have saved the stores that this one replaces.
    for (const [old, opened] of earlier) {
      if (opened !== null && (old === newestName || !kept.includes(old))) await generations?.keep(old);
    }
    const replayed = manifest.secrets && (await replay(this.#identity, id, latest)).checkpoint;
    const checkpoint = latestOf(replayed, manifest.checkpoint, before?.checkpoint ?? null);
    await folder.writeManifest(id, { ...manifest, checkpoint, stores: [...kept, name] });
    for (const old of present) if (!kept.includes(old)) await this.#discard(old, earlier.get(old) === null);
    await generations?.advanceTo(name);
    return { outcome: 'saved', store: name, excludesWorker: excludesWorker(latest, this.#hosts) };
  }

  /**
   * Keeps a restore from bringing back an empty group that has expired, which would take a place.
   * @returns whether the group counts as expired
   */
  async markIfExpired(id: GroupId, present: readonly string[]): Promise<boolean> {
    const manifest = await this.#folder.intactManifest(id, () => undefined);
    if (manifest === null) return false;
    if (manifest.isDeleted) return true;
    const stores = [...(await this.#readStores(id, present)).values()];
    const isExpired = stores.length > 0 && stores.every((store) => store !== null && isEmpty(store));
    if (isExpired) await this.#folder.writeManifest(id, { ...manifest, isDeleted: true });
    return isExpired;
  }

  async usableStores(id: GroupId, present: readonly string[]): Promise<readonly string[]> {
    const stores = await this.#readStores(id, present);
    return present.filter((name) => stores.get(name) !== null);
  }

  /** Returns each store by its name, or null for one that is unusable. */
  async #readStores(id: GroupId, names: readonly string[]): Promise<ReadonlyMap<string, OpenedBackup | null>> {
    const stores = new Map<string, OpenedBackup | null>();
    for (const name of names) {
      const verified = this.#folder.loadStore(name).then((store) => verifyStore(store, id, this.#hosts));
      stores.set(name, await verified.catch(() => null));
    }
    return stores;
  }

  /** An unusable file may be the only copy of something, so it is only renamed, which hides it from a restore. */
  #discard(name: string, isUnusable: boolean): Promise<void> {
    const { files } = this.#folder;
    const path = this.#folder.pathOf(name);
    return isUnusable ? files.rename(path, `${path}.damaged`) : files.remove(path);
  }

  async #freeName(id: GroupId): Promise<string> {
    let date = Date.now();
    while ((await this.#folder.files.open(this.#folder.pathOf(nameOfStore(id, date)))) !== null) date++;
    return nameOfStore(id, date);
  }
}

/** Returns false while the Worker still waits for a browser to send the group. */
async function hasConfiguration(store: Blob): Promise<boolean> {
  const stored = await storedIn(await BackupFile.open(store));
  return stored !== null && configurationIn(stored.state).voters.length > 0;
}

const isEmpty = ({ state }: OpenedBackup): boolean => state.start.index === 0 && !state.entries.some(mayBeCommand);

/** Returns whether a group has data, but none of the Worker's hosts among its members. */
export function excludesWorker(store: OpenedBackup, hosts: readonly HostId[]): boolean {
  const members = membersOf(configurationIn(store.state));
  return !isEmpty(store) && !members.some((member) => hosts.includes(hostOf(member)));
}

const isContinuedBy = (old: OpenedBackup, latest: OpenedBackup): boolean =>
  relationOf(old.generation, latest.generation) === 'same' && !isMoreUpToDate(old, latest);
