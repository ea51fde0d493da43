/** `flotilla/server`: connects pages and hosts their groups inside your own Node HTTP server. */
import { missingIceServers } from '../../signaling-server/ice-servers.ts';
import { messageOf, type SuggestCommand } from './hosting/catalog/server-settings.ts';
import { requirePackages, rethrow } from '../optional-package.ts';
import { LevelDatabase } from '../storage/key-value/leveldb.ts';
import { canListenForAdmin, listenForAdmin } from './node/admin-socket.ts';
import { DirectoryStore } from './stores/directory-store.ts';
import type { FlotillaServer } from './flotilla-server.ts';
import { nodePlatform } from './node/node-platform.ts';
import { NodeServer } from './node/node-server.ts';
import { openServers } from './node/open-servers.ts';
import { openPostgres } from './stores/postgres/open-postgres.ts';
import { describeEvent, problemLog, type ServerLog } from './namespaces/problem-log.ts';
import { serverLogOf } from './namespaces/server-logger.ts';
import { defaultUrl, type ServerOptions, settingsOf, validateServerOptions } from './server-options.ts';
import { ServerUrl } from './node/server-url.ts';

export { postgres } from './stores/postgres/postgres-option.ts';
export { getServer } from './node/open-servers.ts';
export { notNow } from './namespaces/not-now.ts';
export type { PostgresOption, PostgresOptions, PostgresPool } from './stores/postgres/postgres-option.ts';
export type { FlotillaServer };
export type { ServerReadiness } from './hosting/groups/readiness.ts';
export type { RestoreResult } from './hosting/procedures/restore.ts';
export type { DeleteResult } from './namespaces/delete-call.ts';
export type { DeleteOptions, ServerGroupInfo, ServerRecoverOptions, RestoreOptions } from './namespaces/operations.ts';
export type { FeedChange, ChangesOptions, CursorStep, FeedOptions, Resync } from './backend/feed/feed-options.ts';
export type { BackendOpenOptions } from './backend/open-options.ts';
export type { LogFields, Logger } from '../host/logger.ts';
export type { ServerLog, ServerLogEvent } from './namespaces/problem-log.ts';
export type { BackupOptions, DirectoryOption, ServerOptions } from './server-options.ts';
export type { Account, DisconnectOptions } from './namespaces/account.ts';
export type { Authorize } from './namespaces/page-access.ts';

// oxlint-disable-next-line no-console -- without a logger, an operator would not learn of a full disk
const logToConsole: ServerLog = (event) => console.warn(`flotilla: ${describeEvent(event)}`);

/** Suggests a method call, for a server that `flotilla serve --data` cannot reach. */
const suggestCall: SuggestCommand = (operation, argument, name) => {
  const options = { [operation === 'recover' ? 'id' : 'path']: argument, ...(name && { name }) };
  return `flotilla.${operation}(${JSON.stringify(options)})`;
};

/**
 * Creates a server, and resolves once its store is open. Call `attach` to connect it to your HTTP server.
 * @throws RaftError INVALID_ARGUMENT; NOT_SUPPORTED if the store's package is not installed; STORAGE_IN_USE if another
 *   process uses the directory; NOT_ALLOWED if PostgreSQL refuses the role; STORAGE_FAILED, STORAGE_CORRUPT,
 *   QUOTA_EXCEEDED
 */
export async function createServer(options: ServerOptions = {}): Promise<FlotillaServer> {
  const read = validateServerOptions(options);
  const { url = defaultUrl, authorize, allowedOrigins = null, addressOf, limits, logger } = read;
  const log = serverLogOf(read, logToConsole);
  const given = settingsOf(read);
  const shared = read.store !== undefined && 'pool' in read.store ? read.store : null;
  const hasAdminSocket = shared === null && canListenForAdmin(given.data);
  const settings = hasAdminSocket ? given : { ...given, suggest: suggestCall };
  const serverUrl = new ServerUrl(url, read.mountPath);
  if (read.iceServers === undefined) {
    serverUrl.whenPublic(() => problemLog(log, '')('iceServers', missingIceServers('`iceServers`, or [] for none')));
  }
  const server = await NodeServer.open({
    settings,
    authorize,
    log,
    logger,
    onOpen: read.onOpen,
    machines: read.machines,
    url: serverUrl,
    signaling: { ...limits, allowedOrigins, iceServers: read.iceServers ?? null, ...(addressOf && { addressOf }) },
    openStore: async () => {
      if (shared !== null) return openPostgres(shared, { clock: nodePlatform().clock, log });
      await requirePackages('a server', { 'classic-level': () => import('classic-level').catch(rethrow) });
      return DirectoryStore.open(await LevelDatabase.open(settings.data));
    },
  });
  openServers().add(server);
  server.onClose(() => openServers().delete(server));
  if (!hasAdminSocket) return server;
  try {
    const admin = (await listenForAdmin(settings.data, server.operations)).unref();
    server.onClose(() => admin.close());
  } catch (error) {
    server.warn('admin socket', `\`flotilla serve\` cannot reach this server, so use its methods: ${messageOf(error)}`);
  }
  return server;
}
