/**
 * The signaling server: introduces the peers of a topic to each other, so that they can connect over WebRTC. It
 * persists nothing and does not interpret the data that it relays. Every resource that a client can consume has a
 * limit.
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import { SignalingEndpoint } from './endpoint.ts';
import { chooseUpgrades, hostToListenOn, isWebSocket, onCloseCall } from './http-hooks.ts';
import { isLoopback, missingIceServers } from './ice-servers.ts';
import { completeOptions, type SignalingServerOptions } from './options.ts';
import { originsProblem } from './origins.ts';
import { LocalTopics, type Topics } from './topics.ts';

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

/** Returns the WebSocket URL of a listening server, such as `ws://127.0.0.1:8787`. */
export function listeningUrl(http: Pick<Server, 'address'>): string {
  const { address, family, port } = http.address() as AddressInfo;
  const scheme = http instanceof TlsServer ? 'wss' : 'ws';
  return `${scheme}://${family === 'IPv6' ? `[${address}]` : address}:${port}`;
}

/** Starts to listen. Later errors, such as too many open files, affect no existing connection and are only reported. */
export async function listen(http: Server, { host, port, report }: SignalingServerOptions): Promise<void> {
  http.listen({ host: hostToListenOn(host), port, backlog: 2048 });
  await once(http, 'listening');
  http.on('error', (error) => report({ type: 'notice', text: `cannot accept a connection: ${String(error)}` }));
}

class RunningServer implements SignalingServer {
  readonly #options: SignalingServerOptions;
  readonly #http: Server;
  readonly #topics: Topics;
  readonly #endpoint: SignalingEndpoint;
  #closing: Promise<void> | null = null;

  constructor(options: SignalingServerOptions) {
    this.#options = options;
    this.#http = options.http ?? createServer();
    this.#topics = options.topics ?? new LocalTopics();
    if (!this.#topics.isAvailable) throw new Error('the shared topic registry is unavailable');
    const text = originsProblem(options.allowedOrigins);
    if (text !== null) options.report({ type: 'notice', text });
    if (options.iceServers === null && !isLoopback(options.host)) {
      options.report({ type: 'notice', text: missingIceServers('iceServers') });
    }
    this.#endpoint = new SignalingEndpoint(options);
  }

  get url(): string {
    return listeningUrl(this.#http);
  }

  get status(): ServerStatus {
    const { isClosing, connections, bufferedBytes } = this.#endpoint;
    const health = isClosing ? 'draining' : this.#topics.isAvailable ? 'ok' : 'unavailable';
    return { health, connections, topics: this.#topics.size, bufferedBytes };
  }

  async listen(): Promise<void> {
    const endpoint = this.#endpoint;
    this.#http.on('connection', (socket: Socket) => endpoint.track(socket));
    chooseUpgrades(this.#http, isWebSocket);
    this.#http.on('upgrade', (request: IncomingMessage, _, head: Buffer) => {
      void endpoint.upgrade(request, head, () => Promise.resolve(this.#topics));
    });
    if (this.#http.listenerCount('request') === 0) {
      this.#http.on('request', (request, response) => this.#handleRequest(request, response));
    }
    try {
      await listen(this.#http, this.#options);
    } catch (error) {
      await endpoint.close();
      throw error;
    }
    onCloseCall(this.#http, () => void endpoint.close());
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    await this.#endpoint.close();
    const closed = new Promise((resolve) => this.#http.close(resolve));
    this.#http.closeAllConnections();
    await closed;
    await this.#topics.close();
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
}
