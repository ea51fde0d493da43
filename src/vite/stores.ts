/**
 * Chooses the store of the dev server, of the preview server and of Vitest's server. Groups from development mode do
 * not open in a production build, so the preview has a folder of its own inside the store's directory. Version 0.4.0
 * kept both in one database. The preview stays in such a database until it finds a development group there, and then
 * continues with a copy.
 */
import { existsSync } from 'node:fs';
import { copyFile, mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer, type DeleteOptions, type ServerOptions } from '../server/index.ts';
import { renameWithRetries } from '../server/node/busy-files.ts';
import { defaultDirectory } from '../server/server-options.ts';
import { developmentGroupsIn } from '../server/stores/development-groups.ts';

/** The options for one run of a server. */
export interface ChosenStore {
  readonly options: ServerOptions;
  /** Called after the server has closed, or has failed to start. */
  readonly release?: () => Promise<void>;
}

const previewFolder = 'vite-preview';

const hasDatabase = (directory: string): boolean => existsSync(join(directory, 'CURRENT'));

/** Creates the preview's folder before the default database exists, so that both servers can run together. */
async function separateNewStore({ store }: ServerOptions): Promise<void> {
  if (store !== undefined || hasDatabase(defaultDirectory)) return;
  // Only the owner may read a store, because it has the server's keys.
  await mkdir(join(defaultDirectory, previewFolder), { recursive: true, mode: 0o700 });
}

/** Moves the backups along with the store: a server takes its keys and its list of groups from a backup folder. */
function relocate(options: ServerOptions, directory: string, backups: (given: string) => string): ServerOptions {
  const { backup } = options;
  return {
    ...options,
    store: { directory },
    ...(backup && { backup: { ...backup, directory: backups(backup.directory) } }),
  };
}

/** Copies a closed database, and deletes groups from the copy. `target` appears only when it is complete. */
async function copyWithout(groups: readonly DeleteOptions[], source: string, target: string): Promise<void> {
  const directory = await mkdtemp(`${target}-`);
  try {
    for (const entry of await readdir(source, { withFileTypes: true })) {
      if (entry.isFile()) await copyFile(join(source, entry.name), join(directory, entry.name));
    }
    const server = await createServer({ store: { directory }, log: () => undefined });
    try {
      for (const group of groups) await server.delete(group);
    } finally {
      await server.close();
    }
    await renameWithRetries(directory, target);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

export async function developmentStore(options: ServerOptions): Promise<ChosenStore> {
  await separateNewStore(options);
  return { options };
}

/** @param warn tells the developer that the preview's data has moved */
export async function previewStore(options: ServerOptions, warn: (message: string) => void): Promise<ChosenStore> {
  const { store = { directory: defaultDirectory } } = options;
  if (!('directory' in store)) return { options };
  await separateNewStore(options);
  const shared = store.directory;
  const own = join(shared, previewFolder);
  if (!existsSync(own)) {
    // A preview with `NODE_ENV=development` opens development groups.
    const mayConflict = hasDatabase(shared) && process.env.NODE_ENV !== 'development';
    const entries = mayConflict ? await developmentGroupsIn(shared) : [];
    if (entries.length === 0) return { options };
    const groups = entries.map(({ name, group }) => ({ name, id: group }));
    await copyWithout(groups, shared, own);
    warn(`flotilla: ${shared} has groups from development mode, so the preview now uses a copy without them: ${own}`);
  }
  return { options: relocate(options, own, (backups) => join(backups, previewFolder)) };
}

export async function vitestStore(options: ServerOptions): Promise<ChosenStore> {
  if (options.store !== undefined) return { options };
  const folder = await mkdtemp(join(tmpdir(), 'flotilla-vitest-'));
  return {
    options: relocate(options, join(folder, 'data'), () => join(folder, 'backups')),
    release: () => rm(folder, { recursive: true, force: true }),
  };
}
