/**
 * Opens a host in a Node process: WebSockets from ws, WebRTC from node-datachannel if it is installed, and the database
 * that the caller passes.
 */
import { resolve } from 'node:path';
import {
  validateFunction,
  invalid,
  object,
  oneOf,
  validator,
  type Validator,
  type Validators,
  text,
} from '../arguments.ts';
import { RaftError } from '../errors.ts';
import { type Logger, validateLogger } from '../host/logger.ts';
import type { OpenGroupInfo } from '../host/open-group-list.ts';
import { makeIdentity } from '../identity/host-keys.ts';
import { inDatabase } from '../storage/borrowed-database.ts';
import type { Database } from '../storage/database.ts';
import { LevelDatabase } from '../storage/key-value/leveldb.ts';
import { MemoryDatabase } from '../storage/memory.ts';
import type { CustomTransport } from '../transport/custom/custom-transport.ts';
import { validateTransport } from '../transport/transport-option.ts';
import { socketConnect } from '../transport/socket/socket-connection.ts';
import {
  fixedServers,
  type IceServersOption,
  validateIceServers,
  withServers,
} from '../transport/webrtc/ice-servers.ts';
import { watchTurn } from '../transport/webrtc/watch-turn.ts';
import { WebRtcHealth } from '../transport/webrtc/webrtc-health.ts';
import type { ConnectionConfiguration, IceTransportPolicy } from '../transport/network/connection.ts';
import { checkConfiguration } from '../transport/network/open-connections.ts';
import { type NodeHostListener, openHostWith } from './node-host.ts';
import type { ProcessHost } from './process-host.ts';
import { libraryConfiguration } from './node-connection.ts';
import { OpenSockets } from './open-sockets.ts';
import { trackRelease } from './when-closed.ts';
import { loadWebRtc } from './without-webrtc.ts';

/** The storage and network options of a Node host. Set exactly one of `directory`, `storage` and `database`. */
export interface NodeHostOptions {
  /**
   * The data directory for the host's identity and logs, created if necessary. Requires `classic-level`.
   */
  readonly directory?: string;
  /** Stores nothing, so the member's data is lost when the process exits. */
  readonly storage?: 'memory';
  /**
   * An open database to use instead of `directory`, such as a `LevelDatabase` or a [custom
   * one](docs/raft/custom-storage.md). Only one host can use it at a time. Close it after its groups.
   */
  readonly database?: Database;
  /**
   * STUN and TURN servers for connecting members on different networks, or a function, optionally async, that returns
   * them. The function is called for each new connection, because TURN credentials expire. Only TURN over UDP is
   * supported. Default: those that the group's signaling server announces, if any.
   */
  readonly iceServers?: IceServersOption | undefined;
  readonly iceTransportPolicy?: IceTransportPolicy;
  /** Your own channels to other hosts, from `createTransport` of `flotilla/transport`. Preferred over WebRTC. */
  readonly transport?: CustomTransport | undefined;
  /** Receives the events of the groups that are opened without a `logger` of their own. Default: nothing is logged. */
  readonly logger?: Logger | undefined;
}

/** Validates a `Database` argument. In particular, it rejects the promise from an unawaited `LevelDatabase.open`. */
export const validateDatabase: Validator = validator('an open database: `await LevelDatabase.open(...)`', (given) => {
  const database = given as Database;
  return typeof database.groups === 'function' && typeof database.storage === 'function';
});

export const nodeValidators: Validators<NodeHostOptions> = {
  directory: text(4096),
  storage: oneOf('memory'),
  database: validateDatabase,
  iceServers: validateIceServers,
  iceTransportPolicy: oneOf('all', 'relay'),
  transport: validateTransport,
  logger: validateLogger,
};
const readOptions = object<NodeHostOptions>(nodeValidators);

/**
 * Checks that exactly one of `directory`, `storage` and `database` is set, and returns the options.
 * @throws RaftError INVALID_ARGUMENT
 */
export function checkStore<Options extends NodeHostOptions>(options: Options): Options {
  const { directory, storage, database } = options;
  const { length } = [directory, storage, database].filter((option) => option !== undefined);
  if (length === 1) return options;
  if (length === 0) {
    throw invalid(
      "pass a `directory` or a `database`, or `storage: 'memory'` if the data may be lost with the process",
    );
  }
  throw invalid("pass only one of `directory`, `database` and `storage: 'memory'`");
}

const readListener = object<NodeHostListener>({ idle: validateFunction, closed: validateFunction }, 'idle');

/**
 * Opens a host in this process. Closing it does not affect the members on other hosts. Without the package
 * `node-datachannel`, the host connects only to servers, and opening a group that has only a signaling server fails
 * with NOT_SUPPORTED.
 * @throws RaftError NOT_SUPPORTED if Node lacks Ed25519 or `directory` is set without `classic-level`, INVALID_ARGUMENT
 * for invalid ICE servers, STORAGE_IN_USE if another host is using the database
 */
export async function openNodeHost(
  options: NodeHostOptions,
  listener: NodeHostListener = { idle: () => undefined },
): Promise<ProcessHost> {
  const read: NodeHostOptions = checkStore(readOptions(options));
  readListener(listener, 'listener');
  const { iceServers, iceTransportPolicy = 'all', transport } = read;
  const configuration: ConnectionConfiguration = { ...fixedServers(iceServers), iceTransportPolicy };
  const webRtc = await loadWebRtc();
  const { WebSocket: NodeWebSocket } = await import('ws');
  checkServers(configuration);
  const sockets = new OpenSockets();
  const open = (url: string, protocols?: string[]): WebSocket =>
    sockets.add(new NodeWebSocket(url, protocols)) as unknown as WebSocket;
  const health = new WebRtcHealth();
  const now = (): number => performance.now();
  const links =
    webRtc instanceof RaftError
      ? { connect: socketConnect({ open }), ...(transport === undefined && { missingWebRtc: webRtc }) }
      : { connect: socketConnect({ open, webRtc: withServers(watchTurn(webRtc, health, now), iceServers, health) }) };
  const openOn = async (
    database: Database,
    release = async (): Promise<void> => database.flush?.(),
  ): Promise<ProcessHost> => {
    const unlist = (): void => {
      openHosts.delete(host);
      released(Promise.all([inDatabase(release), sockets.end()]));
      listener.closed?.();
    };
    const deps = { ...links, openWebSocket: open, transport, configuration, health, logger: read.logger };
    // `openHostWith` refuses a second host of a database.
    const asOnlyHost = { ...deps, isOnlyHost: () => Promise.resolve(true) };
    const host = await openHostWith(database, asOnlyHost, { idle: () => listener.idle(), closed: unlist });
    const released = trackRelease(host);
    openHosts.add(host);
    return host;
  };
  const { directory, database } = read;
  if (directory === undefined) return openOn(database ?? new MemoryDatabase(await makeIdentity()));
  const path = resolve(directory);
  await closing.get(path);
  const opened = await LevelDatabase.open(path);
  const closeDirectory = (): Promise<void> => {
    const closed = opened.close();
    closing.set(path, closed);
    return closed;
  };
  try {
    return await openOn(opened, closeDirectory);
  } catch (error) {
    await opened.close();
    throw error;
  }
}

const openHosts = new Set<ProcessHost>();

/**
 * Returns the role, leader and members of every group that `flotilla/node` has open in this process, on any host. It
 * reads no storage, and omits the groups of `flotilla/server`.
 */
export function listOpenGroups(): readonly OpenGroupInfo[] {
  return [...openHosts].flatMap((host) => host.listOpenGroups());
}

/** The pending `close` of each directory's database. The next host for that directory waits for it. */
const closing = new Map<string, Promise<void>>();

/**
 * Validates the ICE server configuration without making a connection.
 * @throws RaftError INVALID_ARGUMENT
 */
export function checkServers(configuration: ConnectionConfiguration): void {
  checkConfiguration(configuration.iceServers ?? [], () => libraryConfiguration(configuration));
}
