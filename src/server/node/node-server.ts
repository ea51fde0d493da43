/** The server in Node: connects the assembly to an HTTP server, and adds the monitoring pages. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Server } from 'node:net';
import type { Duplex } from 'node:stream';
import { isWebSocket, onCloseCall } from '../../../signaling-server/http-hooks.ts';
import { completeOptions, type SignalingServerOptions } from '../../../signaling-server/options.ts';
import { originsProblem } from '../../../signaling-server/origins.ts';
import type { Clock } from '../../clock.ts';
import { orInvalid, validator } from '../../arguments.ts';
import { ArrivalQueue } from '../hosting/connections/arrival-queue.ts';
import type { RestoreResult } from '../hosting/procedures/restore.ts';
import type { Group } from '../../group/group.ts';
import { addressMediaType } from '../../host/key-request.ts';
import { type ProblemLog, messageOf, type ServerSettings } from '../hosting/catalog/server-settings.ts';
import type { DisconnectOptions } from '../namespaces/account.ts';
import { disconnect } from '../namespaces/disconnect.ts';
import type { DeleteResult } from '../namespaces/delete-call.ts';
import type { FeedChange, ChangesOptions, FeedOptions } from '../backend/feed/feed-options.ts';
import { assembleServer, type ServerAssembly } from '../assembly/assemble-server.ts';
import type { Backend, OpenScope } from '../backend/backend.ts';
import type { BackendOpenOptions } from '../backend/open-options.ts';
import type { FlotillaServer } from '../flotilla-server.ts';
import { ExpiringWarnings } from '../assembly/expiring-warnings.ts';
import { HttpRouter } from './http/http-router.ts';
import { intercept } from './http/intercept.ts';
import { type Monitored, monitoringPages, renderMetrics, reportReadiness } from './http/monitoring.ts';
import { PeerRoutes } from './http/peer-routes.ts';
import { HttpPeerTransport, peerPath } from './http/peer-transport.ts';
import { processAddressOf } from './http/process-address.ts';
import { SocketDrain } from './http/socket-drain.ts';
import { targetOf, withHeaders } from './http/web-request.ts';
import { strippedPrefixProblem } from '../namespaces/http-options.ts';
import type { NamespaceRegistry } from '../namespaces/namespace-registry.ts';
import type { NamespaceStore } from '../namespaces/namespace-store.ts';
import { pathOfNamespace, routeOf, validateName } from '../namespaces/namespaces.ts';
import { nodePlatform } from './node-platform.ts';
import type {
  DeleteOptions,
  ServerGroupInfo,
  Operations,
  ServerRecoverOptions,
  RestoreOptions,
} from '../namespaces/operations.ts';
import { problemLog, type ServerLog } from '../namespaces/problem-log.ts';
import { idleMs, ProcessorLoad } from './processor-load.ts';
import type { ServerOptions } from '../server-options.ts';
import type { ServerUrl } from './server-url.ts';
import { type Authorize, PageAccess } from '../namespaces/page-access.ts';
import type { ServerReadiness } from '../hosting/groups/readiness.ts';

export interface NodeServerInit {
  readonly url: ServerUrl;
  /** Opens the store, after the other options have been checked. The store is closed with the server. */
  readonly openStore: () => Promise<NamespaceStore>;
  readonly settings: Omit<ServerSettings, 'logProblem'>;
  readonly authorize: Authorize | undefined;
  readonly onOpen?: ServerOptions['onOpen'];
  readonly machines?: ServerOptions['machines'];
  readonly signaling: Partial<Omit<SignalingServerOptions, 'authorize' | 'report'>>;
  readonly log: ServerLog;
  readonly logger?: ServerOptions['logger'];
}

const loadSampleMs = 1000;

const validateHttp = validator('an HTTP server, such as the result of `app.listen()`', (given) => {
  const http = given as Server;
  return typeof http.emit === 'function' && typeof http.address === 'function';
});

/**
 * The server runs until the first `close`, whose shutdown all later calls share. It can serve any number of HTTP
 * servers.
 *
 * Invariants:
 *
 * - Only the first HTTP server, attached or seen in a request, can determine the public URL and the address of this
 *   process.
 * - An HTTP server has at most one `SocketDrain`. Closing it ends only its own WebSockets, and hands the groups over
 *   only if no other drain is open.
 */
export class NodeServer implements FlotillaServer {
  readonly namespaces: NamespaceRegistry;
  readonly backend: Backend;
  readonly operations: Operations;
  /** Logs a warning for a minute, unless another about the same subject replaces it. */
  readonly warn: ProblemLog;
  readonly #logProblem: ProblemLog;
  readonly #url: ServerUrl;
  readonly #assembly: ServerAssembly<HttpRouter>;
  readonly #router: HttpRouter;
  /** Null unless the store is shared. */
  readonly #peerRoutes: PeerRoutes | null;
  readonly #monitored: Monitored;
  readonly #drains = new Map<Server, SocketDrain>();
  readonly #cleanups: (() => void)[] = [];
  /** The HTTP server whose address the other processes have, or get when it listens. */
  #published: Server | null = null;
  #mountProblem: string | null = null;
  #closing: Promise<void> | null = null;

  private constructor(
    init: NodeServerInit,
    assembly: ServerAssembly<HttpRouter>,
    clock: Clock,
    warnings: ExpiringWarnings,
  ) {
    const { namespaces, sockets, peerServer, sweep, adapter: router } = assembly;
    this.namespaces = namespaces;
    this.backend = assembly.backend;
    this.operations = assembly.operations;
    this.warn = warnings.warn;
    this.#url = init.url;
    this.#assembly = assembly;
    this.#router = router;
    this.#peerRoutes = peerServer && new PeerRoutes({ sockets, clock, peers: peerServer, router });
    const load = new ProcessorLoad();
    this.#logProblem = problemLog(init.log, '');
    this.onClose(clock.every(loadSampleMs, () => this.#logProblem('processor', load.sample(clock.now()))));
    this.onClose(() => warnings.close());
    const { forwarder, signaling } = router;
    this.#monitored = { namespaces, sweep, forwarder, load, signaling, isClosing: () => this.#closing !== null };
  }

  /** @throws RaftError INVALID_ARGUMENT, and any error of opening the store */
  static async open(init: NodeServerInit): Promise<NodeServer> {
    const { url, settings, authorize, onOpen, log, logger } = init;
    const { clock, files } = nodePlatform();
    const warnings = new ExpiringWarnings(clock, problemLog(log, ''));
    const { warn } = warnings;
    const report: SignalingServerOptions['report'] = (event) => {
      if (event.type === 'notice') warn('connections', event.text);
    };
    const signaling = orInvalid(() => completeOptions({ ...init.signaling, report }));
    const { allowedOrigins } = signaling;
    const access = orInvalid(() => new PageAccess({ clock, authorize, allowedOrigins, warn, withHeaders }));
    problemLog(log, '')('allowedOrigins', originsProblem(allowedOrigins));
    const transport = new HttpPeerTransport(() => url.provisionalHref);
    const assembly = await assembleServer({
      clock,
      files,
      settings,
      log,
      logger,
      warn,
      onOpen,
      machines: init.machines,
      transport,
      access,
      arrivals: new ArrivalQueue(clock, idleMs),
      store: await init.openStore(),
      scopes: new AsyncLocalStorage<OpenScope | undefined>(),
      url: () => url.provisionalHref,
      address: (name): string => server.address(name),
      createAdapter: (routing) => new HttpRouter({ ...routing, transport, signaling, url: () => url.href }),
    });
    const server = new NodeServer(init, assembly, clock, warnings);
    if (url.http !== null) server.#follow(url.http);
    return server;
  }

  open<State, Command, Result>(
    options: BackendOpenOptions<State, Command, Result>,
  ): Promise<Group<State, Command, Result>> {
    return this.backend.open(options);
  }

  address(name = ''): string {
    return `${this.#url.href}${pathOfNamespace(validateName(name, 'name'))}#${this.namespaces.key.publicKey}`;
  }

  changes<State, Command, Result>(
    options: ChangesOptions<State, Command, Result>,
  ): AsyncIterableIterator<FeedChange<Command, Result>> {
    return this.#assembly.feeds.changes(options);
  }

  disconnect(options: DisconnectOptions): Promise<void> {
    return disconnect(this.#assembly.owners, options);
  }

  removeFeed(options: FeedOptions): Promise<boolean> {
    return this.#assembly.feeds.remove(options);
  }

  attach(http: Server): void {
    this.#follow(validateHttp(http, 'http'));
    intercept(http, {
      hasRoute: (request) => this.#hasRoute(request),
      handleRequest: (request, response) => this.handleRequest(request, response),
      handleUpgrade: (request, _socket, head) => this.#upgradeOn(http, request, head),
    });
    this.#drainOf(http);
  }

  #drainOf(http: Server): SocketDrain {
    const drain =
      this.#drains.get(http) ??
      new SocketDrain(http, {
        handOver: () => this.#handOver(),
        dismiss: (socket) => this.#router.signaling.dismiss(socket),
      });
    this.#drains.set(http, drain);
    return drain;
  }

  /** Hands the groups over, unless pages can still connect through another HTTP server. */
  async #handOver(): Promise<void> {
    const isReachable = [...this.#drains.values()].some(({ isOpen }) => isOpen);
    if (!isReachable && this.#closing === null) await this.namespaces.handOver();
    // A shutdown needs the sockets for its own handover.
    await this.#closing;
  }

  #hasRoute(request: IncomingMessage): boolean {
    const path = this.#url.relative(pathOf(request));
    return path !== null && (path === peerPath || monitoringPages.has(path) || routeOf(path) !== null);
  }

  /** Takes the public URL and the address of this process from the first HTTP server, once that listens. */
  #follow(http: Server): void {
    const { cluster } = this.namespaces.store;
    this.#url.follow(http);
    if (cluster === undefined || this.#published !== null) return;
    this.#published = http;
    let address: string | null = null;
    const publish = (): void => {
      // The address stays the same while the server listens, even if the route to the database changes.
      address = http.listening ? (address ?? processAddressOf(http, this.#url.mountPath, cluster)) : null;
      this.namespaces.setAddress(address);
      if (address !== null || !http.listening) return;
      this.warn('address', 'other processes cannot reach this one, which listens on a Unix socket: set `address`');
    };
    if (this.#closing !== null) return;
    http.on('listening', publish);
    this.onClose(() => http.off('listening', publish));
    onCloseCall(http, () => {
      if (this.#closing === null) publish();
    });
    // Repeats the warning, and notices a call of `close` through a reference from before `attach`.
    this.onClose(cluster.onHeartbeat(publish));
    publish();
  }

  handleRequest(request: IncomingMessage, response: ServerResponse): boolean {
    const path = this.#relativePath(request);
    if (path === null || !this.request(path, request, response)) return false;
    const { socket } = request;
    const http = serverOf(request);
    // `http.close` ends only the connections that are idle at that moment, and waits for the others to time out.
    response.once('finish', () => {
      if (http !== undefined && this.#drains.get(http)?.isOpen === false) socket.end();
    });
    return true;
  }

  handleUpgrade(request: IncomingMessage, _socket: Duplex, head: Buffer): boolean {
    return this.#upgradeOn(serverOf(request), request, head);
  }

  /** @param http the server whose `close` ends the socket */
  #upgradeOn(http: Server | undefined, request: IncomingMessage, head: Buffer): boolean {
    const path = this.#relativePath(request);
    if (path === null || !this.upgrade(path, request, head)) return false;
    if (http !== undefined) this.#drainOf(http).addWebSocket(request.socket);
    return true;
  }

  #relativePath(request: IncomingMessage): string | null {
    const server = serverOf(request);
    if (server !== undefined) this.#follow(server);
    const path = this.#url.relative(pathOf(request));
    if (path === null) this.#warnIfStripped(request);
    return path;
  }

  /** Warns only once, because any client can cause it. */
  #warnIfStripped(request: IncomingMessage): void {
    const path = pathOf(request);
    if (!isWebSocket(request) && !(request.method === 'POST' && /\/(keep|join)$/.test(path))) return;
    this.#mountProblem ??= strippedPrefixProblem(this.#url.mountPath, path);
    this.#logProblem('mountPath', this.#mountProblem);
  }

  /** Like `handleRequest`, for a path that is relative to the server's URL. */
  request(path: string, request: IncomingMessage, response: ServerResponse): boolean {
    const page = monitoringPages.get(path);
    const route = routeOf(path);
    const peers = path === peerPath ? this.#peerRoutes : null;
    if (page !== undefined) this.answer(response, () => page(this.#monitored, response));
    else if (peers !== null) this.answer(response, () => peers.request(request, response));
    else if (route?.kind === 'keep' || route?.kind === 'join')
      this.answer(response, () => this.#router.request(route, request, response));
    else if (route?.kind === 'signaling' && asksForAddress(request))
      this.answer(response, () => this.#answerAddress(route.name, request, response));
    else return false;
    return true;
  }

  /** Tells a page with a relative `server` the key, if that page may connect. */
  #answerAddress(name: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const address = `${this.#url.provisionalHref}${pathOfNamespace(name)}#${this.namespaces.key.publicKey}`;
    return this.#router.address(name, address, request, response);
  }

  /** Like `handleUpgrade`, for a path that is relative to the server's URL. */
  upgrade(path: string, request: IncomingMessage, head: Buffer): boolean {
    if (path === peerPath && this.#peerRoutes !== null) {
      this.#peerRoutes.upgrade(request, head).catch(() => request.socket.destroy());
      return true;
    }
    const route = routeOf(path);
    if (route === null) return false;
    if (route.kind === 'keep' || route.kind === 'join') return this.#router.requestOverSocket(route, request, head);
    this.#router.upgrade(route, request, head);
    return true;
  }

  /** Runs a request handler. An error, such as a disk failure, aborts only this request and not the process. */
  answer(response: ServerResponse, handler: () => unknown): void {
    Promise.resolve()
      .then(handler)
      .catch((error: unknown) => {
        this.warn('requests', messageOf(error));
        response.destroy();
      });
  }

  groups(): Promise<readonly ServerGroupInfo[]> {
    return this.operations.groups();
  }

  readiness(): Promise<ServerReadiness> {
    return reportReadiness(this.#monitored);
  }

  metrics(): Promise<string> {
    return renderMetrics(this.#monitored);
  }

  delete(options: DeleteOptions): Promise<DeleteResult> {
    return this.operations.delete(options);
  }

  recover(options: ServerRecoverOptions): Promise<string> {
    return this.operations.recover(options);
  }

  restore(options: RestoreOptions): Promise<RestoreResult> {
    return this.operations.restore(options);
  }

  /** Registers a function that runs when the shutdown starts. */
  onClose(cleanup: () => void): void {
    this.#cleanups.push(cleanup);
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    for (const cleanup of this.#cleanups) cleanup();
    await this.#assembly.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

const asksForAddress = ({ method, headers }: IncomingMessage): boolean =>
  method === 'GET' && headers.accept === addressMediaType;

const serverOf = ({ socket }: IncomingMessage): Server | undefined => (socket as { readonly server?: Server }).server;

/** Returns the path of a request, without its query. */
export const pathOf = (request: IncomingMessage): string => targetOf(request).split('?', 1)[0] ?? '/';
