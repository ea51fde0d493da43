/** Starts the real server on a virtual clock and a disk in memory. Only a cluster with a server loads this code. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { pause } from '../../../../src/clock.ts';
import { assembleServer } from '../../../../src/server/assembly/assemble-server.ts';
import { ExpiringWarnings } from '../../../../src/server/assembly/expiring-warnings.ts';
import type { OpenScope } from '../../../../src/server/backend/backend.ts';
import type { ServerFiles } from '../../../../src/server/hosting/catalog/server-files.ts';
import { disconnect } from '../../../../src/server/namespaces/disconnect.ts';
import { pathOfNamespace, validateName } from '../../../../src/server/namespaces/namespaces.ts';
import { type Authorize, PageAccess } from '../../../../src/server/namespaces/page-access.ts';
import { describeEvent, problemLog } from '../../../../src/server/namespaces/problem-log.ts';
import { serverLogOf } from '../../../../src/server/namespaces/server-logger.ts';
import { settingsOf, validateServerOptions } from '../../../../src/server/server-options.ts';
import { DirectoryStore } from '../../../../src/server/stores/directory-store.ts';
import { LevelDatabase } from '../../../../src/storage/key-value/leveldb.ts';
import type { LevelDisk } from '../../../world/level-disk.ts';
import type { ProcessClock } from '../../../world/process-clock.ts';
import { warn } from '../unsupported-options.ts';
import type { VirtualBackend, VirtualServerOptions } from './server-options.ts';
import { unavailable, VirtualRouter } from './virtual-router.ts';

export interface ServerProcess {
  readonly clock: ProcessClock;
  readonly flotilla: VirtualBackend;
  readonly router: VirtualRouter;
  close(): Promise<void>;
}

const url = 'wss://server.invalid';

const noFiles: ServerFiles = {
  makeFolder: unavailable,
  list: unavailable,
  open: unavailable,
  write: unavailable,
  sync: unavailable,
  rename: unavailable,
  remove: unavailable,
};

const admitAsEditor: Authorize = (request) => {
  const inHeader = request.headers.get('authorization')?.slice('Bearer '.length);
  const user = inHeader ?? new URL(request.url).searchParams.get('access_token');
  return user === null ? null : { user, role: 'editor' };
};

export async function startServer(
  given: Omit<VirtualServerOptions, 'name'>,
  clock: ProcessClock,
  disk: LevelDisk,
): Promise<ServerProcess> {
  const { onOpen, authorize = admitAsEditor, ...options } = validateServerOptions(given, 'server');
  const log = serverLogOf(options, (event) => warn(describeEvent(event)));
  const warnings = new ExpiringWarnings(clock, problemLog(log, ''));
  const level = disk.open({ pause: (ms) => pause(clock, ms), trueNow: clock.now(), exit: () => clock.end() });
  const address = (name = ''): string =>
    `${url}${pathOfNamespace(validateName(name, 'name'))}#${assembly.namespaces.key.publicKey}`;
  const assembly = await assembleServer({
    clock,
    log,
    address,
    hostClock: clock,
    files: noFiles,
    settings: settingsOf(options),
    logger: options.logger,
    machines: options.machines,
    warn: warnings.warn,
    onOpen: onOpen && ((name, signal): unknown => onOpen(name, signal, flotilla)),
    transport: { post: unavailable },
    access: new PageAccess({ clock, authorize, allowedOrigins: null, warn: warnings.warn }),
    store: await DirectoryStore.open(await LevelDatabase.openWith(() => Promise.resolve(level), 'in memory')),
    scopes: new AsyncLocalStorage<OpenScope | undefined>(),
    url: () => url,
    createAdapter: (routing) => new VirtualRouter(routing, clock),
  });
  const { backend, feeds, owners, operations } = assembly;
  const flotilla: VirtualBackend = {
    address,
    open: (call) => backend.open(call),
    changes: (call) => feeds.changes(call),
    removeFeed: (call) => feeds.remove(call),
    disconnect: (call) => disconnect(owners, call),
    groups: () => operations.groups(),
    delete: (call) => operations.delete(call),
    recover: (call) => operations.recover(call),
  };
  return { clock, flotilla, router: assembly.adapter, close: () => assembly.close() };
}
