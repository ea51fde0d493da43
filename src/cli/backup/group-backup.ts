/**
 * Saves single groups for `flotilla backup`, so that the folder is a usable backup at every moment:
 *
 * - A store is verified before it gets its name, and is in the manifest before an older one is deleted.
 * - An older store is deleted only if the new one continues it. After a recovery it may have commands that the group
 *   lacks, so it stays.
 */
import { configurationIn } from '../../core/configuration.ts';
import { relationOf } from '../../identity/group-generation.ts';
import type { HostIdentity } from '../../identity/host-keys.ts';
import type { GroupId, HostId } from '../../ids.ts';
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
import { type SiteFolder, verifyStore } from './site-folder.ts';
import type { WorkerClient } from './worker-client.ts';

export type Outcome = 'saved' | 'unchanged' | 'without data' | 'failed';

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

  /** @param present the group's stores in the folder */
  async save({ id, usedAt, restore }: SiteGroup, present: readonly string[]): Promise<Outcome> {
    const folder = this.#folder;
    if (restore === 'awaited') throw new Error('its restore is unfinished: run `flotilla restore` again');
    const before = await folder.intactManifest(id, () => undefined);
    const earlier = await this.#readStores(id, inWriteOrder(present, before));
    const isIntact =
      before?.isDeleted === false && present.length > 0 && before.stores.every((name) => earlier.get(name));
    if (isIntact && usedAt !== null && usedAt === before.usedAt) return 'unchanged';

    const files = await this.#worker.download(id);
    if (files === null || !(await hasConfiguration(files.store))) return 'without data';
    const { manifest, store } = files;
    const latest = await verifyStore(store, id, this.#hosts);
    const name = await this.#freeName(id);
    await writeDurably(folder.files, folder.pathOf(name), [new Uint8Array(await store.arrayBuffer())]);

    const kept = [...earlier].filter(([, old]) => old !== null && !isContinuedBy(old, latest)).map(([old]) => old);
    const replayed = manifest.secrets && (await replay(this.#identity, id, latest)).checkpoint;
    const checkpoint = latestOf(replayed, manifest.checkpoint, before?.checkpoint ?? null);
    await folder.writeManifest(id, { ...manifest, checkpoint, stores: [...kept, name] });
    for (const old of present) if (!kept.includes(old)) await this.#discard(old, earlier.get(old) === null);
    return 'saved';
  }

  /** Keeps a restore from bringing back an empty group that has expired, which would take a place. */
  async markIfExpired(id: GroupId, present: readonly string[]): Promise<void> {
    const manifest = await this.#folder.intactManifest(id, () => undefined);
    if (manifest === null || manifest.isDeleted) return;
    const stores = [...(await this.#readStores(id, present)).values()];
    const isEmpty = stores.every((store) => store?.state.start.index === 0 && !store.state.entries.some(mayBeCommand));
    if (isEmpty && stores.length > 0) await this.#folder.writeManifest(id, { ...manifest, isDeleted: true });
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

const isContinuedBy = (old: OpenedBackup, latest: OpenedBackup): boolean =>
  relationOf(old.generation, latest.generation) === 'same' && !isMoreUpToDate(old, latest);
