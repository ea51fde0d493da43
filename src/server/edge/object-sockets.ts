/**
 * The WebSockets of an object: the signaling connections of pages and backends, which use the hibernation API, and the
 * separate link sockets of pages whose address has no key. Each keeps its namespace open, and is closed with it.
 */
import type { Refusal } from '../../../signaling-server/admission.ts';
import { closeWith, Connection } from '../../../signaling-server/connection.ts';
import type { SignalingServerOptions } from '../../../signaling-server/options.ts';
import { closeStatus } from '../../../signaling-server/protocol.ts';
import type { Clock } from '../../clock.ts';
import { fromPage, fromServer } from '../../features/server-client/hibernation-messages.ts';
import { acceptBackend } from '../backend/local-socket.ts';
import type { PageSockets } from '../namespaces/hibernation/hibernation.ts';
import type { NamespaceServer } from '../namespaces/namespace-server.ts';
import { refusedSocket, SignalingSocket, tooLarge } from './signaling-socket.ts';
import { type PageAttachment, setSuspended, suspendedPage } from './suspended-page.ts';
import { autoResponse, closeSocket, type ObjectContext, socketPair, type WorkerSocket } from './workers-runtime.ts';

/** The interval between checks for timeouts, in milliseconds. */
const checkMs = 1000;
/** The maximum size of a WebSocket message on a link. Links send encrypted chunks of 16 KiB. */
const maxLinkMessageBytes = 64 * 1024;

/**
 * The runtime's sockets outlive this instance. The signaling socket of a page is in one of three states:
 *
 * - Connected: it has a `Connection` and one hold on the namespace, and counts toward the limits on connections.
 * - Suspended: it has neither, and its `PageAttachment` is stored with the runtime's socket. Any instance can resume
 *   it, without checking the limits.
 * - Orphaned: it was connected in an earlier instance. Its next message closes it, so that the page reconnects.
 *
 * The sockets of backends and of links are never suspended.
 */
export class ObjectSockets implements PageSockets<WebSocket> {
  readonly #context: ObjectContext;
  readonly #clock: Clock;
  readonly #options: SignalingServerOptions;
  /** The signaling sockets that this instance of the object has accepted. */
  readonly #sockets = new Map<WebSocket, SignalingSocket>();
  readonly #pages = new Set<Connection>();
  /** The sockets of the connected pages, each with what it retains while the object hibernates. */
  readonly #attachments = new Map<WebSocket, PageAttachment>();
  /** Stops the checks, which run only while a page is connected. */
  #stopChecking = (): void => undefined;

  constructor(context: ObjectContext, clock: Clock, options: SignalingServerOptions) {
    this.#context = context;
    this.#clock = clock;
    this.#options = options;
  }

  /** Accepts the signaling connection of an authorized page, and returns the client's end. */
  acceptPage(server: NamespaceServer, page: PageAttachment): WorkerSocket {
    const refusal = this.#makeRoom(page.network);
    if (refusal !== null) return refusedSocket(refusal);
    const { client, server: own } = this.#accept('page');
    this.#connectPage(server, own, page);
    return client;
  }

  #connectPage(server: NamespaceServer, own: WebSocket, page: PageAttachment): void {
    const socket = this.#adapt(own, 2 * this.#options.maxMessageBytes);
    this.#attachments.set(own, page);
    const release = server.hold(() => socket.terminate());
    server.activate();
    const topics = server.core.deps.connections.topicsFor(page.authorization);
    const connection = new Connection(socket.asServerSocket, page.network, topics, this.#options);
    if (this.#pages.size === 0) this.#stopChecking = this.#clock.every(checkMs, () => this.#check());
    this.#pages.add(connection);
    socket.once('close', () => {
      this.#pages.delete(connection);
      this.#attachments.delete(own);
      if (this.#pages.size === 0) this.#stopChecking();
      release();
    });
  }

  connected(): readonly WebSocket[] {
    return [...this.#attachments.keys()];
  }

  suspended(): readonly WebSocket[] {
    return this.#context.getWebSockets('page').filter((socket) => this.isSuspended(socket));
  }

  isSuspended(socket: WebSocket): boolean {
    return this.#sockets.get(socket)?.isOpen !== true && suspendedPage(socket) !== null;
  }

  send(socket: WebSocket, text: string): void {
    try {
      socket.send(text);
    } catch {
      this.closed(socket);
    }
  }

  suspend(socket: WebSocket): void {
    const known = this.#sockets.get(socket);
    if (known?.isOpen !== true) return;
    this.#context.setWebSocketAutoResponse(autoResponse(fromPage.ping, fromServer.pong));
    setSuspended(socket, this.#attachments.get(socket) ?? null);
    known.detach();
  }

  resume(socket: WebSocket, server: NamespaceServer): void {
    const page = suspendedPage(socket);
    setSuspended(socket, null);
    if (page === null) return;
    const authorization = { ...page.authorization, isResumed: true };
    this.#connectPage(server, socket, { ...page, authorization });
  }

  refuse(socket: WebSocket): void {
    closeSocket(socket, closeStatus.draining, 'draining: this server cannot open its data at the moment');
  }

  acceptBackend(server: NamespaceServer): WorkerSocket {
    const { client, server: own } = this.#accept('backend');
    acceptBackend(server, this.#adapt(own).asServerSocket, this.#clock, false);
    return client;
  }

  /**
   * Accepts the WebSocket of a link. Returns null unless the namespace is open and has issued the ticket.
   * @param mayContinue called for each message; false closes the link
   */
  acceptLink(server: NamespaceServer | null, ticket: string, mayContinue?: () => boolean): WorkerSocket | null {
    if (server?.core.acceptor.isExpected(ticket) !== true) return null;
    const { client, server: socket } = socketPair();
    socket.binaryType = 'arraybuffer';
    socket.accept();
    // The link's own keep-alive closes this socket if its page is gone, and no event may follow that.
    const close = (status?: number): void => {
      closeSocket(socket, status);
      release();
    };
    const release = server.hold(close);
    for (const type of ['close', 'error']) socket.addEventListener(type, () => close());
    socket.addEventListener('message', ({ data }: MessageEvent<string | ArrayBuffer>) => {
      if ((typeof data === 'string' ? data.length : data.byteLength) > maxLinkMessageBytes) close(tooLarge);
      else if (mayContinue?.() === false) close();
    });
    server.core.acceptor.accept(ticket, {
      binaryType: 'arraybuffer',
      get readyState() {
        return socket.readyState;
      },
      send: (message) => socket.send(message),
      addEventListener: socket.addEventListener.bind(socket),
      close,
    });
    return client;
  }

  /** Returns the IP address or IPv6 network of a connected or suspended page. */
  networkOf(socket: WebSocket): string | undefined {
    return (this.#attachments.get(socket) ?? suspendedPage(socket))?.network;
  }

  /** Closes a page's socket in any state, and tells the page why. */
  end(socket: WebSocket, { code, message }: Refusal): void {
    closeWith((this.#sockets.get(socket) ?? new SignalingSocket(socket)).asServerSocket, code, message);
  }

  /** Handles `webSocketMessage`. */
  receive(socket: WebSocket, message: string | ArrayBuffer): void {
    const known = this.#sockets.get(socket);
    // The state of the connection was lost with an earlier instance of the object, so the client must reconnect.
    if (known === undefined) closeSocket(socket, closeStatus.draining, 'draining: the server has restarted');
    else known.receive(message);
  }

  /** Handles `webSocketClose` and `webSocketError`. */
  closed(socket: WebSocket): void {
    const known = this.#sockets.get(socket);
    if (known === undefined) closeSocket(socket);
    else known.close();
  }

  #accept(tag: 'page' | 'backend'): ReturnType<typeof socketPair> {
    const pair = socketPair();
    this.#context.acceptWebSocket(pair.server, [tag]);
    return pair;
  }

  #adapt(own: WebSocket, maxBytes?: number): SignalingSocket {
    const socket = new SignalingSocket(own, maxBytes);
    this.#sockets.set(own, socket);
    socket.once('close', () => this.#sockets.delete(own));
    return socket;
  }

  /** Returns null if a page may connect. At a limit, it evicts the most idle connection, or returns the refusal. */
  #makeRoom(network: string): Refusal | null {
    const { maxConnections, maxConnectionsPerAddress } = this.#options;
    const all = [...this.#pages];
    const ofNetwork = all.filter(({ address }) => address === network);
    if (ofNetwork.length >= maxConnectionsPerAddress) {
      const message = `the limit of ${maxConnectionsPerAddress} connections per IP address is reached`;
      return this.#evictIdlest(ofNetwork, { code: 'address-full', message });
    }
    const message = `the limit of ${maxConnections} connections per namespace is reached`;
    return all.length < maxConnections ? null : this.#evictIdlest(all, { code: 'server-full', message });
  }

  #evictIdlest(connections: readonly Connection[], full: Refusal): Refusal | null {
    const idlest = connections.reduce((one, other) => (other.idleness >= one.idleness ? other : one));
    if (idlest.idleness === 0) return full;
    idlest.end(full.code, `${full.message}; dropped this idle connection, which no peer replied to`);
    return null;
  }

  #check(): void {
    const now = this.#options.clock.now();
    for (const connection of this.#pages) connection.check(now);
  }
}
