/** Assembles a server in Node from its names, its HTTP routes and its monitoring pages. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Server } from 'node:net';
import type { Duplex } from 'node:stream';
import { completeOptions, type SignalingServerOptions } from '../../../signaling-server/options.ts';
import { after, type Clock } from '../../clock.ts';
import { orInvalid, validator } from '../../arguments.ts';
import type { RestoreResult } from '../hosting/backup/restore.ts';
import type { ServerFiles } from '../hosting/backup/server-files.ts';
import type { Group } from '../../group/group.ts';
import { type Advise, messageOf, type ServerSettings } from '../hosting/server-settings.ts';
import type { DeleteResult } from '../names/delete-call.ts';
import { ChangeFeeds } from '../backend/feed/change-feeds.ts';
import type { Change, ChangesOptions, FeedOptions } from '../backend/feed/feed-options.ts';
import { Backend, type OpenScope } from '../backend/backend.ts';
import { connectLocally, connectToOwner } from '../backend/local-socket.ts';
import type { BackendOpenOptions } from '../backend/open-options.ts';
import { OwnerRouter } from '../cluster/owner-router.ts';
import { PeerServer } from '../cluster/peer-server.ts';
import type { FlotillaServer } from '../flotilla-server.ts';
import { HttpRouter } from './http/http-router.ts';
import { intercept } from './http/intercept.ts';
import { type Monitored, monitoringPages } from './http/monitoring.ts';
import { PeerRoutes } from './http/peer-routes.ts';
import { HttpPeerTransport, peerPath } from './http/peer-transport.ts';
import { processAddressOf } from './http/process-address.ts';
import { SocketForwarder } from './http/socket-forwarder.ts';
import { targetOf, withHeaders } from './http/web-request.ts';
import { NameRegistry } from '../names/name-registry.ts';
import type { NameStore } from '../names/name-store.ts';
import { NameSweep } from '../names/name-sweep.ts';
import { pathOfName, routeOf, validateName } from '../names/names.ts';
import { nodePlatform } from './node-platform.ts';
import {
  type DeleteOptions,
  type ListedGroup,
  Operations,
  type RecoverOptions,
  type RestoreOptions,
} from '../names/operations.ts';
import { problemLog, type ServerLog } from '../names/problem-log.ts';
import { ProcessorLoad } from './processor-load.ts';
import type { ServerOptions } from '../server-options.ts';
import type { ServerUrl } from './server-url.ts';
import { type Authorize, VisitorAccess } from '../names/visitor-access.ts';

export interface NodeServerInit {
  readonly url: ServerUrl;
  /** Opens the store, after the other options have been checked. The store is closed with the server. */
  readonly openStore: () => Promise<NameStore>;
  readonly settings: Omit<ServerSettings, 'advise'>;
  readonly authorize: Authorize | undefined;
  readonly onOpen?: ServerOptions['onOpen'];
  readonly signaling: Partial<Omit<SignalingServerOptions, 'authorize' | 'report'>>;
  readonly log: ServerLog;
  readonly logger?: ServerOptions['logger'];
}

const loadSampleMs = 1000;
/** A warning about connections or requests is logged as resolved after this long without another one. */
const settledMs = 60_000;
/** How long the backend's replica of a group stays open without handles, unless `closeAfterMs` is shorter. */
const lingerMs = 10_000;

const validateHttp = validator('an HTTP server, such as the result of `app.listen()`', (given) => {
  const http = given as Server;
  return typeof http.emit === 'function' && typeof http.address === 'function';
});

export class NodeServer implements FlotillaServer {
  readonly names: NameRegistry;
  readonly backend: Backend;
  readonly operations: Operations;
  /** Logs a warning for `settledMs`, unless another about the same subject replaces it. */
  readonly warn: Advise;
  readonly #url: ServerUrl;
  readonly #feeds: ChangeFeeds;
  readonly #owners: OwnerRouter;
  readonly #transport: HttpPeerTransport;
  readonly #router: HttpRouter;
  /** Null unless the store is shared. */
  readonly #peerRoutes: PeerRoutes | null;
  readonly #monitored: Monitored;
  readonly #timers = new Map<string, () => void>();
  readonly #cleanups: (() => void)[] = [];
  /** The HTTP server whose address the other processes have, or get when it listens. */
  #published: Server | null = null;
  #closing: Promise<void> | null = null;

  private constructor(
    init: NodeServerInit,
    names: NameRegistry,
    access: VisitorAccess,
    clock: Clock,
    files: ServerFiles,
  ) {
    const advise = problemLog(init.log, '');
    this.names = names;
    const transport = (this.#transport = new HttpPeerTransport(() => init.url.provisionalHref));
    const owners = (this.#owners = new OwnerRouter({ names, clock, transport, warn: (...of) => this.warn(...of) }));
    const forwarder = new SocketForwarder(owners, transport);
    this.backend = new Backend({
      clock,
      owner: owners,
      connect: (name, isPassive) =>
        isPassive
          ? connectLocally(names, clock, name, true)
          : connectToOwner(owners, clock, name, (target, pair) => forwarder.backend(target, pair)),
      address: (name) => this.address(name),
      scopes: new AsyncLocalStorage<OpenScope | undefined>(),
      lingerMs: Math.min(lingerMs, init.settings.closeAfterMs),
    });
    this.#url = init.url;
    this.#feeds = new ChangeFeeds({ names: owners, clock, backend: this.backend });
    this.warn = (subject, problem) => {
      if (this.#closing !== null) return;
      advise(subject, problem);
      this.#timers.get(subject)?.();
      const settle = (): void => advise(subject, null);
      this.#timers.set(subject, after(clock, settledMs, settle));
    };
    const signaling = completeOptions({
      ...init.signaling,
      report: (event) => (event.type === 'notice' ? this.warn('connections', event.text) : undefined),
    });
    const router = new HttpRouter({
      owners,
      forwarder,
      access,
      signaling,
      url: () => init.url.href,
      advise: this.warn,
    });
    const peers = names.store.cluster && new PeerServer(names, clock, names.store.cluster.process);
    this.#router = router;
    this.#peerRoutes = peers === undefined ? null : new PeerRoutes({ names, clock, peers, router });
    const load = new ProcessorLoad();
    const sample = (): void => advise('processor', load.sample(clock.now()));
    this.#timers.set('processor', clock.every(loadSampleMs, sample));
    const shared = { clock, files, store: names.store, owners, settings: init.settings };
    const sweep = new NameSweep({ ...shared, advise });
    this.onClose(() => sweep.stop());
    this.operations = new Operations(shared, () => sweep.recount());
    this.#monitored = {
      names,
      sweep,
      forwarder,
      load,
      signaling: this.#router.signaling,
      isClosing: () => this.#closing !== null,
    };
  }

  /** @throws RaftError INVALID_ARGUMENT, and any error of opening the store */
  static async open(init: NodeServerInit): Promise<NodeServer> {
    const { url, settings, authorize, onOpen, log, logger } = init;
    const { clock, files } = nodePlatform();
    const { allowedOrigins } = orInvalid(() => completeOptions(init.signaling));
    const warn: Advise = (subject, problem) => server.warn(subject, problem);
    const access = orInvalid(() => new VisitorAccess({ clock, authorize, allowedOrigins, warn, withHeaders }));
    const store = await init.openStore();
    const names = await NameRegistry.open({
      ...{ clock, files, store, settings, log, logger },
      url: () => url.provisionalHref,
      onOpen:
        onOpen && ((name, signal): unknown => server.backend.runInScope({ name, signal }, () => onOpen(name, signal))),
    });
    const server = new NodeServer(init, names, access, clock, files);
    if (url.http !== null) server.#follow(url.http);
    // Resume in a later task, when the caller has the server that `onOpen` refers to.
    if (onOpen !== undefined) clock.later(() => void names.resume());
    return server;
  }

  open<State, Command, Result>(
    options: BackendOpenOptions<State, Command, Result>,
  ): Promise<Group<State, Command, Result>> {
    return this.backend.open(options);
  }

  address(name = ''): string {
    return `${this.#url.href}${pathOfName(validateName(name, 'name'))}#${this.names.key.publicKey}`;
  }

  changes<State, Command, Result>(
    options: ChangesOptions<State, Command, Result>,
  ): AsyncIterableIterator<Change<Command, Result>> {
    return this.#feeds.changes(options);
  }

  removeFeed(options: FeedOptions): Promise<boolean> {
    return this.#feeds.remove(options);
  }

  attach(http: Server): void {
    this.#follow(validateHttp(http, 'http'));
    intercept(http, this);
  }

  /** Takes the public URL and the address of this process from the first HTTP server, once that listens. */
  #follow(http: Server): void {
    const { cluster } = this.names.store;
    this.#url.follow(http);
    if (cluster === undefined || this.#published !== null) return;
    this.#published = http;
    let address: string | null = null;
    const publish = (): void => {
      // The address stays the same while the server listens, even if the route to the database changes.
      address = http.listening ? (address ?? processAddressOf(http, this.#url.prefix, cluster)) : null;
      this.names.setAddress(address);
      if (address !== null || !http.listening) return;
      this.warn('address', 'other processes cannot reach this one, which listens on a Unix socket: set `address`');
    };
    if (this.#closing !== null) return;
    http.on('listening', publish);
    this.onClose(() => http.off('listening', publish));
    // No event reports that a server has stopped listening. It emits `close` only after its last connection.
    this.onClose(cluster.onHeartbeat(publish));
    publish();
  }

  handleRequest(request: IncomingMessage, response: ServerResponse): boolean {
    const path = this.#relativePath(request);
    return path !== null && this.request(path, request, response);
  }

  handleUpgrade(request: IncomingMessage, _socket: Duplex, head: Buffer): boolean {
    const path = this.#relativePath(request);
    return path !== null && this.upgrade(path, request, head);
  }

  #relativePath(request: IncomingMessage): string | null {
    const { server } = request.socket as { readonly server?: Server };
    if (server !== undefined) this.#follow(server);
    return this.#url.relative(pathOf(request));
  }

  /** Like `handleRequest`, for a path that is relative to the server's URL. */
  request(path: string, request: IncomingMessage, response: ServerResponse): boolean {
    const [page, route] = [monitoringPages.get(path), routeOf(path)];
    const peers = path === peerPath ? this.#peerRoutes : null;
    if (page !== undefined) this.answer(response, () => page(this.#monitored, response));
    else if (peers !== null) this.answer(response, () => peers.request(request, response));
    else if (route?.kind === 'keep' || route?.kind === 'join')
      this.answer(response, () => this.#router.request(route, request, response));
    else return false;
    return true;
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

  groups(): Promise<readonly ListedGroup[]> {
    return this.operations.groups();
  }

  delete(options: DeleteOptions): Promise<DeleteResult> {
    return this.operations.delete(options);
  }

  recover(options: RecoverOptions): Promise<string> {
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
    for (const stop of [...this.#timers.values(), ...this.#cleanups]) stop();
    this.#feeds.close();
    // Leadership must be transferred before the connections close.
    const closingGroups = this.names.closeGroups();
    this.backend.close();
    this.#owners.close();
    await closingGroups;
    await this.#router.close();
    this.#transport.close();
    await this.names.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Returns the path of a request, without its query. */
export const pathOf = (request: IncomingMessage): string => targetOf(request).split('?', 1)[0] ?? '/';
