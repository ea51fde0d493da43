/**
 * `flotilla restore`. It verifies the whole folder before it changes the Worker, and then sends the plan and each group
 * (`site-restore.ts`). Only one group is in memory at a time, here and in the Worker.
 */
import { invalid } from '../../arguments.ts';
import type { GroupId, HostId } from '../../ids.ts';
import { dateOfStore, inWriteOrder, type Manifest } from '../../server/hosting/backup/backup-folder.ts';
import type { OpenedBackup } from '../../server/hosting/backup/folder-content.ts';
import type { GroupManifest, RestorePlan, Site } from '../../server/hosting/backup/site-transfer.ts';
import { messageOf } from '../../server/hosting/catalog/server-settings.ts';
import { isMoreUpToDate } from '../../server/hosting/recovery/uncommitted-tail.ts';
import { groupsWithGenerations, isGenerationsFolder } from './generations.ts';
import { excludesWorker } from './group-backup.ts';
import { currentEntry, gapOf, type Inventory, type InventoryEntry, newestStoreOf, notMember } from './inventory.ts';
import { hostIdsOf, type SavedSite, shareKey, SiteFolder, verifyStore } from './site-folder.ts';
import { type WorkerClient, WorkerFailure } from './worker-client.ts';

export interface RestoreOptions {
  readonly moved?: boolean;
  readonly partial?: boolean;
}

type Print = (line: string) => void;

/** A group with a usable store. Its manifest lists only that one. */
interface CheckedGroup {
  readonly id: GroupId;
  readonly manifest: Manifest;
  readonly store: string;
}

interface CheckedFolder extends Pick<RestorePlan, 'tombstones' | 'absent'> {
  readonly groups: readonly CheckedGroup[];
  /** Why files were refused. */
  readonly problems: readonly string[];
  /** What was found of each group that has files and is not deleted. */
  readonly found: ReadonlyMap<GroupId, FoundGroup>;
}

interface FoundGroup {
  readonly manifest: Manifest | null;
  readonly usable: readonly string[];
  /** Whether the Worker is no member in the chosen store. A backup that was killed has not recorded that. */
  readonly excludesWorker: boolean;
}

/** How many groups are verified between two lines of progress. */
const checksPerLine = 100;

/**
 * @returns whether the backup is complete, and each of its groups is on the Worker with all its commands, or is deleted
 * @throws Error if the folder is refused, or the Worker fails
 */
export async function restoreSite(
  worker: WorkerClient,
  path: string,
  options: RestoreOptions,
  print: Print,
): Promise<boolean> {
  const folder = new SiteFolder(path);
  const saved = await folder.readSite();
  const { keys } = saved;
  if (keys.server.length === 0 && isGenerationsFolder(path)) {
    throw invalid(`${path} has the generations of one group: pass one of its files to \`flotilla rollback\``);
  }
  const inventory = await folder.readInventory();
  if (inventory === null && keys.server.length === 0 && (await folder.groups()).size === 0) {
    throw invalid(`${path} has no backup: pass the folder that \`flotilla backup\` has written`);
  }
  const site = await worker.site();
  // A Worker that has lost its storage has new keys, so only its address tells it from another site.
  if (options.moved !== true && saved.origin !== worker.origin && !shareKey(keys, site.keys)) {
    throw invalid(
      `${path} is a backup of ${saved.origin ?? 'an unknown site'}, not of ${worker.origin}, so nothing was changed. ` +
        'If both are the same site, add --moved',
    );
  }
  const check = new FolderCheck(folder, await hostIdsOf(keys), maxStoreBytes(saved, site));
  const checked = await check.run(inventory, print);
  const { groups, problems, tombstones, absent } = checked;
  const gaps = [...gapsIn(checked, inventory, saved, site)];
  if (inventory === null && saved.origin === undefined) gaps.push(...(await gapsWithoutInventory(folder, checked)));
  for (const line of describeInventory(path, inventory)) print(line);
  for (const gap of gaps) print(gap);
  for (const problem of problems) print(`refused: ${problem}`);
  if (problems.length > 0 && options.partial !== true) {
    throw invalid('some files were refused, so nothing was changed. To restore all that is usable, add --partial');
  }
  if (keys.host.length === 0) print(`${path} has no host-key.json, so ${keylessAdvice}`);
  if (keys.server.length === 0) print(`${path} has no server-key.json, so the Worker keeps its present key`);

  const unsent = new Set(groups.map(({ id }) => id));
  try {
    const reserved = groups.map(({ id, manifest }): GroupManifest => [id, withoutDetails(manifest)]);
    const { imported, deletedAgain } = await worker.sendPlan({ keys, tombstones, absent, groups: reserved });
    for (const id of deletedAgain) print(`${id}: deleted again, because a browser had brought it back`);
    const counts = await sendGroups(worker, folder, groups, new Set(imported), unsent, print);
    const deleted = counts.deleted + tombstones.length;
    print(
      `restored: ${counts.restored}, already present: ${counts.present}, skipped as deleted: ${deleted}, failed: ${counts.failed}`,
    );
    if (counts.incomplete > 0)
      print(`${counts.incomplete} of these lack commands of the backup: keep the files named above`);
    if (counts.restored > 0) print('Each restored group accepts writes a few seconds after its next visit');
    const isComplete = problems.length + gaps.length + counts.failed + counts.incomplete === 0;
    if (!isComplete) print('The restore is incomplete: see the groups and files named above');
    return isComplete;
  } catch (error) {
    for (const id of unsent) print(`${id}: not known to be restored`);
    if (!(error instanceof WorkerFailure)) throw error;
    throw new Error(`${error.message}. The restore is unfinished: run the command again to continue`, { cause: error });
  }
}

function describeInventory(path: string, inventory: Inventory | null): readonly string[] {
  if (inventory === null) return [`${path} has no inventory, so a group that it lacks may go unnoticed`];
  const withoutData = inventory.groups.filter(([, entry]) => gapOf(entry, null, []) === null);
  return [
    `The inventory of ${path} is from ${new Date(inventory.writtenAt).toUTCString()}`,
    ...withoutData.map(([id]) => `${id}: the Worker had no data of it then`),
  ];
}

/** Returns a line for each group that is missing or outdated in the folder. */
function gapsIn(
  { found, tombstones }: CheckedFolder,
  inventory: Inventory | null,
  saved: SavedSite,
  site: Site,
): readonly string[] {
  const entries = new Map<GroupId, InventoryEntry>(inventory?.groups);
  for (const { id, restore } of site.groups) {
    if (restore !== 'awaited' || found.has(id)) continue;
    entries.set(id, { store: null, unsaved: 'an earlier restore has announced it, and the Worker waits for it' });
  }
  // An interrupted sync can leave the files of a later run beside the inventory of an earlier one.
  const isAhead = (id: GroupId): boolean => {
    const store = newestStoreOf(found.get(id)?.manifest ?? null);
    if (inventory?.isFinal !== true || store === null) return false;
    return store !== entries.get(id)?.store && dateOfStore(store) > inventory.writtenAt;
  };
  const isMixed = [...found.keys()].some(isAhead);
  const lines = isMixed ? ['The folder has a part of a later backup, whose new groups may be missing'] : [];

  const deleted = new Map([...tombstones, ...site.tombstones]);
  for (const id of new Set([...entries.keys(), ...found.keys()])) {
    const { manifest, usable } = found.get(id) ?? { manifest: null, usable: [] };
    const entry = currentEntry(entries.get(id), manifest);
    const isExpired = manifest?.isDeleted === true && entry.store === newestStoreOf(manifest);
    if (deleted.has(id) || isExpired) continue;
    // `flotilla backup` has always written manifests, unlike `flotilla serve`.
    const lacksManifest = manifest === null && usable.length > 0 && saved.origin !== undefined;
    const gap = gapOf(entry, manifest, usable);
    if (gap !== null) lines.push(`${id}: ${gap}`);
    else if (lacksManifest) lines.push(`${id}: outdated: the folder lacks its manifest`);
    else if (inventory !== null && found.get(id)?.excludesWorker) lines.push(`${id}: outdated: ${notMember}`);
    else if (isMixed && !isAhead(id)) lines.push(`${id}: possibly outdated: its files are from the earlier backup`);
  }
  return lines;
}

/** Tells a copy that has lost both files with the inventory from a folder that has never had one. */
async function gapsWithoutInventory(folder: SiteFolder, { found }: CheckedFolder): Promise<readonly string[]> {
  const known = await groupsWithGenerations(folder);
  if (known.length === 0 && !(await folder.mentionsInventory())) return [];
  const deleted = await folder.deletedGroups();
  const missing = known.filter((id) => !found.has(id) && !deleted.has(id));
  return [
    `${folder.path} is a partial copy: it lacks site.json and inventory.json`,
    ...missing.map((id) => `${id}: missing: the folder has only its generations`),
  ];
}

const keylessAdvice = 'an owner must recover each group with access control, and its members must rejoin';

/**
 * A Worker's own stores can be several times its limit, through sessions and older snapshots, and must be restorable.
 * Those of a Worker with a higher limit get no such allowance.
 */
function maxStoreBytes(saved: SavedSite, { maxGroupBytes, maxUploadBytes }: Site): number {
  return (saved.maxGroupBytes ?? Number.POSITIVE_INFINITY) > maxGroupBytes ? maxGroupBytes : maxUploadBytes;
}

/** Keeps the plan small, which has every group in one request. */
const withoutDetails = (manifest: Manifest): Manifest => ({ ...manifest, checkpoint: null, secrets: null, reruns: [] });

type Counts = Record<'restored' | 'present' | 'deleted' | 'failed' | 'incomplete', number>;

/** @param unsent loses each group once its outcome is known */
async function sendGroups(
  worker: WorkerClient,
  folder: SiteFolder,
  groups: readonly CheckedGroup[],
  imported: ReadonlySet<GroupId>,
  unsent: Set<GroupId>,
  print: Print,
): Promise<Counts> {
  const counts: Counts = { restored: 0, present: 0, deleted: 0, failed: 0, incomplete: 0 };
  // The groups that were used last come first, in case a daily quota ends the run.
  const lastUseOf = ({ manifest }: CheckedGroup): number => manifest.usedAt ?? Number.MAX_SAFE_INTEGER;
  for (const [i, { id, manifest, store }] of groups
    .toSorted((one, other) => lastUseOf(other) - lastUseOf(one))
    .entries()) {
    const progress = `[${i + 1}/${groups.length}] ${id}`;
    try {
      const { outcome, missing } = imported.has(id)
        ? { outcome: 'present' as const, missing: [] }
        : await worker.upload(id, { manifest, store: await folder.loadStore(store) });
      unsent.delete(id);
      counts[outcome]++;
      if (missing.length === 0) {
        print(`${progress}: ${outcome}`);
        continue;
      }
      counts.incomplete++;
      const permissions = manifest.secrets === null ? '' : '. Ask an owner to check its members and invites';
      print(
        `${progress}: a recovery has continued it without these commands of ${folder.pathOf(store)}: ${missing.join(' ')}${permissions}`,
      );
    } catch (error) {
      if (error instanceof WorkerFailure) throw error;
      unsent.delete(id);
      counts.failed++;
      print(`${progress}: failed: ${messageOf(error)}`);
    }
  }
  return counts;
}

/** Verifies every file of a folder once, and chooses the store of each group. */
class FolderCheck {
  readonly #folder: SiteFolder;
  readonly #hosts: readonly HostId[];
  readonly #maxBytes: number;
  readonly #groups: CheckedGroup[] = [];
  readonly #absent: GroupManifest[] = [];
  readonly #problems: string[] = [];
  readonly #found = new Map<GroupId, FoundGroup>();

  constructor(folder: SiteFolder, hosts: readonly HostId[], maxBytes: number) {
    this.#folder = folder;
    this.#hosts = hosts;
    this.#maxBytes = maxBytes;
  }

  async run(inventory: Inventory | null, print: Print): Promise<CheckedFolder> {
    const deleted = await this.#folder.tombstones(inventory);
    const groups = [...(await this.#folder.groups())].filter(([id]) => !deleted.has(id));
    for (const [i, [id, stores]] of groups.entries()) {
      if (i % checksPerLine === 0) print(`[${i}/${groups.length}] verifying the files`);
      await this.#checkGroup(id, stores);
    }
    return {
      tombstones: [...deleted],
      found: this.#found,
      groups: this.#groups,
      absent: this.#absent,
      problems: this.#problems,
    };
  }

  async #checkGroup(id: GroupId, present: readonly string[]): Promise<void> {
    const folder = this.#folder;
    const manifest = await folder.intactManifest(id, () => this.#refuse(`${id}.manifest`, 'it is damaged'));
    // A listed file that is gone counts as a problem too.
    const names = manifest?.isDeleted === true ? [] : inWriteOrder([...present, ...(manifest?.stores ?? [])], manifest);
    const usable: string[] = [];
    let newest: { readonly name: string; readonly backup: OpenedBackup } | null = null;
    for (const name of names) {
      try {
        const backup = await verifyStore(await folder.loadStore(name, this.#maxBytes), id, this.#hosts);
        if (manifest !== null && manifest.access !== backup.record.access)
          throw new Error('it belongs to another group');
        usable.push(name);
        if (newest === null || !isMoreUpToDate(newest.backup, backup)) newest = { name, backup };
      } catch (error) {
        this.#refuse(name, messageOf(error));
      }
    }
    const isExcluded = newest !== null && this.#hosts.length > 0 && excludesWorker(newest.backup, this.#hosts);
    this.#found.set(id, { manifest, usable, excludesWorker: isExcluded });
    if (newest !== null) {
      const stores = [newest.name];
      this.#groups.push({ id, store: newest.name, manifest: { ...(manifest ?? manifestOf(newest.backup)), stores } });
    } else if (manifest?.checkpoint) this.#absent.push([id, manifest]);
  }

  #refuse(name: string, reason: string): void {
    this.#problems.push(`${this.#folder.pathOf(name)}: ${reason}`);
  }
}

/** Stands in for a manifest that is damaged, or that an interrupted backup has not written. */
function manifestOf({ record: { access } }: OpenedBackup): Manifest {
  return { access, owner: null, rooms: [], secrets: null, checkpoint: null, stores: [], usedAt: 0, isDeleted: false };
}
