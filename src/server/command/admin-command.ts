/** `flotilla serve --recover` and `--restore`. */
import { writeLines } from '../../../signaling-server/operations/output.ts';
import { RaftError } from '../../errors.ts';
import { requirePackages } from '../../optional-package.ts';
import { LevelDatabase } from '../../storage/leveldb.ts';
import { type HostLinks, openHostWith } from '../../node/node-host.ts';
import { failure } from '../../node/command-line.ts';
import { type AdminRequest, sendAdminRequest } from './admin-socket.ts';
import { BackupFolder } from '../../node/serve/backup-folder.ts';
import { diskFiles } from '../../node/serve/disk-files.ts';
import { checkBackupFolder, type RestoreResult } from '../../node/serve/restore.ts';
import { ServerCore } from '../../node/serve/server-core.ts';
import type { ServerSettings } from '../../node/serve/server-settings.ts';
import { nodePlatform } from '../node-platform.ts';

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
    const platform = {
      ...nodePlatform(),
      database,
      openHost: (links: HostLinks) => openHostWith(database, links),
      url: () => '',
    };
    const core = await ServerCore.open(platform, { ...settings, backups: null, forgetAfterMs: null }, folder);
    return await core.restore(folder).finally(() => core.close());
  } finally {
    await database.close();
  }
}
