/** `flotilla serve --list`, `--delete`, `--recover` and `--restore`. */
import { writeLines } from '../../../signaling-server/operations/output.ts';
import { RaftError } from '../../errors.ts';
import { failure } from '../../node/command-line.ts';
import { BackupFolder } from '../../node/serve/backup-folder.ts';
import { checkBackupFolder, type RestoreResult } from '../../node/serve/restore.ts';
import type { ServerSettings } from '../../node/serve/server-settings.ts';
import { requirePackages } from '../../optional-package.ts';
import { LevelDatabase } from '../../storage/leveldb.ts';
import { backedUpNames, locateBackupFolder } from '../backup-layout.ts';
import { DirectoryStore } from '../directory-store.ts';
import { NameRegistry } from '../name-registry.ts';
import { nodePlatform } from '../node-platform.ts';
import { Operations } from '../operations.ts';
import { type AdminRequest, runAdminRequest } from './admin-requests.ts';
import { sendAdminRequest } from './admin-socket.ts';

type Settings = Omit<ServerSettings, 'advise'>;

/**
 * Sends an admin request to the running server, prints the report and returns the exit status. If no server is running,
 * it lists, deletes, or restores a backup folder in the data directory itself.
 */
export async function runAdminCommand(request: AdminRequest, settings: Settings): Promise<number> {
  const result = (await sendAdminRequest(settings.data, request)) ?? (await runOffline(request, settings));
  writeLines(process.stdout, ...result.report.split('\n'));
  return result.isComplete ? 0 : failure;
}

async function runOffline(request: AdminRequest, given: Settings): Promise<RestoreResult> {
  const { clock, files } = nodePlatform();
  const folder = 'restore' in request ? request.restore : null;
  if ('recover' in request || (folder !== null && (await files.list(folder)) === null)) {
    throw new RaftError(
      'INVALID_ARGUMENT',
      `no server is running with the data directory ${given.data}: start it first`,
    );
  }
  // Validate the folder first, so that a wrong path does not create a data directory with a new key.
  if (folder !== null && (await backedUpNames(files, folder)).length === 0) {
    await checkBackupFolder(new BackupFolder(files, folder));
  }
  await requirePackages('a server', { 'classic-level': () => import('classic-level') });
  // The command does not know the server's schedule, so it deletes no old backups and no expired groups.
  const never = Number.POSITIVE_INFINITY;
  const backups = 'delete' in request ? given.backups && { ...given.backups, everyMs: never, kept: never } : null;
  const settings = { ...given, backups, forgetAfterMs: null };
  const store = await DirectoryStore.open(await LevelDatabase.open(given.data, { mustExist: folder === null }));
  const owners = await NameRegistry.open({
    ...{ clock, files, store, settings, log: () => undefined, url: () => '' },
    ...(folder !== null && { restoreFrom: locateBackupFolder(folder).root }),
  });
  const operations = new Operations({ clock, files, store, owners, settings });
  return runAdminRequest(operations, request).finally(() => owners.close());
}
