/** Routes the HTTP requests and WebSocket upgrades of a server in Node to the owners of its names. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { unauthorized } from '../../../../signaling-server/admission.ts';
import { type ChooseTopics, SignalingEndpoint } from '../../../../signaling-server/endpoint.ts';
import type { SignalingServerOptions } from '../../../../signaling-server/options.ts';
import type { Topics } from '../../../../signaling-server/topics.ts';
import { RaftError } from '../../../errors.ts';
import { requestIn } from '../../../features/server-client/socket-request.ts';
import { type Advise, messageOf } from '../../hosting/server-settings.ts';
import type { ServerRouting, SocketAdapter } from '../../assembly/assemble-server.ts';
import type { SocketPair } from '../../backend/local-socket.ts';
import type { Target } from '../../cluster/peer-client.ts';
import type { Attempt } from '../../names/attempt.ts';
import type { NamedServer } from '../../names/named-server.ts';
import type { Route } from '../../names/names.ts';
import { handlePageRequest, type PageResponse, refusal } from '../../names/page-requests.ts';
import type { VisitorAccess } from '../../names/visitor-access.ts';
import { LinkSockets } from './link-sockets.ts';
import type { HttpPeerTransport } from './peer-transport.ts';
import { respondOverSocket } from './request-sockets.ts';
import { SocketForwarder } from './socket-forwarder.ts';
import { refuseUpgrade, sendResponse, webRequestOf } from './web-request.ts';

export interface HttpRouterInit extends ServerRouting {
  readonly transport: HttpPeerTransport;
  readonly access: VisitorAccess;
  readonly signaling: SignalingServerOptions;
  readonly url: () => string;
  readonly advise: Advise;
}

/** How long connections get to close gracefully. */
const closeLinksMs = 2500;
const unavailableMessage = 'this server cannot open its data at the moment';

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
  async request(route: Route, incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    await sendResponse(await this.#answer(route, webRequestOf(incoming, this.#init.url()), incoming), response);
  }

  /** Answers a request that a page has sent as a WebSocket handshake. Returns false if the handshake has none. */
  requestOverSocket(route: Route, incoming: IncomingMessage, head: Buffer): boolean {
    let request: Request | null = null;
    try {
      request = requestIn(webRequestOf(incoming, this.#init.url()));
    } catch {
      // The handshake has a target or a header that `Request` refuses.
    }
    if (request === null) return false;
    incoming.socket.on('error', () => undefined);
    this.#answer(route, request, incoming)
      .then((response) => respondOverSocket(response, incoming, head))
      .catch(() => incoming.socket.destroy());
    return true;
  }

  #answer({ name, kind }: Route, given: Request, incoming: IncomingMessage): Promise<Response> {
    const { owners, access } = this.#init;
    const unavailable = (error: unknown): PageResponse => {
      this.#report(name, error);
      return refusal(503, 'unavailable', unavailableMessage);
    };
    return handlePageRequest(given, {
      ...{ access, name, incoming },
      async deliver(request) {
        // A visitor without an account opens an ordinary room, which needs no claim of the name yet.
        if (kind === 'join' && !request.visitor.account) return { status: 204 };
        return owners.call(name, kind === 'join' ? kind : 'keep', request).catch(unavailable);
      },
    });
  }

  upgrade(route: Route, incoming: IncomingMessage, head: Buffer): void {
    const { socket } = incoming;
    const { owners } = this.#init;
    if (route.kind !== 'link') {
      void this.#upgradeSignaling(incoming, head, () => this.#topicsFor(route.name, incoming, head));
      return;
    }
    // A ticket was issued over an authorized connection, so it needs no authorization and claims no name.
    const { name, ticket } = route;
    const server = owners.find(name);
    if (server !== null) {
      this.acceptLink(server, ticket, incoming, head);
      return;
    }
    socket.on('error', () => undefined);
    owners
      .forward(name, (target) => this.forwarder.page(target, { kind: 'link', ticket }, incoming, head))
      .then(
        ({ kind }) => (kind === 'done' ? undefined : refuseUpgrade(socket)),
        () => refuseUpgrade(socket),
      );
  }

  /** Accepts the WebSocket of a link, if this process owns the name and has issued the ticket. */
  acceptLink(server: NamedServer | null, ticket: string, incoming: IncomingMessage, head: Buffer): void {
    if (server?.core.acceptor.isExpected(ticket) !== true) {
      refuseUpgrade(incoming.socket);
      return;
    }
    this.#hold(server, incoming.socket);
    this.#links.upgrade(incoming, head, (webSocket) => server.core.acceptor.accept(ticket, webSocket));
  }

  /** Accepts a signaling connection that another process has authorized, from a page with this IP address. */
  acceptForwarded(server: NamedServer, address: string, incoming: IncomingMessage, head: Buffer): Promise<void> {
    if (incoming.socket.destroyed) return Promise.resolve();
    this.#forwardedFor.set(incoming, address);
    this.#hold(server, incoming.socket);
    return this.#upgradeSignaling(incoming, head, () => Promise.resolve(server.core.topics));
  }

  #upgradeSignaling(incoming: IncomingMessage, head: Buffer, chooseTopics: ChooseTopics): Promise<void> {
    this.signaling.track(incoming.socket);
    return this.signaling.upgrade(incoming, head, chooseTopics).catch(() => void incoming.socket.destroy());
  }

  async #topicsFor(name: string, incoming: IncomingMessage, head: Buffer): ReturnType<ChooseTopics> {
    const { owners, access, signaling, url } = this.#init;
    const address = signaling.addressOf(incoming);
    if ((await access.identify(() => webRequestOf(incoming, url()), name, incoming)) === null) return unauthorized;
    try {
      return await owners.deliver<Topics | null>(name, {
        isRepeatable: true,
        local: (server) => {
          this.#hold(server, incoming.socket);
          return { kind: 'done', value: server.core.topics };
        },
        remote: (target) => this.forwarder.page(target, { kind: 'signaling', address }, incoming, head),
      });
    } catch (error) {
      this.#report(name, error);
      return { code: 'draining', message: isClosed(error) ? 'the server is closing' : unavailableMessage };
    }
  }

  forwardBackend(target: Target, pair: SocketPair): Promise<Attempt<null>> {
    return this.forwarder.backend(target, pair);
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
    this.#init.transport.close();
  }
}

const isClosed = (error: unknown): boolean => error instanceof RaftError && error.code === 'CLOSED';
