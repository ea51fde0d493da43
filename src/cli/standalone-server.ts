/** The server of `flotilla serve`: a `NodeServer` on a port of its own, with static files and the admin socket. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { chooseUpgrades, isWebSocket } from '../../signaling-server/http-hooks.ts';
import { completeOptions, type SignalingServerOptions } from '../../signaling-server/options.ts';
import { listen, SignalingServerError } from '../../signaling-server/server.ts';
import type { LogOnlyGroup } from '../server/hosting/groups/leadership.ts';
import type { FlotillaServer } from '../server/flotilla-server.ts';
import { serveFile, type Site } from '../server/node/static/application-files.ts';
import type { ServerSettings } from '../server/hosting/catalog/server-settings.ts';
import type { NamespaceStore } from '../server/namespaces/namespace-store.ts';
import { NodeServer, pathOf } from '../server/node/node-server.ts';
import type { Logger } from '../host/logger.ts';
import type { ServerLog } from '../server/namespaces/problem-log.ts';
import { ServerUrl } from '../server/node/server-url.ts';
import { listenForAdmin } from '../server/node/admin-socket.ts';

export interface ServerInit extends Omit<ServerSettings, 'logProblem'> {
  /** The public address, such as `wss://sync.example.org`. If undefined, the listening address is used. */
  readonly url: string | undefined;
  /** The path at which requests arrive, if it is neither that of `url` nor the root. */
  readonly mountPath?: string | undefined;
  /** The folder with the application's static files. */
  readonly files: Site | undefined;
  readonly signaling: Partial<SignalingServerOptions>;
  readonly log: ServerLog;
  /** Receives the events of the hosted groups. */
  readonly logger?: Logger | undefined;
}

export interface RunningServer {
  /** The address for the `server` option of pages, including the server's public key. */
  readonly address: string;
  /** Provides the currently loaded groups, for metrics. */
  readonly members: { readonly groups: readonly LogOnlyGroup[] };
  readonly monitoring: Pick<FlotillaServer, 'metrics' | 'readiness'>;
  /** Unloads all groups, stops listening and closes the store. The server remains a member of its groups. */
  close(): Promise<void>;
}

/** The timeout for receiving a request's headers. `requestMs` is that for the whole request. */
const headMs = 10_000;
const requestMs = 30_000;

/**
 * Starts the server. If that fails, closes everything that was started.
 * @param store closed with the server
 * @throws RaftError, SignalingServerError
 */
export async function startServer(store: NamespaceStore, init: ServerInit): Promise<RunningServer> {
  const { url: given, mountPath, files, signaling: options, log, logger, ...settings } = init;
  const { authorize, ...signaling } = options;
  const url = new ServerUrl(given ?? '/', mountPath);
  const http = signaling.http ?? createServer();
  url.follow(http);
  let admin: { close(): unknown } | undefined;
  let server: NodeServer | undefined;
  const close = async (): Promise<void> => {
    admin?.close();
    await (server ?? store).close();
    const closed = new Promise((resolve) => http.close(resolve));
    http.closeAllConnections();
    await closed;
  };
  try {
    server = await NodeServer.open({
      url,
      settings,
      signaling,
      log,
      logger,
      openStore: () => Promise.resolve(store),
      authorize: authorize && ((_request, _name, incoming) => incoming !== undefined && authorize(incoming)),
    });
    const { namespaces, warn } = server;
    route(http, url, server, files);
    const report: SignalingServerOptions['report'] = (event) => {
      if (event.type === 'notice') warn('connections', event.text);
    };
    await listen(http, completeOptions({ ...signaling, report })).catch((cause: unknown) => {
      throw new SignalingServerError(cause);
    });
    // With a shared store, the operator's commands reach this process as other processes do.
    if (store.cluster === undefined) admin = await listenForAdmin(settings.data, server.operations);
    const members = {
      get groups() {
        return namespaces.servers.flatMap(({ core }) => core.groups);
      },
    };
    return { address: server.address(), members, monitoring: server, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Routes every request of the port. A proxy may pass the path of the public URL through, or strip it. */
function route(http: Server, url: ServerUrl, server: NodeServer, files: Site | undefined): void {
  const relativePath = (request: IncomingMessage): string => url.relative(pathOf(request)) ?? pathOf(request);
  http.headersTimeout = headMs;
  http.requestTimeout = requestMs;
  http.on('request', (request: IncomingMessage, response: ServerResponse) => {
    const path = relativePath(request);
    // Any other path accepts signaling connections, so it also answers a request for the key.
    if (server.request(path, request, response) || server.request('', request, response)) return;
    if (files !== undefined)
      server.answer(response, () => serveFile(files, path || pathOf(request), request, response));
    else response.writeHead(426, { connection: 'close', upgrade: 'websocket' }).end('{"status":"ok"}\n');
  });
  chooseUpgrades(http, isWebSocket);
  http.on('upgrade', (request: IncomingMessage, _, head: Buffer) => {
    // Like the signaling server, accept signaling connections on any other path.
    if (!server.upgrade(relativePath(request), request, head)) server.upgrade('', request, head);
  });
}
