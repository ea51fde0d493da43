/** Passes the simulated sockets and requests of one process to the server's routers, as `HttpRouter` does in Node. */
import type { WebSocket } from 'ws';
import { closeWith, Connection } from '../../signaling-server/connection.ts';
import { defaultSignalingServerOptions } from '../../signaling-server/options.ts';
import { bufferSource } from '../../src/identity/crypto.ts';
import type { ServerRouting, SocketAdapter } from '../../src/server/assembly/assemble-server.ts';
import { acceptBackend, type SocketPair } from '../../src/server/backend/local-socket.ts';
import type { Attempt } from '../../src/server/namespaces/attempt.ts';
import type { Target } from '../../src/server/cluster/peer-client.ts';
import type { SocketRequest } from '../../src/server/cluster/peer-messages.ts';
import type { PageAuthorization } from '../../src/server/hosting/connections/page-connections.ts';
import type { NamespaceServer } from '../../src/server/namespaces/namespace-server.ts';
import { routeOf } from '../../src/server/namespaces/namespaces.ts';
import type { PageResponse } from '../../src/server/namespaces/page-requests.ts';
import type { Authorize } from '../../src/server/namespaces/page-access.ts';
import { SocketHold } from '../../src/server/namespaces/socket-hold.ts';
import type { PeerNetwork } from './cluster/peer-network.ts';
import { HibernatingSockets } from './hibernating-sockets.ts';
import type { LinkWatch } from './link-watch.ts';
import type { Report } from './report.ts';
import type { SimProcess, SimRequest } from '../../toolkit/world/scheduler.ts';
import type { SimSocket, TakeSocket } from './world/web-socket.ts';

export interface AccountHooks {
  readonly authorize: Authorize;
  readonly links: LinkWatch;
  /** Reports a successful `POST /join` to the model. */
  readonly succeeded: (request: Request, askedAt: number) => void;
}

export interface SimRouterInit extends ServerRouting {
  readonly process: SimProcess;
  readonly peers: PeerNetwork;
  readonly report: Report;
  readonly accounts: AccountHooks | undefined;
}

/** The arguments with which a page has opened a WebSocket. */
export interface SimHandshake {
  readonly url: URL;
  readonly protocols: readonly string[];
}

/** Completes the handshake of a WebSocket. Null refuses it. */
type Upgrade = (take: TakeSocket | null) => void;

export class SimRouter implements SocketAdapter {
  readonly #init: SimRouterInit;
  readonly #connections = new Set<Connection>();
  readonly #hibernating = new Map<string, HibernatingSockets>();

  constructor(init: SimRouterInit) {
    const { process } = init;
    this.#init = init;
    process.every(1000, () => {
      for (const connection of this.#connections) connection.check(process.now());
    });
  }

  /** Accepts a page's WebSocket at the owner of its namespace, as `HttpRouter.upgrade` does. */
  async accept({ url, protocols }: SimHandshake, upgrade: Upgrade): Promise<void> {
    const { pages, sockets, report } = this.#init;
    const route = routeOf(url.pathname);
    const forward = (target: Target, request: SocketRequest): Promise<Attempt<null>> =>
      this.#forwardPage(target, request, upgrade);
    if (route?.kind === 'link') {
      const accept = (server: NamespaceServer): void => upgrade((socket) => acceptLink(server, route.ticket, socket));
      if (!(await sockets.link(route.name, route.ticket, { accept, forward }))) upgrade(null);
      return;
    }
    if (route?.kind !== 'signaling') {
      upgrade(null);
      return;
    }
    const { name } = route;
    const readRequest = (): Request => new Request(url, { headers: { 'sec-websocket-protocol': protocols.join() } });
    const result = await pages.connect({ name, origin: undefined, readRequest }, (authorization) => {
      const accept = (server: NamespaceServer): void =>
        upgrade((socket) => this.#acceptPage(server, socket, authorization));
      return sockets.signaling(name, { address: '', authorization }, { accept, forward });
    });
    if (result.kind === 'connected') return;
    const { code, message } = result.refusal;
    report.tell(`the server refuses a connection: ${message}`);
    upgrade((socket) => closeWith(socket as unknown as WebSocket, code, message));
  }

  #acceptPage(server: NamespaceServer, socket: SimSocket, authorization: PageAuthorization): void {
    const hibernating = this.#hibernating.get(server.name);
    if (hibernating === undefined) this.#connect(server, socket, authorization);
    else hibernating.accept(server, socket, authorization);
  }

  /** Opens a socket to the owner of a namespace, which ends with the owner's lease. */
  #forward(target: Target, request: SocketRequest, take: TakeSocket): Promise<Attempt<null>> {
    const { owners, peers, report } = this.#init;
    return owners.peers.connect(target, request, (to) =>
      peers.dial(to, (socket) => {
        report.count(`${request.kind} socket forwarded`);
        socket.once(
          'close',
          owners.watch(target.process, () => socket.terminate()),
        );
        take(socket);
      }),
    );
  }

  /** See `SocketForwarder.page`. */
  #forwardPage(target: Target, request: SocketRequest, upgrade: Upgrade): Promise<Attempt<null>> {
    return this.#forward(target, request, (owner) => {
      upgrade((page) => {
        page.spliceTo(owner);
        owner.spliceTo(page);
      });
      // The page has given up meanwhile.
      if (owner.onmessage === null) owner.terminate();
    });
  }

  /** See `SocketForwarder.backend`. */
  forwardBackend(target: Target, pair: SocketPair): Promise<Attempt<null>> {
    return this.#forward(target, { kind: 'backend' }, (socket) => {
      socket.onmessage = ({ data }) => pair.send(data as string | Uint8Array);
      socket.once('close', () => pair.terminate());
      pair.on('message', (data: Buffer, isBinary: boolean) => socket.send(isBinary ? data : data.toString()));
      pair.once('close', () => socket.close());
      if (pair.readyState !== pair.OPEN) socket.terminate();
    });
  }

  /** See `PeerRoutes.request`. */
  async answerPeer(encrypted: string, body: Uint8Array): Promise<Uint8Array | null> {
    const head = (await this.#init.peerServer?.verify(encrypted)) ?? null;
    if (head?.kind === 'call') this.#init.report.count('call forwarded');
    return head && ((await this.#init.peerServer?.answer(head, body)) ?? null);
  }

  /** See `PeerRoutes.upgrade`. */
  async acceptPeer(encrypted: string, upgrade: Upgrade): Promise<void> {
    const { sockets, peerServer, process } = this.#init;
    const head = (await peerServer?.verify(encrypted)) ?? null;
    const refused = await sockets.fromPeer(head, (server, request) =>
      upgrade((socket) => {
        if (request.kind === 'link') acceptLink(server, request.ticket, socket);
        else if (request.kind === 'signaling') this.#connect(server, socket, request.authorization);
        else acceptBackend(server, socket as unknown as WebSocket, process, false);
      }),
    );
    if (refused !== null) upgrade(null);
  }

  /** Lets a namespace that has been opened hibernate after `afterMs`. */
  watchName(server: NamespaceServer, afterMs: number): void {
    const { name } = server;
    const init = { ...this.#init, name, afterMs };
    const sockets =
      this.#hibernating.get(name) ?? new HibernatingSockets({ ...init, connect: this.#connect.bind(this) });
    this.#hibernating.set(name, sockets);
    sockets.hibernation.opened(server);
  }

  #connect(server: NamespaceServer, socket: SimSocket, authorization: PageAuthorization): void {
    const topics = server.core.deps.connections.topicsFor(authorization);
    const { namespaces } = this.#init;
    const own = new SocketHold(() => socket.terminate());
    const adopted = namespaces.hibernating?.adopt(server, topics, { authorization, hold: own }) ?? topics;
    const connection = new Connection(socket as unknown as WebSocket, '', adopted, defaultSignalingServerOptions);
    hold(server, socket, own);
    this.#connections.add(connection);
    const links = this.#init.accounts?.links;
    links?.connected(connection.name, authorization.account);
    const { name: firstName } = connection;
    socket.on('message', () => {
      links?.renamed(firstName, connection.name);
      links?.watch(namespaces.find(server.name) ?? server);
    });
    socket.once('close', () => this.#connections.delete(connection));
  }

  /** Answers a page's HTTP request. */
  async request({ url, headers, body }: SimRequest): Promise<PageResponse> {
    const route = routeOf(url.pathname);
    if (route?.kind !== 'keep' && route?.kind !== 'join') return { status: 404 };
    const { pages, process, accounts } = this.#init;
    const askedAt = process.trueNow;
    const request = new Request(url, { method: 'POST', headers, body: bufferSource(body) });
    request.headers.set('content-length', String(body.length));
    const response = await pages.answer(route, request);
    const { status } = response;
    if (status === 200) accounts?.succeeded(request, askedAt);
    return response.body === null ? { status } : { status, json: (await response.json()) as object };
  }

  close(): void {
    for (const connection of this.#connections) connection.end('draining', 'the server is closing');
  }
}

function acceptLink(server: NamespaceServer, ticket: string, socket: SimSocket): void {
  hold(server, socket);
  server.core.acceptor.accept(ticket, socket);
}

function hold(server: NamespaceServer, socket: SimSocket, own = new SocketHold(() => socket.terminate())): void {
  socket.once('close', () => own.release());
  own.take(server);
}
