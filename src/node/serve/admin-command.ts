/** `flotilla serve --recover` and `--restore`. */
import { writeLines } from '../../../signaling-server/operations/output.ts';
import { RaftError } from '../../errors.ts';
import { requirePackages } from '../../optional-package.ts';
import { LevelDatabase } from '../../storage/leveldb.ts';
import { failure } from '../command-line.ts';
import { type AdminRequest, sendAdminRequest } from './admin-socket.ts';
import { BackupFolder } from './backup-folder.ts';
import { diskFiles } from './disk-files.ts';
import { checkBackupFolder, type RestoreResult } from './restore.ts';
import { ServerCore } from './server-core.ts';
import type { ServerSettings } from './server-settings.ts';
import { nodePlatform } from './server.ts';

/**
 * Sends an admin request to the running server, prints the report and returns the exit status. If no server is running,
 * a backup folder is restored offline.
 */
export async function runAdminCommand(request: AdminRequest, settings: ServerSettings): Promise<number> {
  const result = (await sendAdminRequest(settings.data, request)) ?? (await restoreOffline(request, settings));
  writeLines(process.stdout, ...result.report.split('\n'));
  return result.isComplete ? 0 : failure;
}

async function restoreOffline(request: AdminRequest, settings: ServerSettings): Promise<RestoreResult> {
  const { data } = settings;
  if (!('restore' in request) || (await diskFiles.list(request.restore)) === null) {
    throw new RaftError('INVALID_ARGUMENT', `no server is running with the data directory ${data}: start it first`);
  }
  const folder = request.restore;
  // Validate the folder first, so that a wrong path does not create a data directory with a new key.
  await checkBackupFolder(new BackupFolder(diskFiles, folder));
  await requirePackages('a server', { 'classic-level': () => import('classic-level') });
  const database = await LevelDatabase.open(data);
  try {
    const platform = nodePlatform(database, () => '');
    const core = await ServerCore.open(platform, { ...settings, backups: null, forgetAfterMs: null }, folder);
    return await core.restore(folder).finally(() => core.close());
  } finally {
    await database.close();
  }
}
