/**
 * What an operator asks of a whole server: list, delete, recover and restore. Each operation finds its namespaces in
 * the catalog or the backup folder, and calls their owners.
 */
import { dirname, resolve } from 'node:path';
import { callOptions, invalid, text } from '../../arguments.ts';
import type { Clock } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import { type GroupId, isGroupId, validateGroupId } from '../../ids.ts';
import { BackupFolder, openStoreFile } from '../hosting/backup/backup-folder.ts';
import { describeRestore, type FolderOutcome, type RestoreResult } from '../hosting/procedures/restore.ts';
import type { ServerFiles } from '../hosting/catalog/server-files.ts';
import { backedUpServerKey } from '../hosting/catalog/server-keys.ts';
import { messageOf, type ServerSettings } from '../hosting/catalog/server-settings.ts';
import { backedUpNames, backupFolderOf, locateBackupFolder } from './backup-layout.ts';
import type { DeleteResult } from './delete-call.ts';
import { forEachNamespace } from './for-each-namespace.ts';
import type { CatalogEntry, NamespaceStore } from './namespace-store.ts';
import { validateName } from './namespaces.ts';
import type { OwnerCaller } from './owner-calls.ts';

/** A group that a server hosts. Returned by `groups`. */
export interface ServerGroupInfo {
  /** The namespace that the group belongs to. */
  readonly name: string;
  readonly id: GroupId;
  /**
   * `in-use` while the group is loaded, or was when its server stopped. `needs-restore` if it is only in the backups,
   * and `restored` from the restore until its next visit.
   */
  readonly status: 'in-use' | 'idle' | 'needs-restore' | 'restored';
  /** When the group was last unloaded or restored, in Unix milliseconds. Null for `in-use` and `needs-restore`. */
  readonly usedAt: number | null;
}

/** Selects what `delete` deletes. */
export interface DeleteOptions {
  readonly name: string;
  /** One group of the namespace. By default all its groups are deleted. Required for the empty namespace. */
  readonly id?: string;
}

/** Selects the group that `recover` recovers. */
export interface ServerRecoverOptions {
  readonly id: string;
  /** Needed only if several namespaces have a group with this id. */
  readonly name?: string;
}

/** Selects what `restore` restores. */
export interface RestoreOptions {
  /** A backup file, or a backup folder. */
  readonly path: string;
  /**
   * The namespace that gets the file, or the only namespace of the folder to restore. By default the backup determines
   * it.
   */
  readonly name?: string;
}

export interface OperationsInit {
  readonly clock: Clock;
  readonly files: ServerFiles;
  readonly store: Pick<NamespaceStore, 'hasPermanentRoot' | 'listGroups'>;
  readonly owners: OwnerCaller;
  readonly settings: Omit<ServerSettings, 'logProblem'>;
}

const validateDelete = callOptions<DeleteOptions>({ name: validateName, id: validateGroupId }, 'name');
const validateRecover = callOptions<ServerRecoverOptions>({ id: text(256), name: validateName }, 'id');
const validateRestore = callOptions<RestoreOptions>({ path: text(4096), name: validateName }, 'path');

function listed({ name, group: id, usedAt, restore }: CatalogEntry): ServerGroupInfo {
  if (restore === 'awaited') return { name, id, status: 'needs-restore', usedAt: null };
  return { name, id, status: usedAt === null ? 'in-use' : restore === 'imported' ? 'restored' : 'idle', usedAt };
}

const compare = (one: string, other: string): number => Number(one > other) - Number(one < other);

export class Operations {
  readonly #init: OperationsInit;
  readonly #changed: () => Promise<void>;

  /** @param changed called after each operation that may have changed the catalog */
  constructor(init: OperationsInit, changed: () => Promise<void> = () => Promise.resolve()) {
    this.#init = init;
    this.#changed = changed;
  }

  async groups(): Promise<readonly ServerGroupInfo[]> {
    const groups = (await this.#init.store.listGroups()).map(listed);
    return groups.sort((one, other) => compare(one.name, other.name) || compare(one.id, other.id));
  }

  /**
   * Returns the namespace that has a group, or null. Any page can register a group that it knows under another
   * namespace.
   */
  async #nameOf(id: string): Promise<string | null> {
    const namespaces = (await this.groups()).filter((group) => group.id === id).map(({ name }) => name);
    if (namespaces.length <= 1) return namespaces[0] ?? null;
    throw invalid(
      `the namespaces ${JSON.stringify(namespaces)} all have a group ${id}: choose one with --name, or \`name\``,
    );
  }

  /** Interprets the argument of `--delete`, which is a group id or a namespace. */
  async resolveTarget(target: string): Promise<DeleteOptions> {
    const name = await this.#nameOf(target);
    const isName = target !== '' && (await this.groups()).some((group) => group.name === target);
    if (name !== null && isName && name !== target)
      throw invalid(`${target} is both a namespace and a group id: pass a group id, and its namespace with --name`);
    if (name !== null) return { name, id: target };
    if (isName) return { name: target };
    throw new RaftError('NO_SUCH_GROUP', `this server has no group or namespace "${target}": see --list`);
  }

  async delete(options: DeleteOptions): Promise<DeleteResult> {
    const { name, id } = validateDelete(options);
    if (name === '' && id === undefined) throw invalid('id is required for the empty namespace, which all pages share');
    const result = await this.#init.owners.call(name, 'delete', (id ?? null) as GroupId | null).finally(this.#changed);
    if (result.deleted.length > 0) return result;
    throw new RaftError('NO_SUCH_GROUP', `the namespace "${name}" has no group${id === undefined ? '' : ` ${id}`}`);
  }

  async recover(options: ServerRecoverOptions): Promise<string> {
    const { id, name = await this.#nameOf(id) } = validateRecover(options);
    if (!isGroupId(id)) throw invalid(`${id} is not a valid group id`);
    if (name === null) throw new RaftError('NO_SUCH_GROUP', `this server has no group ${id}`);
    return this.#init.owners.call(name, 'recover', id).finally(this.#changed);
  }

  async restore(options: RestoreOptions): Promise<RestoreResult> {
    const { files, owners } = this.#init;
    const { path: given, name } = validateRestore(options);
    const path = resolve(given);
    const isFolder = (await files.list(path).catch(() => null)) !== null;
    if (isFolder) return this.#restoreFolder(path, name).finally(this.#changed);
    return owners.call(name ?? (await this.#nameOfFile(path)), 'restore', path).finally(this.#changed);
  }

  /** Finds the namespace of a backup file: from its folder, the catalog, the server's backups, or the address in it. */
  async #nameOfFile(path: string): Promise<string> {
    const { files, settings } = this.#init;
    const { name } = locateBackupFolder(dirname(path));
    if (name !== '') return name;
    const { group, signaling } = (await openStoreFile(files, path)).record;
    const hosted = await this.#nameOf(group);
    if (hosted !== null) return hosted;
    const root = settings.backups?.directory;
    for (const other of root === undefined ? [] : ['', ...(await backedUpNames(files, root))]) {
      if ((await new BackupFolder(files, backupFolderOf(root ?? '', other)).groups()).has(group)) return other;
    }
    return /\/g\/([\w-]{1,128})\/?(?:[?#]|$)/.exec(signaling ?? '')?.[1] ?? '';
  }

  async #restoreFolder(path: string, only: string | undefined): Promise<RestoreResult> {
    const { files, owners } = this.#init;
    const { root, name: own } = locateBackupFolder(path);
    if (own !== '' && (only ?? own) !== own) throw invalid(`${path} holds the backups of the namespace "${own}"`);
    const restore = (name: string): Promise<FolderOutcome> =>
      owners.call(name, 'restoreFolder', backupFolderOf(root, name));
    if (own !== '' || only !== undefined) return describeRestore([await restore(only ?? own)]);
    const namespaces = await backedUpNames(files, root);
    const hasRoot =
      (await backedUpServerKey(files, root)) !== null || (await new BackupFolder(files, root).groups()).size > 0;
    // The empty namespace goes first, because it rejects a folder that is empty or belongs to another server.
    const outcomes = hasRoot || namespaces.length === 0 ? [await restore('')] : [];
    await forEachNamespace(namespaces, async (name) => {
      const { notes, counts } = await restore(name).catch((error: unknown) => ({
        notes: [messageOf(error)],
        counts: { restored: 0, present: 0, deleted: 0, failed: 1 },
      }));
      outcomes.push({ notes: notes.map((note) => `namespace ${name}: ${note}`), counts });
    });
    return describeRestore(outcomes);
  }
}
