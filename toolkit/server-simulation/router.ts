/** Routes the simulated sockets and requests of one process to the owners of their names, like `src/server/http`. */
import type { WebSocket } from 'ws';
import { closeWith, Connection } from '../../signaling-server/connection.ts';
import { defaultSignalingServerOptions } from '../../signaling-server/options.ts';
import type { ServerRouting, SocketAdapter } from '../../src/server/assembly/assemble-server.ts';
import { acceptBackend, type SocketPair } from '../../src/server/backend/local-socket.ts';
import type { Attempt } from '../../src/server/names/attempt.ts';
import type { Target } from '../../src/server/cluster/peer-client.ts';
import type { SocketRequest } from '../../src/server/cluster/peer-messages.ts';
import type { NamedServer } from '../../src/server/names/named-server.ts';
import { routeOf } from '../../src/server/names/names.ts';
import { type PageResponse, refusal } from '../../src/server/names/page-requests.ts';
import { type Authorize, VisitorAccess } from '../../src/server/names/visitor-access.ts';
import type { PeerNetwork } from './cluster/peer-network.ts';
import { HibernatingSockets } from './hibernating-sockets.ts';
import type { Report } from './report.ts';
import type { SimProcess, SimRequest } from './world/scheduler.ts';
import type { SimSocket, TakeSocket } from './world/web-socket.ts';

export interface AccountHooks {
  readonly authorize: Authorize;
  /** Reports a successful `POST /join` to the model. */
  readonly signedIn: (user: string, askedAt: number) => void;
}

export interface SimRouterInit extends ServerRouting {
  readonly process: SimProcess;
  readonly peers: PeerNetwork;
  readonly report: Report;
  readonly accounts: AccountHooks | undefined;
}

/** Completes the handshake of a WebSocket. Null refuses it. */
type Upgrade = (take: TakeSocket | null) => void;

const done = { kind: 'done', value: null } as const;

export class SimRouter implements SocketAdapter {
  readonly #init: SimRouterInit;
  readonly #access: VisitorAccess;
  readonly #connections = new Set<Connection>();
  readonly #hibernating = new Map<string, HibernatingSockets>();

  constructor(init: SimRouterInit) {
    const { process, accounts } = init;
    this.#init = init;
    this.#access = new VisitorAccess({ clock: process, authorize: accounts?.authorize, allowedOrigins: null });
    process.every(1000, () => {
      for (const connection of this.#connections) connection.check(process.now());
    });
  }

  /** Accepts a page's WebSocket at the owner of its name, as `HttpRouter.upgrade` does. */
  accept({ pathname }: URL, upgrade: Upgrade): void {
    const { owners, report } = this.#init;
    const route = routeOf(pathname);
    if (route?.kind === 'signaling') {
      const local = (server: NamedServer): Attempt<null> => {
        const sockets = this.#hibernating.get(route.name);
        upgrade((socket) => (sockets ? sockets.accept(server, socket) : this.#connect(server, socket)));
        return done;
      };
      const remote = (target: Target): Promise<Attempt<null>> =>
        this.#forwardPage(target, { kind: 'signaling', address: '' }, upgrade);
      owners.deliver(route.name, { local, remote, isRepeatable: true }).catch((error: unknown) => {
        report.tell(`the server refuses a connection: ${String(error)}`);
        upgrade((socket) => closeWith(socket as unknown as WebSocket, 'draining', 'the name is unavailable'));
      });
      return;
    }
    if (route?.kind !== 'link') {
      upgrade(null);
      return;
    }
    const { name, ticket } = route;
    const server = owners.find(name);
    if (server !== null || this.#init.peerServer === null) {
      acceptLink(server, ticket, upgrade);
      return;
    }
    owners
      .forward(name, (target) => this.#forwardPage(target, { kind: 'link', ticket }, upgrade))
      .then(
        ({ kind }) => (kind === 'done' ? undefined : upgrade(null)),
        () => upgrade(null),
      );
  }

  /** Opens a socket to the owner of a name, which ends with the owner's lease. */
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
  async answerPeer(sealed: string, body: Uint8Array): Promise<Uint8Array | null> {
    const head = (await this.#init.peerServer?.verify(sealed)) ?? null;
    if (head?.kind === 'call') this.#init.report.count('call forwarded');
    return head && ((await this.#init.peerServer?.answer(head, body)) ?? null);
  }

  /** See `PeerRoutes.upgrade`. */
  async acceptPeer(sealed: string, upgrade: Upgrade): Promise<void> {
    const { names, process } = this.#init;
    const head = (await this.#init.peerServer?.verify(sealed)) ?? null;
    if (head === null || head.kind === 'hello' || head.kind === 'call') upgrade(null);
    else if (head.kind === 'link') acceptLink(names.find(head.name), head.ticket, upgrade);
    else {
      const accept = (server: NamedServer): void =>
        upgrade((socket) => {
          if (head.kind === 'signaling') this.#connect(server, socket);
          else acceptBackend(server, socket as unknown as WebSocket, process, false);
        });
      await names.use(head.name, accept, { isOwnerUnreachable: head.isOwnerUnreachable }).catch(() => upgrade(null));
    }
  }

  /** Lets a name that has been opened hibernate after `afterMs`. */
  watchName(server: NamedServer, afterMs: number): void {
    const { name } = server;
    const init = { ...this.#init, name, afterMs };
    const sockets =
      this.#hibernating.get(name) ?? new HibernatingSockets({ ...init, connect: this.#connect.bind(this) });
    this.#hibernating.set(name, sockets);
    sockets.hibernation.opened(server);
  }

  #connect(server: NamedServer, socket: SimSocket): void {
    const { topics } = server.core;
    const connection = new Connection(socket as unknown as WebSocket, '', topics, defaultSignalingServerOptions);
    hold(server, socket);
    this.#connections.add(connection);
    socket.once('close', () => this.#connections.delete(connection));
  }

  /** Answers a page's HTTP request. */
  async request({ url, headers, body }: SimRequest): Promise<PageResponse> {
    const route = routeOf(url.pathname);
    if (route?.kind !== 'keep' && route?.kind !== 'join') return { status: 404 };
    const askedAt = this.#init.process.trueNow;
    const visitor = await this.#access.identify(() => new Request(url, { headers }), route.name);
    if (visitor === null) return refusal(401, 'token', 'the token is wrong');
    const response = await this.#init.owners.call(route.name, route.kind, { visitor, body }).catch((error: unknown) => {
      this.#init.report.tell(`the server fails a request: ${String(error)}`);
      return refusal(503, 'unavailable', 'this server cannot open its data at the moment');
    });
    if (response.status === 200 && visitor.account) this.#init.accounts?.signedIn(visitor.account.user, askedAt);
    return response;
  }

  close(): void {
    for (const connection of this.#connections) connection.end('draining', 'the server is closing');
  }
}

function acceptLink(server: NamedServer | null, ticket: string, upgrade: Upgrade): void {
  if (server?.core.acceptor.isExpected(ticket) !== true) {
    upgrade(null);
    return;
  }
  upgrade((socket) => {
    hold(server, socket);
    server.core.acceptor.accept(ticket, socket);
  });
}

function hold(server: NamedServer, socket: SimSocket): void {
  socket.once(
    'close',
    server.hold(() => socket.terminate()),
  );
  server.activate();
}
