/** `flotilla serve --list`, `--delete`, `--recover`, `--restore` and `--move-to`. */
import { writeLines } from '../../signaling-server/operations/output.ts';
import { RaftError } from '../errors.ts';
import { failure } from './command-line.ts';
import { BackupFolder } from '../server/hosting/backup/backup-folder.ts';
import { checkBackupFolder, type RestoreResult } from '../server/hosting/procedures/restore.ts';
import type { ServerSettings } from '../server/hosting/catalog/server-settings.ts';
import { requirePackages } from '../optional-package.ts';
import { LevelDatabase } from '../storage/key-value/leveldb.ts';
import { backedUpNames, locateBackupFolder } from '../server/namespaces/backup-layout.ts';
import { OwnerRouter } from '../server/cluster/owner-router.ts';
import { DirectoryStore } from '../server/stores/directory-store.ts';
import { HttpPeerTransport } from '../server/node/http/peer-transport.ts';
import { NamespaceRegistry } from '../server/namespaces/namespace-registry.ts';
import { nodePlatform } from '../server/node/node-platform.ts';
import { Operations } from '../server/namespaces/operations.ts';
import { moveDirectory } from '../server/stores/postgres/move-directory.ts';
import { openPostgres } from '../server/stores/postgres/open-postgres.ts';
import type { PostgresOption } from '../server/stores/postgres/postgres-option.ts';
import { describeEvent, type ServerLog } from '../server/namespaces/problem-log.ts';
import { type AdminRequest, runAdminRequest } from '../server/node/admin-requests.ts';
import { sendAdminRequest } from '../server/node/admin-socket.ts';

type Settings = Omit<ServerSettings, 'logProblem'>;

const warn: ServerLog = (event) => writeLines(process.stderr, describeEvent(event));

/**
 * Sends an admin request to the running server, prints the report and returns the exit status. If no server is running,
 * it lists, deletes, or restores a backup folder in the store itself.
 * @param postgres null for the data directory
 */
export async function runAdminCommand(
  request: AdminRequest,
  settings: Settings,
  postgres: PostgresOption | null,
): Promise<number> {
  const sent = postgres === null ? await sendAdminRequest(settings.data, request) : null;
  const result = sent ?? (await runOnStore(request, settings, postgres));
  writeLines(process.stdout, ...result.report.split('\n'));
  return result.isComplete ? 0 : failure;
}

/** `--move-to`. Prints the report and returns the exit status. */
export async function runMove(directory: string, postgres: PostgresOption): Promise<number> {
  const report = await moveDirectory(directory, postgres, { clock: nodePlatform().clock, log: warn });
  writeLines(process.stdout, ...report.split('\n'));
  return 0;
}

/** Acts as a short-lived process of the server. On PostgreSQL, it forwards its calls to the processes that run. */
async function runOnStore(
  request: AdminRequest,
  given: Settings,
  postgres: PostgresOption | null,
): Promise<RestoreResult> {
  const { clock, files } = nodePlatform();
  const path = 'restore' in request ? request.restore : null;
  const folder = path !== null && (await files.list(path).catch(() => null)) !== null ? path : null;
  const needsServer = 'recover' in request || path !== folder;
  const noServer = (store: string): RaftError =>
    new RaftError('INVALID_ARGUMENT', `no server is running with ${store}: start it first`);
  if (needsServer && postgres === null) throw noServer(`the data directory ${given.data}`);
  // Validate the folder first, so that a wrong path does not create a store with a new key.
  if (folder !== null && (await backedUpNames(files, folder)).length === 0) {
    await checkBackupFolder(new BackupFolder(files, folder));
  }
  // The command does not know the server's schedule, so it deletes no old backups and no expired groups.
  const never = Number.POSITIVE_INFINITY;
  const backups = 'delete' in request ? given.backups && { ...given.backups, everyMs: never, kept: never } : null;
  const settings = { ...given, backups, forgetAfterMs: null };
  const mustExist = folder === null;
  const store = await (postgres === null
    ? openDirectory(given.data, mustExist)
    : openPostgres(postgres, { clock, log: warn, mustExist }));
  const namespaces = await NamespaceRegistry.open({
    clock,
    files,
    store,
    settings,
    log: () => undefined,
    url: () => '',
    ...(folder !== null && { restoreFrom: locateBackupFolder(folder).root }),
  });
  const transport = new HttpPeerTransport();
  const owners = new OwnerRouter({ namespaces, clock, transport, warn: () => undefined });
  const { cluster } = namespaces.store;
  cluster?.join({ peers: owners.peers, work: [] });
  try {
    if (needsServer) await cluster?.wake();
    if (needsServer && namespaces.delegates.length === 0) throw noServer('this database');
    return await runAdminRequest(new Operations({ clock, files, store, owners, settings }), request);
  } finally {
    owners.close();
    transport.close();
    await namespaces.close();
  }
}

async function openDirectory(directory: string, mustExist: boolean): Promise<DirectoryStore> {
  await requirePackages('a server', { 'classic-level': () => import('classic-level') });
  return DirectoryStore.open(await LevelDatabase.open(directory, { mustExist }));
}
