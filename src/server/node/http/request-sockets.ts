/** Answers the requests that pages send over a WebSocket, in the format of `socket-request.ts`. */
import type { IncomingMessage } from 'node:http';
import { WebSocketServer } from 'ws';
import { encodeResponse, requestProtocol } from '../../../features/server-client/socket-request.ts';

/** How long a page may take to acknowledge the close. */
const closeMs = 2000;

const sockets = new WebSocketServer({
  noServer: true,
  clientTracking: false,
  // A page sends no message.
  maxPayload: 1,
  handleProtocols: () => requestProtocol,
});

/** Completes the upgrade, sends the response, and closes the socket. */
export async function respondOverSocket(response: Response, incoming: IncomingMessage, head: Buffer): Promise<void> {
  const message = await encodeResponse(response);
  sockets.handleUpgrade(incoming, incoming.socket, head, (socket) => {
    socket.on('error', () => undefined);
    socket.send(message);
    socket.close();
    setTimeout(() => socket.terminate(), closeMs).unref();
  });
}
