/**
 * The signaling server: introduces the peers of a topic to each other, so that they can connect over WebRTC. It
 * persists nothing and does not interpret the data that it relays. Every resource that a client can consume has a
 * limit.
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import { WebSocketServer } from 'ws';
import { ConnectionAdmission, networkOf, type Refusal } from './admission.ts';
import { closeWith, Connection } from './connection.ts';
import { completeOptions, type SignalingServerOptions } from './options.ts';
import { LocalTopics, type Topics } from './topics.ts';

/** The interval between checks for timeouts, in milliseconds. */
const checkMs = 250;
/** How long a client has to complete the WebSocket close handshake before its socket is destroyed, in milliseconds. */
const closeTimeout = 2000;
/**
 * The number of connections closed per check during shutdown. Pacing avoids a reconnect storm on the remaining servers.
 */
const closedPerCheck = 250;
const closing: Refusal = { code: 'draining', message: 'the server is closing' };

/** A running signaling server. Returned by `createSignalingServer`. */
export interface SignalingServer {
  /** The WebSocket URL that clients connect to, such as `ws://127.0.0.1:8787`. */
  readonly url: string;
  /** The server's current health and load. */
  readonly status: ServerStatus;
  /** Shuts down gracefully: refuses new clients, closes 1,000 connections per second, and resolves when none remain. */
  close(): Promise<void>;
}

/** The health and load of a signaling server. */
export interface ServerStatus {
  /** `draining` during shutdown; `unavailable` while the shared topic registry (Redis) is unreachable. */
  readonly health: 'ok' | 'draining' | 'unavailable';
  /** The number of open connections. */
  readonly connections: number;
  /** The number of topics that have at least one peer on this server. */
  readonly topics: number;
  /** The total number of bytes queued for sending to clients. */
  readonly bufferedBytes: number;
}

/** Thrown when a signaling server cannot start. */
export class SignalingServerError extends Error {
  override readonly name = 'SignalingServerError';
  /**
   * `CANNOT_LISTEN` if the address or port is unavailable. `INVALID_ARGUMENT` for any other cause, such as a bad option
   * or an unavailable `topics` registry.
   */
  readonly code: 'INVALID_ARGUMENT' | 'CANNOT_LISTEN';

  constructor(cause: unknown) {
    super(`the signaling server cannot start: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
    this.code = cause instanceof Error && 'syscall' in cause ? 'CANNOT_LISTEN' : 'INVALID_ARGUMENT';
  }
}

/**
 * Starts a WebRTC signaling server, and resolves once it is listening.
 * @throws SignalingServerError
 */
export async function createSignalingServer(given: Partial<SignalingServerOptions> = {}): Promise<SignalingServer> {
  try {
    const server = new RunningServer(completeOptions(given));
    await server.listen();
    return server;
  } catch (cause) {
    throw new SignalingServerError(cause);
  }
}

class RunningServer implements SignalingServer {
  readonly #options: SignalingServerOptions;
  readonly #http: Server;
  readonly #webSockets: WebSocketServer;
  readonly #topics: Topics;
  readonly #admission: ConnectionAdmission;
  readonly #connections = new Set<Connection>();
  /**
   * The sockets that have not completed the WebSocket upgrade or were refused, oldest first, each with its deadline.
   */
  readonly #pending = new Map<string, { readonly socket: Socket; readonly until: number }>();
  /** The cached eviction candidates, most idle last. Computed on demand, and reset to null at each periodic check. */
  #idle: { readonly connection: Connection; readonly idleness: number }[] | null = null;
  #checkedAt: number;
  #isCatchingUp = false;
  #stopChecking: () => void = () => undefined;
  #closing: Promise<void> | null = null;
  /** The connections that remain to be closed during shutdown. */
  #toClose: Connection[] = [];
  #whenEmpty: () => void = () => undefined;

  constructor(options: SignalingServerOptions) {
    this.#options = options;
    this.#http = options.http ?? createServer();
    this.#topics = options.topics ?? new LocalTopics();
    this.#admission = new ConnectionAdmission(options, (why, network) => this.#evictIdlest(why, network));
    this.#checkedAt = options.clock.now();
    const maxPayload = 2 * options.maxMessageBytes;
    const webSocketOptions = { noServer: true, clientTracking: false, maxPayload, maxFragments: 1024, closeTimeout };
    this.#webSockets = new WebSocketServer(webSocketOptions);
  }

  get url(): string {
    const { address, family, port } = this.#http.address() as AddressInfo;
    const scheme = this.#http instanceof TlsServer ? 'wss' : 'ws';
    return `${scheme}://${family === 'IPv6' ? `[${address}]` : address}:${port}`;
  }

  get status(): ServerStatus {
    return {
      health: this.#closing !== null ? 'draining' : this.#topics.isAvailable ? 'ok' : 'unavailable',
      connections: this.#connections.size,
      topics: this.#topics.size,
      bufferedBytes: [...this.#connections].reduce((sum, { bufferedBytes }) => sum + bufferedBytes, 0),
    };
  }

  async listen(): Promise<void> {
    const { host, port, clock, report } = this.#options;
    if (!this.#topics.isAvailable) throw new Error('the shared topic registry is unavailable');
    this.#http.on('connection', (socket: Socket) => this.#accept(socket));
    this.#http.on('upgrade', (request: IncomingMessage, _, head: Buffer) => void this.#handleUpgrade(request, head));
    if (this.#http.listenerCount('request') === 0) {
      this.#http.on('request', (request, response) => this.#handleRequest(request, response));
    }
    this.#http.listen({ host, port, backlog: 2048 });
    await once(this.#http, 'listening');
    // Accepting can fail, for example if too many files are open. Existing connections are not affected.
    this.#http.on('error', (error) => report({ type: 'notice', text: `cannot accept a connection: ${String(error)}` }));
    this.#stopChecking = clock.every(checkMs, () => this.#check());
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#toClose = [...this.#connections];
    this.#closeNextBatch();
    if (this.#connections.size > 0) await new Promise<void>((resolve) => (this.#whenEmpty = resolve));
    this.#stopChecking();
    const closed = new Promise((resolve) => this.#http.close(resolve));
    for (const key of this.#pending.keys()) this.#destroy(key);
    await closed;
    await this.#topics.close();
  }

  #closeNextBatch(): void {
    for (const connection of this.#toClose.splice(0, closedPerCheck)) connection.end(closing.code, closing.message);
  }

  #accept(socket: Socket): void {
    const { clock, handshakeMs, maxPending } = this.#options;
    const key = keyOf(socket);
    socket.on('error', () => undefined);
    socket.once('close', () => this.#pending.delete(key));
    this.#pending.set(key, { socket, until: clock.now() + handshakeMs });
    const [oldest] = this.#pending.keys();
    if (this.#pending.size > maxPending && oldest !== undefined) this.#destroy(oldest);
  }

  #destroy(key: string): void {
    this.#pending.get(key)?.socket.destroy();
    this.#pending.delete(key);
  }

  /**
   * Answers a plain HTTP request: `/healthz` with the server's health, for load balancers, and any other path with 426.
   */
  #handleRequest(request: IncomingMessage, response: ServerResponse): void {
    const { health } = this.status;
    const status = request.url !== '/healthz' ? 426 : health === 'ok' ? 200 : 503;
    response.writeHead(status, { connection: 'close', ...(status === 426 && { upgrade: 'websocket' }) });
    response.end(`${JSON.stringify({ status: health })}\n`);
  }

  /**
   * Handles a WebSocket upgrade request. A refused client is also upgraded and then closed with the reason, because
   * browsers do not expose the HTTP status of a failed upgrade.
   */
  async #handleUpgrade(request: IncomingMessage, head: Buffer): Promise<void> {
    const { addressOf, report } = this.#options;
    const { socket, headers } = request;
    socket.on('error', () => undefined);
    const address = addressOf(request);
    const network = networkOf(address);
    const admission = await this.#admission.admit(request, network);
    const refusal = this.#closing === null ? admission : closing;
    if (socket.destroyed) return;
    this.#webSockets.handleUpgrade(request, socket, head, (webSocket) => {
      // `ws` closes the connection itself after an error.
      webSocket.on('error', () => undefined);
      if (refusal === null) {
        this.#pending.delete(keyOf(socket));
        const connection = new Connection(webSocket, network, this.#topics, this.#options);
        this.#connections.add(connection);
        report({ type: 'opened', peer: connection.name, address, origin: headers.origin ?? null });
        webSocket.once('close', () => {
          this.#connections.delete(connection);
          if (this.#connections.size === 0) this.#whenEmpty();
        });
      } else {
        // The socket stays in `#pending`, so it is destroyed if the client does not complete the close handshake.
        report({ type: 'refused', code: refusal.code, peer: null, address });
        closeWith(webSocket, refusal.code, refusal.message);
      }
    });
  }

  /**
   * Enforces timeouts and buffer limits, and advances a shutdown. If the event loop was stalled, one check is skipped,
   * because clients may have responded in time with data that is still unread. Two checks in a row are never skipped.
   */
  #check(): void {
    const now = this.#options.clock.now();
    this.#isCatchingUp = !this.#isCatchingUp && now - this.#checkedAt >= 2 * checkMs;
    this.#checkedAt = now;
    if (this.#isCatchingUp) return;
    for (const [key, { until }] of this.#pending) if (now >= until) this.#destroy(key);
    for (const connection of this.#connections) connection.check(now);
    this.#idle = null;
    this.#evictSlowest();
    this.#closeNextBatch();
  }

  /**
   * Closes the most idle connection of `network` (null: of any network) to make room for a new client. Returns false if
   * none is idle, or if the chosen one is no longer idle. On a tie, the newer connection is closed, as it has waited
   * less time for peers. Idleness is ranked at most once per check interval, however many clients arrive.
   */
  #evictIdlest({ code, message }: Refusal, network: string | null): boolean {
    this.#idle ??= [...this.#connections]
      .map((connection) => ({ connection, idleness: connection.idleness }))
      .filter(({ idleness }) => idleness > 0)
      .sort((one, other) => one.idleness - other.idleness);
    const at = this.#idle.findLastIndex(({ connection }) => network === null || connection.address === network);
    const [idlest] = at === -1 ? [] : this.#idle.splice(at, 1);
    // A peer may have replied to the connection since the list was computed.
    if (idlest === undefined || idlest.connection.idleness === 0) return false;
    idlest.connection.end(code, `${message}; dropped this idle connection, which no peer replied to`);
    return true;
  }

  #evictSlowest(): void {
    const { maxBufferedTotalBytes } = this.#options;
    let excess = this.status.bufferedBytes - maxBufferedTotalBytes;
    if (excess <= 0) return;
    for (const connection of [...this.#connections].sort((a, b) => b.bufferedBytes - a.bufferedBytes)) {
      if (excess <= 0) return;
      excess -= connection.bufferedBytes;
      connection.end(
        'slow-reader',
        `the server's send buffers exceed ${maxBufferedTotalBytes} bytes; dropped this slow client`,
      );
    }
  }
}

/** Identifies a socket by its remote address and port, because under TLS one connection has two socket objects. */
function keyOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress ?? ''} ${remotePort ?? 0}`;
}
