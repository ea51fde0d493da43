import type { WebSocket } from 'ws';

/** How long a peer has to complete the closing handshake. By itself, ws would keep the process alive for 30 s. */
const graceMs = 2000;

/** The WebSockets of one Node host that have not closed yet. */
export class OpenSockets {
  readonly #sockets = new Set<WebSocket>();

  add(socket: WebSocket): WebSocket {
    this.#sockets.add(socket);
    return socket.once('close', () => this.#sockets.delete(socket));
  }

  /** Waits for the sockets of a closed host, and destroys those whose peer does not respond. */
  async end(): Promise<void> {
    const timer = setTimeout(() => {
      for (const socket of this.#sockets) socket.terminate();
    }, graceMs);
    await Promise.all([...this.#sockets].map((socket) => new Promise((closed) => socket.once('close', closed))));
    clearTimeout(timer);
  }
}
