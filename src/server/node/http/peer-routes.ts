/** Serves the requests and WebSockets that the other processes of a server have forwarded to this one. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { WebSocketServer } from 'ws';
import type { Clock } from '../../../clock.ts';
import { acceptBackend } from '../../backend/local-socket.ts';
import type { RequestHead } from '../../cluster/peer-messages.ts';
import type { PeerServer } from '../../cluster/peer-server.ts';
import type { PeerRefusal, SocketRouter } from '../../cluster/socket-router.ts';
import type { NamespaceServer } from '../../namespaces/namespace-server.ts';
import type { HttpRouter } from './http-router.ts';
import { keepAliveMs, peerHeader } from './peer-transport.ts';
import { refuseUpgrade } from './web-request.ts';

export interface PeerRoutesInit {
  readonly sockets: SocketRouter;
  readonly clock: Clock;
  readonly peers: PeerServer;
  readonly router: HttpRouter;
}

const statuses: Readonly<Record<PeerRefusal, string>> = {
  'not-authentic': '403 Forbidden',
  'unknown-ticket': '404 Not Found',
  'not-owner': '421 Misdirected Request',
};

export class PeerRoutes {
  readonly #init: PeerRoutesInit;
  readonly #backends = new WebSocketServer({ noServer: true, clientTracking: false });

  constructor(init: PeerRoutesInit) {
    this.#init = init;
  }

  #verify({ headers }: IncomingMessage): Promise<RequestHead | null> {
    return this.#init.peers.verify(String(headers[peerHeader]));
  }

  /** Answers a call. The body is read only if the head is authentic and gives its length. */
  async request(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const head = await this.#verify(incoming);
    const isAuthentic = head !== null && incoming.headers['content-length'] === String(head.bodyBytes);
    const body = isAuthentic ? await buffer(incoming).catch(() => null) : null;
    const answer = head && body && (await this.#init.peers.answer(head, body));
    if (answer === null) response.writeHead(403, { connection: 'close' }).end();
    else response.writeHead(200, { 'content-type': 'application/octet-stream' }).end(answer);
  }

  async upgrade(incoming: IncomingMessage, first: Buffer): Promise<void> {
    const { sockets, router } = this.#init;
    const { socket } = incoming;
    socket.on('error', () => undefined);
    const head = await this.#verify(incoming);
    const refusal = await sockets.fromPeer(head, (server, request) => {
      socket.setKeepAlive(true, keepAliveMs);
      if (request.kind === 'signaling') return router.acceptForwarded(server, request, incoming, first);
      if (request.kind === 'link') router.acceptLink(server, request.ticket, incoming, first);
      else this.#acceptBackend(server, incoming, first);
      return undefined;
    });
    if (refusal !== null) refuseUpgrade(socket, statuses[refusal]);
  }

  #acceptBackend(server: NamespaceServer, incoming: IncomingMessage, first: Buffer): void {
    this.#backends.handleUpgrade(incoming, incoming.socket, first, (webSocket) => {
      // `ws` closes the connection itself after an error.
      webSocket.on('error', () => undefined);
      acceptBackend(server, webSocket, this.#init.clock, false);
    });
  }
}
