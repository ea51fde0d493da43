/** Forwards the WebSockets of pages and of the backend to the process that owns their namespace. */
import type { IncomingMessage } from 'node:http';
import type { SocketPair } from '../../backend/local-socket.ts';
import type { Attempt } from '../../namespaces/attempt.ts';
import type { OwnerRouter } from '../../cluster/owner-router.ts';
import type { Target } from '../../cluster/peer-client.ts';
import type { SocketRequest } from '../../cluster/peer-messages.ts';
import type { HttpPeerTransport, Tunnel } from './peer-transport.ts';
import { refuseUpgrade } from './web-request.ts';

/** How long a page gets to read what the owner has sent before it closed the connection. */
const lingerMs = 2000;

export class SocketForwarder {
  /** The number of pages' connections that are being forwarded. */
  connections = 0;
  readonly #owners: OwnerRouter;
  readonly #transport: HttpPeerTransport;

  constructor(owners: OwnerRouter, transport: HttpPeerTransport) {
    this.#owners = owners;
    this.#transport = transport;
  }

  /** Has the owner answer a page's handshake, and then copies the bytes in both directions. */
  async page(target: Target, request: SocketRequest, incoming: IncomingMessage, head: Buffer): Promise<Attempt<null>> {
    const done = { kind: 'done', value: null } as const;
    if (incoming.socket.destroyed) return done;
    const attempt = await this.#owners.peers.connect(target, request, (to) => this.#transport.tunnel(to, incoming));
    if (attempt.kind !== 'done') return attempt;
    if (attempt.value === null) refuseUpgrade(incoming.socket, '400 Bad Request');
    else this.#splice(target.process, incoming, head, attempt.value);
    return done;
  }

  #splice(process: string, { socket: page, headers }: IncomingMessage, head: Buffer, tunnel: Tunnel): void {
    const { socket: owner, accept } = tunnel;
    if (page.destroyed) {
      owner.destroy();
      return;
    }
    // The subprotocols can carry the page's token, so the owner does not get them. Like `ws`, accept the first one.
    const [protocol] = /^[^\s,]+/.exec(headers['sec-websocket-protocol'] ?? '') ?? [];
    const lines = ['Upgrade: websocket', 'Connection: Upgrade', `Sec-WebSocket-Accept: ${accept}`];
    if (protocol !== undefined) lines.push(`Sec-WebSocket-Protocol: ${protocol}`);
    page.setNoDelay(true).setTimeout(0);
    page.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('\r\n')}\r\n\r\n`);
    owner.write(head);
    page.pipe(owner).pipe(page);
    this.connections++;
    const unwatch = this.#owners.watch(process, () => page.destroy());
    page.once('close', () => {
      this.connections--;
      unwatch();
      owner.destroy();
    });
    owner.once('close', () => {
      if (page.destroyed) return;
      const timer = setTimeout(() => page.destroy(), lingerMs);
      page.once('close', () => clearTimeout(timer)).end();
      page.resume();
    });
  }

  /** Connects the server's end of a backend's socket to the owner. */
  backend(target: Target, pair: SocketPair): Promise<Attempt<null>> {
    return this.#owners.peers.connect(target, { kind: 'backend' }, (to) =>
      this.#transport.webSocket(to, (socket) => {
        const unwatch = this.#owners.watch(target.process, () => socket.terminate());
        socket.on('message', (data, isBinary) => pair.send(isBinary ? (data as Buffer) : (data as Buffer).toString()));
        socket.once('close', () => {
          unwatch();
          pair.terminate();
        });
        pair.on('message', (data: Uint8Array, binary: boolean) => socket.send(data, { binary }));
        pair.once('close', () => socket.close());
        if (pair.readyState !== pair.OPEN) socket.terminate();
      }),
    );
  }
}
