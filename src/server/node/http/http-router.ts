/** Passes Node's HTTP requests and WebSocket upgrades to the server's routers, and owns the accepted sockets. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { type ChooseTopics, SignalingEndpoint } from '../../../../signaling-server/endpoint.ts';
import type { SignalingServerOptions } from '../../../../signaling-server/options.ts';
import type { Topics } from '../../../../signaling-server/topics.ts';
import { requestIn } from '../../../features/server-client/socket-request.ts';
import type { ServerRouting, SocketAdapter } from '../../assembly/assemble-server.ts';
import type { SocketPair } from '../../backend/local-socket.ts';
import type { Target } from '../../cluster/peer-client.ts';
import type { SignalingRequest } from '../../cluster/peer-messages.ts';
import type { PageAuthorization } from '../../hosting/connections/page-connections.ts';
import type { Attempt } from '../../namespaces/attempt.ts';
import type { NamespaceServer } from '../../namespaces/namespace-server.ts';
import type { RequestRoute, Route } from '../../namespaces/namespaces.ts';
import { SocketHold } from '../../namespaces/socket-hold.ts';
import { LinkSockets } from './link-sockets.ts';
import type { HttpPeerTransport } from './peer-transport.ts';
import { respondOverSocket } from './request-sockets.ts';
import { SocketForwarder } from './socket-forwarder.ts';
import { refuseUpgrade, sendResponse, webRequestOf } from './web-request.ts';

export interface HttpRouterInit extends ServerRouting {
  readonly transport: HttpPeerTransport;
  readonly signaling: SignalingServerOptions;
  readonly url: () => string;
}

/** How long connections get to close gracefully. */
const closeLinksMs = 2500;

const refusalStatus: Partial<Record<string, number>> = { unauthorized: 401, unavailable: 503 };

export class HttpRouter implements SocketAdapter {
  readonly forwarder: SocketForwarder;
  readonly signaling: SignalingEndpoint;
  readonly #init: HttpRouterInit;
  readonly #links = new LinkSockets();
  /** The sockets of all signaling connections and links. */
  readonly #sockets = new Set<Duplex>();
  /** The IP addresses of the pages that other processes have forwarded. */
  readonly #forwardedFor = new WeakMap<IncomingMessage, string>();

  constructor(init: HttpRouterInit) {
    this.#init = init;
    this.forwarder = new SocketForwarder(init.owners, init.transport);
    this.signaling = new SignalingEndpoint({
      ...init.signaling,
      addressOf: (incoming) => this.#forwardedFor.get(incoming) ?? init.signaling.addressOf(incoming),
    });
  }

  /** Answers a page's HTTP request. */
  async request(route: RequestRoute, incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const request = webRequestOf(incoming, this.#init.url());
    await sendResponse(await this.#init.pages.answer(route, request, incoming), response);
  }

  /** Answers with the address of a namespace, if `authorize` accepts the request. */
  async address(name: string, address: string, incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const readRequest = (): Request => webRequestOf(incoming, this.#init.url());
    const result = await this.#init.pages.authorize({ name, origin: incoming.headers.origin, readRequest, incoming });
    const headers = { 'content-type': 'text/plain', 'cache-control': 'no-store', vary: 'accept' };
    if (result.kind === 'connected') response.writeHead(200, headers).end(address);
    else response.writeHead(refusalStatus[result.refusal.code] ?? 403, headers).end(result.refusal.message);
  }

  /** Answers a request that a page has sent as a WebSocket handshake. Returns false if the handshake has none. */
  requestOverSocket(route: RequestRoute, incoming: IncomingMessage, head: Buffer): boolean {
    let request: Request | null = null;
    try {
      request = requestIn(webRequestOf(incoming, this.#init.url()));
    } catch {
      // The handshake has a target or a header that `Request` refuses.
    }
    if (request === null) return false;
    incoming.socket.on('error', () => undefined);
    this.#init.pages
      .answer(route, request, incoming)
      .then((response) => respondOverSocket(response, incoming, head))
      .catch(() => incoming.socket.destroy());
    return true;
  }

  upgrade(route: Route, incoming: IncomingMessage, head: Buffer): void {
    const { socket } = incoming;
    if (route.kind !== 'link') {
      void this.#upgradeSignaling(incoming, head, () => this.#topicsFor(route.name, incoming, head));
      return;
    }
    const { name, ticket } = route;
    socket.on('error', () => undefined);
    const routing = this.#init.sockets.link(name, ticket, {
      accept: (server) => this.acceptLink(server, ticket, incoming, head),
      forward: (target, request) => this.forwarder.page(target, request, incoming, head),
    });
    routing.then(
      (isRouted) => (isRouted ? undefined : refuseUpgrade(socket)),
      () => socket.destroy(),
    );
  }

  /** Accepts the WebSocket of a link whose ticket `server` has issued. */
  acceptLink(server: NamespaceServer, ticket: string, incoming: IncomingMessage, head: Buffer): void {
    this.#hold(server, incoming.socket);
    this.#links.upgrade(incoming, head, (webSocket) => server.core.acceptor.accept(ticket, webSocket));
  }

  /** Accepts a signaling connection that another process has authorized. */
  acceptForwarded(
    server: NamespaceServer,
    page: SignalingRequest,
    incoming: IncomingMessage,
    head: Buffer,
  ): Promise<void> {
    if (incoming.socket.destroyed) return Promise.resolve();
    this.#forwardedFor.set(incoming, page.address);
    const topics = this.#acceptPage(server, incoming.socket, page.authorization);
    return this.#upgradeSignaling(incoming, head, () => Promise.resolve(topics));
  }

  #acceptPage(server: NamespaceServer, socket: Duplex, authorization: PageAuthorization): Topics {
    const hold = this.#hold(server, socket);
    const topics = server.core.deps.connections.topicsFor(authorization);
    return this.#init.namespaces.hibernating?.adopt(server, topics, { authorization, hold }) ?? topics;
  }

  #upgradeSignaling(incoming: IncomingMessage, head: Buffer, chooseTopics: ChooseTopics): Promise<void> {
    this.signaling.track(incoming.socket);
    return this.signaling.upgrade(incoming, head, chooseTopics).catch(() => void incoming.socket.destroy());
  }

  async #topicsFor(name: string, incoming: IncomingMessage, head: Buffer): ReturnType<ChooseTopics> {
    const { pages, sockets, signaling, url } = this.#init;
    const address = signaling.addressOf(incoming);
    const readRequest = (): Request => webRequestOf(incoming, url());
    const handshake = { name, origin: incoming.headers.origin, readRequest, incoming };
    const result = await pages.connect(handshake, (authorization) =>
      sockets.signaling(
        name,
        { address, authorization },
        {
          accept: (server) => this.#acceptPage(server, incoming.socket, authorization),
          forward: (target, request) => this.forwarder.page(target, request, incoming, head),
        },
      ),
    );
    return result.kind === 'refused' ? result.refusal : result.value;
  }

  forwardBackend(target: Target, pair: SocketPair): Promise<Attempt<null>> {
    return this.forwarder.backend(target, pair);
  }

  /** Keeps a namespace open while a socket is, and destroys the socket if the namespace closes. */
  #hold(server: NamespaceServer, socket: Duplex): SocketHold {
    const hold = new SocketHold(() => socket.destroy());
    if (socket.destroyed) return hold;
    hold.take(server);
    this.#sockets.add(socket);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      hold.release();
    });
    return hold;
  }

  /** Closes all connections, forcibly if they do not close in time. */
  async close(): Promise<void> {
    const cut = setTimeout(() => this.#sockets.forEach((socket) => socket.destroy()), closeLinksMs);
    await this.signaling.close();
    await Promise.all([...this.#sockets].map((socket) => new Promise((closed) => socket.once('close', closed))));
    clearTimeout(cut);
    this.#init.transport.close();
  }
}
