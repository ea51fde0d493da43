/**
 * Where the namespaces are in a backup folder: the empty namespace in the folder itself, and every other below
 * `names/`.
 */
import { basename, dirname, join } from 'node:path';
import type { ServerKey } from '../../features/server-client/server-public-key.ts';
import type { ServerFiles } from '../hosting/catalog/server-files.ts';
import { backedUpServerKey } from '../hosting/catalog/server-keys.ts';
import { folderOfNamespace, nameOfFolder } from './namespaces.ts';

const namesFolder = 'names';

export const backupFolderOf = (root: string, name: string): string =>
  name === '' ? root : join(root, namesFolder, folderOfNamespace(name));

/** Returns the namespace that a folder belongs to, and the backup folder of the whole server. */
export function locateBackupFolder(path: string): { readonly root: string; readonly name: string } {
  const name = basename(dirname(path)) === namesFolder ? nameOfFolder(basename(path)) : null;
  return name === null ? { root: path, name: '' } : { root: dirname(dirname(path)), name };
}

/** Lists the namespaces that have a folder, apart from the empty namespace. */
export async function backedUpNames(files: ServerFiles, root: string): Promise<readonly string[]> {
  return ((await files.list(join(root, namesFolder))) ?? []).flatMap((folder) => nameOfFolder(folder) ?? []).sort();
}

/**
 * Returns the server key in a backup folder, or else the copy in the folder of a namespace. Null if there is none.
 * @throws RaftError INVALID_ARGUMENT for a damaged file
 */
export async function serverKeyIn(files: ServerFiles, root: string): Promise<ServerKey | null> {
  const key = await backedUpServerKey(files, root);
  const [name] = key === null ? await backedUpNames(files, root) : [];
  return name === undefined ? key : backedUpServerKey(files, backupFolderOf(root, name));
}
