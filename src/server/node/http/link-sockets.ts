/** Accepts the WebSockets on `/link/TICKET`, which carry the links of pages that cannot use their signaling socket. */
import type { IncomingMessage } from 'node:http';
import { type WebSocket, WebSocketServer } from 'ws';
import { maxLinkBufferBytes } from '../../../../signaling-server/connection.ts';

/** The maximum size of a WebSocket message on a link. Links send encrypted chunks of 16 KiB. */
const maxLinkMessageBytes = 64 * 1024;

export class LinkSockets {
  readonly #server = new WebSocketServer({ noServer: true, clientTracking: false, maxPayload: maxLinkMessageBytes });

  /** Completes the upgrade, and passes the open WebSocket to `accept`. */
  upgrade(request: IncomingMessage, head: Buffer, accept: (socket: WebSocket) => void): void {
    this.#server.handleUpgrade(request, request.socket, head, (webSocket) => {
      // Ignore the error: ws closes the connection afterwards.
      webSocket.on('error', () => undefined);
      webSocket.binaryType = 'arraybuffer';
      // Only acknowledgements open a link's send window, so the buffer cannot grow far between two messages.
      webSocket.on('message', () => {
        if (webSocket.bufferedAmount > maxLinkBufferBytes) webSocket.terminate();
      });
      accept(webSocket);
    });
  }
}
