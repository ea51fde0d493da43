/**
 * Routes the single HTTP port of `flotilla serve`. WebSocket upgrades on `/link/` go to the server's member, and other
 * upgrades to the signaling server. HTTP requests go to `answer` first. The signaling server is told only of the
 * sockets that it should upgrade, because it would close any others.
 */
import { EventEmitter } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { ListenOptions } from 'node:net';
import { type WebSocket, WebSocketServer } from 'ws';
import { maxLinkBufferBytes } from '../../../signaling-server/connection.ts';

export interface PortDeps {
  readonly http: Server;
  /**
   * The path of the public URL, which is stripped from requests if a proxy passes it through. Empty if there is none.
   */
  readonly prefix: string;
  /** Returns whether a link WebSocket with this ticket is expected. */
  readonly isExpected: (ticket: string) => boolean;
  readonly accept: (ticket: string, socket: WebSocket) => void;
  /** Responds to an HTTP request. Returns false to leave the request to the signaling server. */
  readonly answer: (path: string, request: IncomingMessage, response: ServerResponse) => boolean;
}

/** The maximum size of a WebSocket message on a link. Links send encrypted chunks of 16 KiB. */
const maxLinkMessageBytes = 64 * 1024;
/** The timeout for receiving a request's headers. `requestMs` is that for the whole request. */
const headMs = 10_000;
const requestMs = 30_000;

export class Port {
  readonly #http: Server;
  readonly #links = new WebSocketServer({ noServer: true, maxPayload: maxLinkMessageBytes });
  /** The stand-in HTTP server that is passed to the signaling server. */
  readonly signaling: Server;

  constructor({ http, prefix, isExpected, accept, answer }: PortDeps) {
    this.#http = http;
    const signaling = new SignalingHttpAdapter(http);
    this.signaling = signaling as unknown as Server;
    http.headersTimeout = headMs;
    http.requestTimeout = requestMs;
    /** Strips `prefix` from `request.url`, also for the signaling server, and returns the path without its query. */
    const pathOf = (request: IncomingMessage): string => {
      const { url = '/' } = request;
      if (url.startsWith(`${prefix}/`)) request.url = url.slice(prefix.length);
      return request.url?.split('?', 1)[0] ?? '/';
    };
    http.on('request', (request, response) => {
      if (!answer(pathOf(request), request, response)) signaling.emit('request', request, response);
    });
    http.on('upgrade', (request, socket, head) => {
      const [, ticket] = /^\/link\/([\w-]+)$/.exec(pathOf(request)) ?? [];
      if (ticket === undefined) {
        signaling.emit('connection', socket);
        signaling.emit('upgrade', request, socket, head);
      } else if (isExpected(ticket)) {
        this.#links.handleUpgrade(request, socket, head, (webSocket) => {
          // Ignore the error: ws closes the connection afterwards.
          webSocket.on('error', () => undefined);
          webSocket.binaryType = 'arraybuffer';
          // Only acknowledgements open a link's send window, so the buffer cannot grow far between two messages.
          webSocket.on('message', () => {
            if (webSocket.bufferedAmount > maxLinkBufferBytes) webSocket.terminate();
          });
          accept(ticket, webSocket);
        });
      } else {
        socket.on('error', () => undefined);
        socket.end('HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n');
      }
    });
  }

  /** Forcibly closes all remaining link WebSockets and HTTP connections. */
  terminate(): void {
    for (const link of this.#links.clients) link.terminate();
    this.#http.closeAllConnections();
  }
}

class SignalingHttpAdapter extends EventEmitter {
  readonly #http: Server;

  constructor(http: Server) {
    super();
    this.#http = http;
    http.on('error', (error) => this.emit('error', error));
  }

  listen(options: ListenOptions): void {
    this.#http.listen(options, () => this.emit('listening'));
  }

  address(): ReturnType<Server['address']> {
    return this.#http.address();
  }

  close(done: () => void): void {
    this.#http.close(done);
  }
}
