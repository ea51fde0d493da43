/** Routes simulated sockets and requests to the names of one server process, as `HttpRouter` does in Node. */
import type { WebSocket } from 'ws';
import { closeWith, Connection } from '../../signaling-server/connection.ts';
import { defaultSignalingServerOptions } from '../../signaling-server/options.ts';
import type { NameRegistry } from '../../src/server/name-registry.ts';
import type { NamedServer } from '../../src/server/named-server.ts';
import { routeOf } from '../../src/server/names.ts';
import { type PageResponse, refusal } from '../../src/server/page-requests.ts';
import { type Authorize, VisitorAccess } from '../../src/server/visitor-access.ts';
import type { Report } from './report.ts';
import type { SimProcess, SimRequest } from './world/scheduler.ts';
import type { SimSocket, TakeSocket } from './world/web-socket.ts';

export interface AccountHooks {
  readonly authorize: Authorize;
  /** Reports a successful `POST /join` to the model. */
  readonly signedIn: (user: string, askedAt: number) => void;
}

export class SimRouter {
  readonly #names: NameRegistry;
  readonly #report: Report;
  readonly #process: SimProcess;
  readonly #access: VisitorAccess;
  readonly #accounts: AccountHooks | undefined;
  readonly #connections = new Set<Connection>();

  constructor(process: SimProcess, names: NameRegistry, report: Report, accounts: AccountHooks | undefined) {
    this.#process = process;
    this.#accounts = accounts;
    this.#access = new VisitorAccess({ clock: process, authorize: accounts?.authorize, allowedOrigins: null });
    this.#names = names;
    this.#report = report;
    process.every(1000, () => {
      for (const connection of this.#connections) connection.check(process.now());
    });
  }

  /** Accepts a WebSocket by calling `upgrade`, after its name has been claimed. Null refuses it. */
  accept({ pathname }: URL, upgrade: (take: TakeSocket | null) => void): void {
    const route = routeOf(pathname);
    if (route?.kind === 'signaling') {
      const connect = (server: NamedServer): void => upgrade((socket) => this.#connect(server, socket));
      this.#names.use(route.name, connect).catch((error: unknown) => {
        this.#report.tell(`the server refuses a connection: ${String(error)}`);
        upgrade((socket) => closeWith(socket as unknown as WebSocket, 'draining', 'the name is unavailable'));
      });
      return;
    }
    const server = route && this.#names.find(route.name);
    if (route?.kind !== 'link' || server?.core.acceptor.isExpected(route.ticket) !== true) {
      upgrade(null);
      return;
    }
    upgrade((socket) => {
      hold(server, socket);
      server.core.acceptor.accept(route.ticket, socket);
    });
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
    const askedAt = this.#process.trueNow;
    const visitor = await this.#access.identify(() => new Request(url, { headers }), route.name);
    if (visitor === null) return refusal(401, 'token', 'the token is wrong');
    const response = await this.#names.call(route.name, route.kind, { visitor, body }).catch((error: unknown) => {
      this.#report.tell(`the server fails a request: ${String(error)}`);
      return refusal(503, 'unavailable', 'this server cannot open its data at the moment');
    });
    if (response.status === 200 && visitor.account) this.#accounts?.signedIn(visitor.account.user, askedAt);
    return response;
  }

  close(): void {
    for (const connection of this.#connections) connection.end('draining', 'the server is closing');
  }
}

function hold(server: NamedServer, socket: SimSocket): void {
  socket.once(
    'close',
    server.hold(() => socket.terminate()),
  );
  server.activate();
}
