/**
 * Maintains the namespaces that nobody opens. It finds from the catalog and the backup folder which namespaces have a
 * backup due, an expired group, or groups that the store has lost, and asks only their owners to do the work. The calls
 * are idempotent, so any number of processes may sweep one store.
 */
import type { GroupId } from '../../ids.ts';
import { BackupFolder } from '../hosting/backup/backup-folder.ts';
import { backupCheckMs, needsBackup } from '../hosting/backup/backups.ts';
import { expiryCheckMs, isExpired } from '../hosting/procedures/group-expiry.ts';
import { isIncomplete } from '../hosting/catalog/group-index.ts';
import { type ProblemLog, messageOf, suggestCommand } from '../hosting/catalog/server-settings.ts';
import { backedUpNames, backupFolderOf } from './backup-layout.ts';
import { forEachNamespace } from './for-each-namespace.ts';
import type { HibernatingNamespaces } from './hibernation/hibernating-namespaces.ts';
import type { CatalogEntry, NamespaceStore } from './namespace-store.ts';
import type { OperationsInit } from './operations.ts';

export interface NamespaceSweepInit extends OperationsInit {
  readonly store: NamespaceStore;
  readonly hibernating: HibernatingNamespaces | null;
  readonly logProblem: ProblemLog;
}

/** The interval between sweeps without backups and expiry, which only count the groups that await a restore. */
const maxSweepMs = 3_600_000;
/** How often those groups are counted again while there are any. Browsers and other processes may restore them. */
const recountMs = 5000;

/**
 * With backups, each sweep also searches the whole backup folder for lost groups, until one has ended without a problem
 * (`#isReconciled`). Later sweeps start from the catalog alone.
 *
 * Invariants:
 *
 * - At most one sweep runs at a time, and none starts work on a namespace after `stop`.
 * - `awaited` resolves only after the first sweep has counted the lost groups, or has failed.
 * - A namespace stays in `#unreserved`, and is due in every sweep, until its owner has maintained it or the catalog
 *   shows a restore state for it.
 */
export class NamespaceSweep {
  readonly #init: NamespaceSweepInit;
  readonly #timers: readonly (() => void)[];
  /** The number of groups that await a restore, by namespace. */
  #awaited: ReadonlyMap<string, number> = new Map();
  /** The same for groups that are only in the backup folder, because their namespace has not been opened yet. */
  readonly #unreserved = new Map<string, number>();
  /** The `usedAt` of each group that has no backup, usually for lack of data. It gets one attempt in each interval. */
  #withoutBackup: ReadonlyMap<string, number | null> = new Map();
  /** Whether a sweep has compared the whole backup folder with the catalog. */
  #isReconciled = false;
  /** The catalog before the last pause of the heartbeat. A process that changes it ends the pause first. */
  #pausedCatalog: readonly CatalogEntry[] = [];
  #sweeping: Promise<void> | null = null;
  #isStopped = false;
  readonly #counted = Promise.withResolvers<void>();

  /** Starts the first sweep. */
  constructor(init: NamespaceSweepInit) {
    const { clock, settings } = init;
    const { backups, forgetAfterMs } = settings;
    const everyMs = Math.min(
      backups === null ? maxSweepMs : backupCheckMs(backups.everyMs),
      forgetAfterMs === null ? maxSweepMs : expiryCheckMs(forgetAfterMs),
    );
    this.#init = init;
    this.#timers = [
      clock.every(everyMs, () => void this.sweep()),
      clock.every(recountMs, () => {
        if (this.#awaited.size > 0 && this.#sweeping === null) void this.recount();
      }),
    ];
    void this.sweep();
  }

  /**
   * Returns the number of groups that await a restore, by namespace. Leaves out a permanent root, which counts its own.
   */
  async awaited(): Promise<ReadonlyMap<string, number>> {
    await this.#counted.promise;
    return new Map([...this.#awaited, ...this.#unreserved]);
  }

  /** Counts the groups that await a restore again. If the store fails, the previous count stands. */
  async recount(): Promise<void> {
    await this.#readCatalog().catch(() => undefined);
  }

  /** Sweeps now, or waits for the sweep that is running. Logs its failures. */
  sweep(): Promise<void> {
    return (this.#sweeping ??= this.#sweep()
      .catch((error: unknown) => messageOf(error))
      .then((problem) => {
        this.#sweeping = null;
        this.#counted.resolve();
        this.#logProblem(
          'maintenance',
          problem && `not every namespace is backed up and checked for expiry: ${problem}`,
        );
      }));
  }

  /**
   * See `WorkSource`. During a pause, sweeps use a copy of the catalog, and reach the store only for a due namespace.
   */
  async hasWork(): Promise<boolean> {
    const { store, settings } = this.#init;
    const isNeeded = settings.backups !== null || settings.forgetAfterMs !== null || this.#awaited.size > 0;
    this.#pausedCatalog = isNeeded ? await store.listGroups() : [];
    return false;
  }

  stop(): void {
    this.#isStopped = true;
    for (const stop of this.#timers) stop();
  }

  #logProblem(subject: string, problem: string | null): void {
    if (!this.#isStopped) this.#init.logProblem(subject, problem);
  }

  /** @returns the first problem, or null */
  async #sweep(): Promise<string | null> {
    const { store, files, owners, settings } = this.#init;
    const catalog = await this.#readCatalog();
    const problems: string[] = [];
    const each = (namespaces: Iterable<string>, action: (name: string) => Promise<void>): Promise<void> =>
      forEachNamespace(namespaces, async (name) => {
        if (this.#isStopped) return;
        await action(name).catch((error: unknown) => problems.push(`namespace "${name}": ${messageOf(error)}`));
      });
    const due = new Set<string>();
    if (!this.#isReconciled && settings.backups !== null) {
      const namespaces = await backedUpNames(files, settings.backups.directory);
      // The empty namespace also backs up the server's key.
      if (!store.hasPermanentRoot) due.add('');
      await each([...due, ...namespaces], async (name) => {
        const lost = await this.#countLost(name, catalog.get(name) ?? []);
        if (lost > 0) this.#unreserved.set(name, lost);
      });
    }
    this.#counted.resolve();
    for (const name of this.#unreserved.keys()) due.add(name);
    const withoutBackup = new Map<string, number | null>();
    await each(catalog.keys(), async (name) => {
      if (await this.#isDue(name, catalog.get(name) ?? [], withoutBackup)) due.add(name);
    });
    const done: string[] = [];
    await each(due, async (name) => {
      await owners.call(name, 'maintain', null);
      done.push(name);
    });
    if (due.size > 0) await this.#readCatalog();
    for (const name of done) this.#unreserved.delete(name);
    if (problems.length === 0) {
      this.#isReconciled = true;
      this.#withoutBackup = withoutBackup;
    }
    return problems[0] ?? null;
  }

  /** Reads the catalog by namespace, and counts the groups that await a restore. */
  async #readCatalog(): Promise<ReadonlyMap<string, readonly CatalogEntry[]>> {
    const { store, settings, hibernating } = this.#init;
    const catalog = new Map<string, CatalogEntry[]>();
    const awaited = new Map<string, number>();
    let total = 0;
    const stored = store.cluster?.isPaused === true ? this.#pausedCatalog : await store.listGroups();
    for (const entry of stored) {
      const { name } = entry;
      // A permanent root maintains itself, unless hibernation stops its timers.
      if (name === '' && store.hasPermanentRoot && (hibernating === null || isIncomplete(entry))) continue;
      const entries = catalog.get(name) ?? [];
      catalog.set(name, entries);
      entries.push(entry);
      // Opening a namespace reserves all its groups, so the catalog is authoritative from then on.
      if (entry.restore !== undefined) this.#unreserved.delete(name);
      if (entry.restore !== 'awaited') continue;
      awaited.set(name, (awaited.get(name) ?? 0) + 1);
      total++;
    }
    this.#awaited = awaited;
    const command = suggestCommand(settings, 'restore', settings.backups?.directory ?? 'BACKUP_FOLDER');
    const advice = `${total} groups of ${awaited.size} namespaces are only in the backup folder. Run: ${command}`;
    this.#logProblem('restore of names', total === 0 ? null : advice);
    return catalog;
  }

  #folderOf(name: string): BackupFolder | null {
    const { files, settings } = this.#init;
    return settings.backups && new BackupFolder(files, backupFolderOf(settings.backups.directory, name));
  }

  /** Counts the groups in a namespace's backup folder that are neither in the catalog nor marked as deleted. */
  async #countLost(name: string, entries: readonly CatalogEntry[]): Promise<number> {
    const folder = this.#folderOf(name);
    if (folder === null) return 0;
    const known = new Set<GroupId>([...entries.map(({ group }) => group), ...(await folder.deletedGroups())]);
    let lost = 0;
    for (const group of (await folder.groups()).keys()) {
      if (!known.has(group) && (await folder.intactManifest(group, () => undefined))?.isDeleted !== true) lost++;
    }
    return lost;
  }

  /** Returns whether a namespace hibernates here, or may in another process. Its groups are then still in use (Z9). */
  async #mayHibernate(name: string): Promise<boolean> {
    const { hibernating, store } = this.#init;
    return hibernating !== null && (hibernating.has(name) || Boolean(await store.cluster?.ownerOf(name)));
  }

  /** @param withoutBackup receives the groups that have no backup */
  async #isDue(
    name: string,
    entries: readonly CatalogEntry[],
    withoutBackup: Map<string, number | null>,
  ): Promise<boolean> {
    const { clock, settings } = this.#init;
    const { backups, forgetAfterMs } = settings;
    const wallTime = clock.wallTime();
    if (forgetAfterMs !== null) {
      if (entries.some((entry) => isExpired(entry, wallTime, forgetAfterMs))) return true;
      // A group that was loaded when its owner ended gets its date, from which it expires, when the namespace is
      // opened.
      if (entries.some(({ usedAt }) => usedAt === null) && !(await this.#mayHibernate(name))) return true;
    }
    const folder = this.#folderOf(name);
    if (folder === null || backups === null) return false;
    const stores = await folder.groups();
    let isDue = false;
    for (const entry of entries.filter((one) => !isIncomplete(one))) {
      const { group, usedAt } = entry;
      const manifest = await folder.intactManifest(group, () => undefined);
      const present = stores.get(group) ?? [];
      if (manifest === null) isDue = true;
      else if (present.length > 0) isDue ||= needsBackup(entry, manifest, present, { wallTime, ...backups });
      else {
        const key = `${name} ${group} ${Math.floor(wallTime / backups.everyMs)}`;
        isDue ||= this.#withoutBackup.get(key) !== usedAt;
        withoutBackup.set(key, usedAt);
      }
    }
    return isDue;
  }
}
