/**
 * Ends Flotilla's WebSockets on an HTTP server when the application closes that server, which would otherwise wait for
 * them for ever. Requests in progress finish first, because they may write to a group whose quorum includes a page.
 */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Server, Socket } from 'node:net';
import { onCloseCall } from '../../../../signaling-server/http-hooks.ts';

export interface SocketOwner {
  /** Prepares the groups for the loss of the sockets. */
  handOver(): Promise<void>;
  dismiss(socket: Socket): void;
}

/**
 * The HTTP server is in one of three states, and returns to `open` whenever it listens again:
 *
 * - `open`: requests and WebSockets are only tracked.
 * - `awaits-requests`: `close` has been called, and a response is unfinished. The WebSockets still work.
 * - `closed`: the groups are handed over, and then the WebSockets are dismissed, even if that has failed. A new
 *   WebSocket is destroyed at once.
 */
export class SocketDrain {
  readonly #owner: SocketOwner;
  readonly #webSockets = new Set<Socket>();
  /** The last response of each connection that has an unfinished one. */
  readonly #responses = new Map<Socket, ServerResponse>();
  readonly #watched = new WeakSet<Socket>();
  #state: 'open' | 'awaits-requests' | 'closed' = 'open';

  constructor(http: Server, owner: SocketOwner) {
    this.#owner = owner;
    // Not a listener, because socket.io replaces those, and does not pass every request on.
    const emit = (http as EventEmitter).emit.bind(http);
    http.emit = (event: string | symbol, ...args: unknown[]): boolean => {
      if (event === 'request') this.#addRequest(...(args as [IncomingMessage, ServerResponse]));
      if (event === 'listening') this.#state = 'open';
      return emit(event, ...args);
    };
    onCloseCall(http, () => {
      if (this.#state === 'open') this.#state = 'awaits-requests';
      this.#drainIfIdle();
    });
  }

  /** False from the call of `close` until the server listens again. */
  get isOpen(): boolean {
    return this.#state === 'open';
  }

  addWebSocket(socket: Socket): void {
    // A connection that was accepted earlier can still ask for an upgrade.
    if (this.#state === 'closed') socket.destroy();
    if (socket.destroyed) return;
    this.#webSockets.add(socket);
    socket.once('close', () => this.#webSockets.delete(socket));
  }

  #addRequest({ socket }: IncomingMessage, response: ServerResponse): void {
    this.#responses.set(socket, response);
    response.once('close', () => {
      if (this.#responses.get(socket) === response) this.#finish(socket);
    });
    // A pipelined response that is still queued has no event when its connection closes.
    if (!this.#watched.has(socket)) socket.once('close', this.#finish.bind(this, socket));
    this.#watched.add(socket);
  }

  #finish(socket: Socket): void {
    this.#responses.delete(socket);
    this.#drainIfIdle();
  }

  #drainIfIdle(): void {
    if (this.#state !== 'awaits-requests' || this.#responses.size > 0) return;
    this.#state = 'closed';
    const sockets = [...this.#webSockets];
    const dismiss = (): void => sockets.forEach((socket) => this.#owner.dismiss(socket));
    this.#owner.handOver().then(dismiss, dismiss);
  }
}
