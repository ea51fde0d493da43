/** Creates a host's connections: over a WebSocket if either end is a server, otherwise over WebRTC. */
import { type Connect, deferredConnect } from '../network/connection.ts';
import type { OpenSocket, SocketDoor } from './socket-door.ts';

export interface SocketParts {
  readonly open: OpenSocket;
  /** The acceptor of incoming WebSockets. Present only on a server. */
  readonly door?: SocketDoor;
  /** Creates WebRTC connections between hosts that are not servers; null if WebRTC is unavailable. */
  readonly otherwise: Connect | null;
}

export function socketConnect({ open, door, otherwise }: SocketParts): Connect {
  // Load the cipher lazily, because most pages never connect to a server.
  const sealed = deferredConnect(async () => {
    const { SealedConnection } = await import('./sealed-connection.ts');
    return (initiator, _configuration, listener, _kind, place = null) =>
      new SealedConnection(open, initiator ? null : (door ?? null), place, listener);
  });
  const connect: Connect = (...call) => (call[3] === 'socket' || otherwise === null ? sealed : otherwise)(...call);
  const way = door !== undefined ? 'door' : otherwise !== null ? 'webrtc' : 'dial';
  return Object.assign(connect, { way } as const);
}
