/** Connects a `ServerCore` to Node: the disk, one HTTP port, the signaling server and the admin socket. */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { Server as TlsServer } from 'node:tls';
import { originCheck } from '../../../signaling-server/admission.ts';
import { createSignalingServer, type SignalingServerOptions } from '../../../signaling-server/index.ts';
import type { LevelDatabase } from '../../storage/leveldb.ts';
import { NodeClock, openHostWith } from '../node-host.ts';
import { prometheusContentType } from '../prometheus.ts';
import { listenForAdmin } from './admin-socket.ts';
import { serveFile, type Site } from './application-files.ts';
import { diskFiles } from './disk-files.ts';
import { handleKeepRequest } from './keep-requests.ts';
import { Port } from './port.ts';
import { ProcessorLoad } from './processor-load.ts';
import { ServerCore, type ServerPlatform } from './server-core.ts';
import type { ServerSettings } from './server-settings.ts';

export interface ServerInit extends ServerSettings {
  /** The public address, such as `wss://sync.example.org`. If undefined, the listening address is used. */
  readonly url: string | undefined;
  /** The folder with the application's static files. */
  readonly files: Site | undefined;
  readonly signaling: Partial<SignalingServerOptions>;
}

export interface RunningServer {
  /** The address for the `server` option of pages, including the server's public key. */
  readonly address: string;
  /** Provides the currently loaded groups, for metrics. */
  readonly members: Pick<ServerCore, 'groups'>;
  /** Unloads all groups, stops listening and closes the database. The server remains a member of its groups. */
  close(): Promise<void>;
}

/** How long links get to close gracefully. */
const closeLinksMs = 2500;
const loadSampleMs = 1000;

export function nodePlatform(database: LevelDatabase, url: () => string): ServerPlatform {
  return {
    clock: new NodeClock(),
    database,
    files: diskFiles,
    openHost: (links) => openHostWith(database, links),
    url,
  };
}

/**
 * Starts the server. If that fails, closes everything that was started.
 * @param database the open database in `init.data`, which is closed with the server
 * @throws RaftError, SignalingServerError
 */
export async function startServer(database: LevelDatabase, init: ServerInit): Promise<RunningServer> {
  const closers: (() => Promise<void> | void)[] = [() => database.close()];
  const close = async (): Promise<void> => {
    for (let next = closers.pop(); next !== undefined; next = closers.pop()) await next();
  };
  try {
    return { ...(await start(database, init, closers)), close };
  } catch (error) {
    await close();
    throw error;
  }
}

/**
 * Creates and connects the server's components.
 * @param closers receives each component's cleanup function; the caller runs them in reverse order
 */
async function start(
  database: LevelDatabase,
  init: ServerInit,
  closers: (() => Promise<void> | void)[],
): Promise<Omit<RunningServer, 'close'>> {
  const { data, files, signaling: given } = init;
  let listeningAt = '';
  const platform = nodePlatform(database, () => init.url ?? listeningAt);
  const core = await ServerCore.open(platform, init);
  const { acceptor, topics, key } = core;
  let closingCore: Promise<void> | undefined;
  const closeCore = (): Promise<void> => (closingCore ??= core.close());
  closers.push(closeCore);
  const load = new ProcessorLoad();
  closers.push(platform.clock.every(loadSampleMs, () => init.advise('processor', load.sample(platform.clock.now()))));

  const keeping = {
    key,
    authorize: given.authorize ?? (() => true),
    allowsOrigin: originCheck(given.allowedOrigins ?? null),
    keep: (...args: Parameters<ServerCore['keep']>) => core.keep(...args),
  };
  const routes = new Map<string, (request: IncomingMessage, response: ServerResponse) => unknown>([
    ['/keep', (request, response) => handleKeepRequest(keeping, request, response)],
    [
      '/metrics',
      (_, response) => response.writeHead(200, { 'content-type': prometheusContentType }).end(renderMetrics()),
    ],
    [
      '/readyz',
      (_, response) => {
        const readiness = core.readiness();
        const status = signaling.status.health === 'ok' ? readiness.status : 'closing';
        response.writeHead(status === 'ok' ? 200 : 503, { 'content-type': 'application/json' });
        response.end(`${JSON.stringify({ ...readiness, status })}\n`);
      },
    ],
  ]);
  const port = new Port({
    http: given.http ?? createServer(),
    prefix: init.url === undefined ? '' : new URL(init.url).pathname.replace(/\/$/, ''),
    isExpected: (ticket) => acceptor.isExpected(ticket),
    accept: (ticket, socket) => acceptor.accept(ticket, socket),
    answer: (path, request, response) => {
      const answer =
        routes.get(path) ??
        (files !== undefined && path !== '/healthz' ? () => serveFile(files, path, request, response) : null);
      if (answer === null) return false;
      // An error, such as a disk failure, aborts only this request and not the process.
      Promise.resolve()
        .then(() => answer(request, response))
        .catch((error: unknown) => {
          init.advise('data', String(error));
          response.destroy();
        });
      return true;
    },
  });
  const signaling = await createSignalingServer({ ...given, http: port.signaling, topics });
  closers.push(async () => {
    const cut = setTimeout(() => port.terminate(), closeLinksMs);
    await signaling.close();
    clearTimeout(cut);
  });
  // The signaling server sees only the stand-in from `Port`, so it cannot detect TLS itself.
  listeningAt = given.http instanceof TlsServer ? signaling.url.replace(/^ws:/, 'wss:') : signaling.url;
  // Register `closeCore` again so that it runs earlier: leadership must be transferred before the connections close.
  closers.push(closeCore);
  const admin = await listenForAdmin(data, core);
  closers.push(() => void admin.close());

  /** Renders the public `/metrics` page. It contains no group ids, because any client can read it. */
  const renderMetrics = (): string => {
    const { connections, topics: visited, bufferedBytes } = signaling.status;
    const { groups, open, withoutMajority } = core.readiness();
    const typeOf = (name: string): string => (name.endsWith('_total') ? 'counter' : 'gauge');
    const metrics: readonly (readonly [string, string, number])[] = [
      ['server_groups', 'Groups that this server hosts', groups],
      ['server_open_groups', 'Groups that are loaded because a client is connected, or was recently', open],
      ['server_stuck_groups', 'Loaded groups that have no quorum', withoutMajority],
      ['server_memory_bytes', 'Memory of the process', process.memoryUsage.rss()],
      ['server_busy_ratio', 'Share of the last second in which the process was busy; from 0 to 1', load.share],
      ['server_synced_writes_total', 'Writes that were synced to the disk', database.syncs],
      ['signaling_connections', 'Connections that are open', connections],
      ['signaling_topics', 'Topics with a peer', visited],
      ['signaling_buffered_bytes', 'Bytes that clients have not read yet', bufferedBytes],
    ];
    return metrics
      .map(
        ([name, help, value]) =>
          `# HELP flotilla_${name} ${help}\n# TYPE flotilla_${name} ${typeOf(name)}\nflotilla_${name} ${value}\n`,
      )
      .join('');
  };
  return { address: `${platform.url()}#${key.publicKey}`, members: core };
}
