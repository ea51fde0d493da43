/**
 * `flotilla backup`. A folder is updated in place, one group at a time (`group-backup.ts`). Nothing is deleted because
 * the Worker lacks it, and a Worker with other keys changes nothing.
 *
 * The inventory first lists every changed group as unsaved. Wherever the run then ends, a restore can name the groups
 * that it has not reached.
 */
import { invalid } from '../../arguments.ts';
import { makeIdentity } from '../../identity/host-keys.ts';
import type { GroupId } from '../../ids.ts';
import type { Site, SiteGroup } from '../../server/hosting/backup/site-transfer.ts';
import { messageOf } from '../../server/hosting/catalog/server-settings.ts';
import { isInFolder } from '../../server/node/real-paths.ts';
import { Generations } from './generations.ts';
import { GroupBackup } from './group-backup.ts';
import { currentEntry, gapOf, type Inventory, type InventoryEntry, notMember } from './inventory.ts';
import { hostIdsOf, shareKey, SiteFolder } from './site-folder.ts';
import { type WorkerClient, WorkerFailure } from './worker-client.ts';

/** The folders of a project whose content a deployment publishes. */
const publishedFolders = ['public', 'dist'];
/** What a folder may have before its first backup: the files of an operating system, and of an interrupted start. */
const harmlessName = /^(\.DS_Store|Thumbs\.db|desktop\.ini|lost\+found|\.gitignore|(site|inventory)\.json|.*\.part)$/;

const tooLarge = 'it has outgrown maxGroupBytes, so only its browsers have its latest commands';
const refusals = {
  maxGroups: 'it is at maxGroups. Delete groups, or raise that limit',
  memory: 'its memory is full. Back up again when fewer groups are open',
} as const;
const interrupted = 'the backup ended before it was saved';

export interface BackupOptions {
  /** The number of earlier days whose generations are kept. Without it, generations are left alone. */
  readonly keepDays?: number;
}

type Print = (line: string) => void;
type Outcome = 'saved' | 'unchanged' | 'without data' | 'failed';

/**
 * @returns whether no group is missing or outdated, and the Worker refuses none
 * @throws Error if the folder is refused, or the Worker fails
 */
export async function backUpSite(
  worker: WorkerClient,
  path: string,
  options: BackupOptions,
  print: Print,
): Promise<boolean> {
  const folder = new SiteFolder(path);
  const site = await worker.site();
  await checkFolder(folder, site);
  const previous = await folder.readInventory();
  const tombstones = new Map([...(await folder.tombstones(previous)), ...site.tombstones]);
  const entries = await entriesIn(folder, previous);
  for (const id of tombstones.keys()) entries.delete(id);
  const backup = new GroupBackup(worker, folder, await hostIdsOf(site.keys), await makeIdentity());
  const run = new BackupRun({ folder, site, backup, entries, stores: await folder.groups(), options, print });
  let sequence = previous?.sequence ?? 0;
  const writeInventory = (isFinal: boolean): Promise<void> => {
    const content = { groups: [...entries], tombstones: [...tombstones] };
    return folder.writeSite(worker.origin, site, { sequence: ++sequence, writtenAt: Date.now(), isFinal, ...content });
  };

  await run.plan(new Set(site.groups.filter(({ isHandedOver }) => isHandedOver).map(({ id }) => id)));
  await writeInventory(false);
  await folder.removePartialStores();
  const deleted = await folder.deletedGroups();
  for (const [group, topics] of tombstones) if (!deleted.has(group)) await folder.writeTombstone(group, topics);
  const failure = await run.saveGroups();
  await run.reviewUnlistedGroups();
  const isComplete = await run.report();
  await writeInventory(true);
  if (failure !== null) throw new Error(`${failure.message}. ${resumeAdvice}`, { cause: failure });
  print(`${path} has the Worker's private keys and the secret of every group: keep it private`);
  return isComplete;
}

/** Returns an entry for each group that the folder has, or should have. */
async function entriesIn(folder: SiteFolder, inventory: Inventory | null): Promise<Map<GroupId, InventoryEntry>> {
  const entries = new Map(inventory?.groups);
  for (const id of (await folder.groups()).keys()) {
    entries.set(id, currentEntry(entries.get(id), await folder.intactManifest(id, () => undefined)));
  }
  return entries;
}

interface BackupRunInit {
  readonly folder: SiteFolder;
  readonly site: Site;
  readonly backup: GroupBackup;
  /** The entries of the inventory, which the run updates. */
  readonly entries: Map<GroupId, InventoryEntry>;
  /** The stores that the folder had at the start. */
  readonly stores: ReadonlyMap<GroupId, readonly string[]>;
  readonly options: BackupOptions;
  readonly print: Print;
}

/** The steps of one backup, in the order of their calls. After each, the entries describe the folder. */
class BackupRun {
  readonly #init: BackupRunInit;
  readonly #counts: Record<Outcome, number> = { saved: 0, unchanged: 0, 'without data': 0, failed: 0 };
  /** The newest store of each group that this run has saved, or has found unchanged. */
  readonly #verified = new Map<GroupId, string>();
  #handedOver: ReadonlySet<GroupId> = new Set();

  constructor(init: BackupRunInit) {
    this.#init = init;
  }

  #entryOf(id: GroupId): InventoryEntry {
    return this.#init.entries.get(id) ?? { store: null };
  }

  #update(id: GroupId, change: Partial<InventoryEntry>): void {
    this.#init.entries.set(id, { ...this.#entryOf(id), ...change });
  }

  /** Marks the groups that have been used since their last backup as unsaved. */
  async plan(handedOver: ReadonlySet<GroupId>): Promise<void> {
    const { folder, site } = this.#init;
    this.#handedOver = handedOver;
    for (const { id, usedAt, restore } of site.groups) {
      const manifest = await folder.intactManifest(id, () => undefined);
      // Until a group is restored, the Worker has nothing newer than the folder.
      const isUsed = restore !== 'awaited' && (usedAt === null || usedAt !== manifest?.usedAt);
      if (isUsed || manifest === null) this.#update(id, { unsaved: interrupted });
      if (handedOver.has(id)) this.#update(id, { unhosted: tooLarge });
    }
  }

  /** Resolves to the failure of the Worker that has ended the downloads early, or to null. */
  async saveGroups(): Promise<WorkerFailure | null> {
    const { site, print } = this.#init;
    for (const [i, group] of site.groups.entries()) {
      const progress = `[${i + 1}/${site.groups.length}] ${group.id}`;
      try {
        const outcome = await this.#save(group);
        this.#counts[outcome]++;
        print(`${progress}: ${outcome}`);
      } catch (error) {
        if (error instanceof WorkerFailure) return error;
        this.#counts.failed++;
        print(`${progress}: failed: ${messageOf(error)}`);
        await this.#noteFailure(group.id, error);
      }
    }
    return null;
  }

  async #save(group: SiteGroup): Promise<Outcome> {
    const { folder, backup, stores, options } = this.#init;
    const { id, restore } = group;
    if (restore === 'awaited') throw new Error('its restore is unfinished: run `flotilla restore` again');
    const generations = options.keepDays === undefined ? null : new Generations(folder, id, options.keepDays);
    const saved = await backup.save(group, stores.get(id) ?? [], generations);
    if (saved === null) {
      // Anybody can register a group and never send it, which must not fail every backup.
      const isNew = this.#entryOf(id).store === null;
      this.#update(id, { unsaved: isNew ? undefined : 'the Worker has lost its data: run `flotilla restore`' });
      return 'without data';
    }
    this.#verified.set(id, saved.store);
    this.#update(id, { store: saved.store, unsaved: undefined });
    // Until its next visit, a restored group is as outdated as its backup was.
    if (restore !== 'imported' && !this.#handedOver.has(id)) {
      this.#update(id, { unhosted: saved.excludesWorker ? notMember : undefined });
    }
    return saved.outcome;
  }

  async #noteFailure(id: GroupId, error: unknown): Promise<void> {
    const { folder, entries } = this.#init;
    // The failed step may have followed the saving of the store.
    const entry = currentEntry(entries.get(id), await folder.intactManifest(id, () => undefined));
    entries.set(id, { ...entry, unsaved: entry.unsaved && `its backup has failed (${messageOf(error)})` });
  }

  /** Names the groups that only the folder has, and drops the expired ones from the inventory. */
  async reviewUnlistedGroups(): Promise<void> {
    const { site, backup, entries, stores, print } = this.#init;
    const listed = new Set(site.groups.map(({ id }) => id));
    for (const [id, { store }] of entries) {
      if (listed.has(id)) continue;
      const present = stores.get(id) ?? [];
      // The store that a partial copy has left out may have commands.
      const isExpired =
        store === null ? present.length === 0 : present.includes(store) && (await backup.markIfExpired(id, present));
      if (isExpired) entries.delete(id);
      else
        print(`${id}: the Worker lacks it: run \`flotilla restore\`, or create the file ${id}.deleted to give it up`);
    }
  }

  /** Prints the totals, and each group that is missing or outdated. Returns whether the backup is complete. */
  async report(): Promise<boolean> {
    const { folder, site, backup, entries, print } = this.#init;
    const totals = Object.entries(this.#counts).map(([outcome, count]) => `${outcome}: ${count}`);
    print(totals.join(', '));
    const stores = await folder.groups();
    let isComplete = this.#counts.failed === 0;
    for (const [id, entry] of entries) {
      const verified = this.#verified.get(id);
      const usable = verified === undefined ? await backup.usableStores(id, stores.get(id) ?? []) : [verified];
      const gap = gapOf(entry, await folder.intactManifest(id, () => undefined), usable);
      if (gap === null) continue;
      isComplete = false;
      print(`${id}: ${gap}`);
    }
    if (!isComplete) print('The backup is incomplete: see the groups named above');
    if (site.refusesAt === undefined) return isComplete;
    print(`The Worker refuses new groups, which are therefore in no backup: ${refusals[site.refusesAt]}`);
    return false;
  }
}

const resumeAdvice = 'The folder is intact: run the command again to continue';

/** @throws RaftError INVALID_ARGUMENT unless the folder is new, or a backup of this site */
async function checkFolder(folder: SiteFolder, site: Site): Promise<void> {
  const { path } = folder;
  const top = publishedFolders.find((published) => isInFolder(published, path));
  if (top !== undefined) throw invalid(`a deployment would publish ${path}: use a folder outside ${top}/`);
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
