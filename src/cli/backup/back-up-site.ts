/**
 * `flotilla backup`. A folder is updated in place, and is a usable backup at every moment:
 *
 * - A store is verified before it gets its name, and is in the manifest before an older one is deleted.
 * - An older store is deleted only if the new one continues it. After a recovery it may have commands that the group
 *   lacks, so it stays.
 * - Nothing is deleted because the Worker lacks it, and a Worker with other keys changes nothing.
 */
import { relative, sep } from 'node:path';
import { invalid } from '../../arguments.ts';
import { configurationIn } from '../../core/configuration.ts';
import { relationOf } from '../../identity/group-generation.ts';
import { type HostIdentity, makeIdentity } from '../../identity/host-keys.ts';
import type { GroupId, HostId } from '../../ids.ts';
import { inWriteOrder, nameOfStore } from '../../server/hosting/backup/backup-folder.ts';
import type { OpenedBackup } from '../../server/hosting/backup/folder-content.ts';
import type { Site, SiteGroup } from '../../server/hosting/backup/site-transfer.ts';
import { latestOf } from '../../server/hosting/catalog/checkpoint.ts';
import { writeDurably } from '../../server/hosting/catalog/server-files.ts';
import { messageOf } from '../../server/hosting/catalog/server-settings.ts';
import { mayBeCommand } from '../../server/hosting/groups/empty-group.ts';
import { replay } from '../../server/hosting/recovery/store-replay.ts';
import { isMoreUpToDate } from '../../server/hosting/recovery/uncommitted-tail.ts';
import { storedIn } from '../../storage/cross-tab-database.ts';
import { BackupFile } from '../../storage/read-backup.ts';
import { hostIdsOf, shareKey, SiteFolder, verifyStore } from './site-folder.ts';
import { type WorkerClient, WorkerFailure } from './worker-client.ts';

/** The folders of a project whose content a deployment publishes. */
const publishedFolders = new Set(['public', 'dist']);
/** What a folder may have before its first backup: the files of an operating system, and of an interrupted start. */
const harmlessName = /^(\.DS_Store|Thumbs\.db|desktop\.ini|lost\+found|\.gitignore|site\.json|.*\.part)$/;

type Outcome = 'saved' | 'unchanged' | 'without data' | 'failed';

/**
 * @returns whether every group is backed up
 * @throws Error if the folder is refused, or the Worker fails
 */
export async function backUpSite(worker: WorkerClient, path: string, print: (line: string) => void): Promise<boolean> {
  const folder = new SiteFolder(path);
  const site = await worker.site();
  await checkFolder(folder, site);
  await folder.writeSite(worker.origin, site);
  await folder.removePartialStores();
  const deleted = await folder.deletedGroups();
  for (const [group, topics] of site.tombstones) if (!deleted.has(group)) await folder.writeTombstone(group, topics);

  const backup = new GroupBackup(worker, folder, await hostIdsOf(site.keys), await makeIdentity());
  const stores = await folder.groups();
  const counts: Record<Outcome, number> = { saved: 0, unchanged: 0, 'without data': 0, failed: 0 };
  for (const [i, group] of site.groups.entries()) {
    const progress = `[${i + 1}/${site.groups.length}] ${group.id}`;
    try {
      const outcome = await backup.save(group, stores.get(group.id) ?? []);
      counts[outcome]++;
      print(`${progress}: ${outcome}`);
    } catch (error) {
      if (error instanceof WorkerFailure) throw new Error(`${error.message}. ${resumeAdvice}`, { cause: error });
      counts.failed++;
      print(`${progress}: failed: ${messageOf(error)}`);
    }
  }
  const listed = new Set(site.groups.map(({ id }) => id));
  for (const [group, names] of stores) if (!listed.has(group)) await backup.markIfExpired(group, names);

  print(
    Object.entries(counts)
      .map(([outcome, count]) => `${outcome}: ${count}`)
      .join(', '),
  );
  print(`${path} has the Worker's private keys and the secret of every group: keep it private`);
  return counts.failed === 0;
}

const resumeAdvice = 'The folder is intact: run the command again to continue';

/** @throws RaftError INVALID_ARGUMENT unless the folder is new, or a backup of this site */
async function checkFolder(folder: SiteFolder, site: Site): Promise<void> {
  const { path } = folder;
  const [top = ''] = relative('.', path).split(sep);
  if (publishedFolders.has(top)) throw invalid(`a deployment would publish ${path}: use a folder outside ${top}/`);
  const { keys } = await folder.readSite();
  if (shareKey(keys, site.keys)) return;
  if (keys.server.length + keys.host.length > 0) {
    throw invalid(
      `${path} has the keys of another Worker, so nothing was changed. If this Worker has lost its storage, run ` +
        '`flotilla restore` with this folder first. Otherwise use a new folder',
    );
  }
  const names = (await folder.files.list(path)) ?? [];
  if (names.some((name) => !harmlessName.test(name))) {
    throw invalid(`${path} is neither empty nor a backup of this site, so nothing was changed: use a new folder`);
  }
}

class GroupBackup {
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
