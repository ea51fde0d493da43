/** Routes the HTTP requests and WebSocket upgrades of a server in Node to its names. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { type Refusal, unauthorized } from '../../../signaling-server/admission.ts';
import { SignalingEndpoint } from '../../../signaling-server/endpoint.ts';
import type { SignalingServerOptions } from '../../../signaling-server/options.ts';
import type { Topics } from '../../../signaling-server/topics.ts';
import { RaftError } from '../../errors.ts';
import { type Advise, messageOf } from '../../node/serve/server-settings.ts';
import type { NameRegistry } from '../name-registry.ts';
import type { NamedServer } from '../named-server.ts';
import type { Route } from '../names.ts';
import { handlePageRequest, type PageResponse, refusal } from '../page-requests.ts';
import type { VisitorAccess } from '../visitor-access.ts';
import { LinkSockets } from './link-sockets.ts';
import { sendResponse, webRequestOf } from './web-request.ts';

export interface HttpRouterInit {
  readonly names: NameRegistry;
  readonly access: VisitorAccess;
  readonly signaling: SignalingServerOptions;
  readonly url: () => string;
  readonly advise: Advise;
}

/** How long connections get to close gracefully. */
const closeLinksMs = 2500;
const unavailableMessage = 'this server cannot open its data at the moment';

/** Refuses a WebSocket upgrade with an HTTP status. */
export function refuseUpgrade(socket: Duplex, status = '404 Not Found'): void {
  socket.on('error', () => undefined);
  socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`, () => socket.destroy());
}

export class HttpRouter {
  readonly signaling: SignalingEndpoint;
  readonly #init: HttpRouterInit;
  readonly #links = new LinkSockets();
  /** The sockets of all signaling connections and links. */
  readonly #sockets = new Set<Duplex>();

  constructor(init: HttpRouterInit) {
    this.#init = init;
    this.signaling = new SignalingEndpoint(init.signaling);
  }

  /** Answers a page's HTTP request. */
  async request({ name, kind }: Route, incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { names, access, url } = this.#init;
    const unavailable = (error: unknown): PageResponse => {
      this.#report(name, error);
      return refusal(503, 'unavailable', unavailableMessage);
    };
    const answer = await handlePageRequest(webRequestOf(incoming, url()), {
      ...{ access, name, incoming },
      async deliver(request) {
        // A visitor without an account opens an ordinary room, which needs no claim of the name yet.
        if (kind === 'join' && !request.visitor.account) return { status: 204 };
        return names.call(name, kind === 'join' ? kind : 'keep', request).catch(unavailable);
      },
    });
    await sendResponse(answer, response);
  }

  upgrade(route: Route, incoming: IncomingMessage, head: Buffer): void {
    const { socket } = incoming;
    if (route.kind !== 'link') {
      this.signaling.track(socket);
      this.signaling.upgrade(incoming, head, () => this.#topicsFor(route.name, incoming)).catch(() => socket.destroy());
      return;
    }
    // A ticket was issued over an authorized connection, so it needs no authorization and claims no name.
    const server = this.#init.names.find(route.name);
    if (server?.core.acceptor.isExpected(route.ticket) !== true) {
      refuseUpgrade(socket);
      return;
    }
    this.#hold(server, socket);
    this.#links.upgrade(incoming, head, (webSocket) => server.core.acceptor.accept(route.ticket, webSocket));
  }

  async #topicsFor(name: string, incoming: IncomingMessage): Promise<Topics | Refusal> {
    const { names, access, url } = this.#init;
    if ((await access.identify(() => webRequestOf(incoming, url()), name, incoming)) === null) return unauthorized;
    try {
      return await names.use(name, (server) => {
        this.#hold(server, incoming.socket);
        return server.core.topics;
      });
    } catch (error) {
      this.#report(name, error);
      return { code: 'draining', message: isClosed(error) ? 'the server is closing' : unavailableMessage };
    }
  }

  /** Keeps a name open while a socket is, and destroys the socket if the name closes. */
  #hold(server: NamedServer, socket: Duplex): void {
    if (socket.destroyed) return;
    const release = server.hold(() => socket.destroy());
    server.activate();
    this.#sockets.add(socket);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      release();
    });
  }

  #report(name: string, error: unknown): void {
    if (!isClosed(error)) this.#init.advise('requests', `the name "${name}" failed a request: ${messageOf(error)}`);
  }

  /** Closes all connections, forcibly if they do not close in time. */
  async close(): Promise<void> {
    const cut = setTimeout(() => this.#sockets.forEach((socket) => socket.destroy()), closeLinksMs);
    await this.signaling.close();
    await Promise.all([...this.#sockets].map((socket) => new Promise((closed) => socket.once('close', closed))));
    clearTimeout(cut);
  }
}

const isClosed = (error: unknown): boolean => error instanceof RaftError && error.code === 'CLOSED';
